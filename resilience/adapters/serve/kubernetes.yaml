# Three members that keep the registry, and autoscaled replicas that serve it.
# examples/manual/operate/serving-on-kubernetes.md explains the settings.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-rights
data:
  rights.conf: |
    members member-*
    operators operator
    client replica write service/quorate.models
---
# Members must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate-member }
  ports:
    - { name: peers, port: 7400 }
---
# A new replica fetches the models from ready replicas while the members are down.
apiVersion: v1
kind: Service
metadata:
  name: replicas
spec:
  clusterIP: None
  selector: { app: quorate-replica }
  ports:
    - { name: peers, port: 7400 }
---
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: models
spec:
  selector: { app: quorate-replica }
  ports:
    - { name: http, port: 8000 }
    - { name: grpc, port: 8001 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: member
spec:
  serviceName: members
  replicas: 3
  # One member alone has no majority, and never becomes ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate-member }
  template:
    metadata:
      labels: { app: quorate-member }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8000" }
    spec:
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: quorate-member }
      containers:
        - name: member
          image: quorate-serve:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            # A restarted pod has a new address, and the JVM would cache the old one for 30 s.
            - name: JDK_JAVA_OPTIONS
              value: -Dsun.net.inetaddr.ttl=2
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          args:
            - --node=$(POD_NAME)
            - --founders=member-0=member-0.members:7400,member-1=member-1.members:7400,member-2=member-2.members:7400
            - --no-models
            - --host=0.0.0.0
            - --data=/data/quorate
            - --certificate=/tls/tls.crt
            - --key=/tls/tls.key
            - --authority=/tls/ca.crt
            - --rights=/rights/rights.conf
          readinessProbe:
            httpGet: { path: /v2/health/ready, port: 8000 }
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: { path: /v2/health/live, port: 8000 }
            initialDelaySeconds: 60
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: rights, mountPath: /rights, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: quorate-member, defaultMode: 0440 }
        - name: rights
          configMap: { name: quorate-rights }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 50Gi }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: replica
spec:
  strategy:
    rollingUpdate: { maxSurge: 25%, maxUnavailable: 0 }
  selector:
    matchLabels: { app: quorate-replica }
  template:
    metadata:
      labels: { app: quorate-replica }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8000" }
    spec:
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # A preference, so that the autoscaler can still add replicas when a machine is full.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app: quorate-replica }
      containers:
        - name: replica
          image: quorate-serve:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            # A restarted pod has a new address, and the JVM would cache the old one for 30 s.
            - name: JDK_JAVA_OPTIONS
              value: -Dsun.net.inetaddr.ttl=2
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
          args:
            - --join=member-0.members:7400,member-1.members:7400,member-2.members:7400
            - --listen=[$(POD_IP)]:7400
            - --peers=replicas:7400
            - --grpc=8001
            - --memory=2g
            - --drain=5s
            - --host=0.0.0.0
            - --data=/data/quorate
            - --certificate=/tls/tls.crt
            - --key=/tls/tls.key
            - --authority=/tls/ca.crt
            - --rights=/rights/rights.conf
          readinessProbe:
            httpGet: { path: /v2/health/ready, port: 8000 }
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: { path: /v2/health/live, port: 8000 }
            initialDelaySeconds: 60
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: "2", memory: 4Gi, ephemeral-storage: 10Gi }
            limits: { cpu: "2", memory: 4Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: rights, mountPath: /rights, readOnly: true }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 8Gi }
        - name: tls
          secret: { secretName: quorate-replica, defaultMode: 0440 }
        - name: rights
          configMap: { name: quorate-rights }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: replica
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: replica }
  minReplicas: 3
  maxReplicas: 100
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 50 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: member
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate-member }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: replica
spec:
  maxUnavailable: 10%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: quorate-replica }
