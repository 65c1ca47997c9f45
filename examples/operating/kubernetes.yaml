# Three members of a Cluster. ../manual/operate/kubernetes.md explains the settings.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  clusterIP: None
  # Nodes look for each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    app: quorate
  ports:
    - name: peers
      port: 7101
---
# For the users of the nodes: only pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: quorate-http
spec:
  selector:
    app: quorate
  ports:
    - name: http
      port: 8101
      targetPort: http
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # One after the other, the first would wait for initial members that are never started.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: quorate
  template:
    metadata:
      labels:
        app: quorate
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8101"
    spec:
      # The pause before stopping, 30 s for hooks and jobs, and the hand-over.
      terminationGracePeriodSeconds: 120
      affinity:
        # One machine must not take a majority with it.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: quorate
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: node
          image: quorate-node:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          command:
            - java
            - -XX:MaxRAMPercentage=50
            # A restarted pod has a new address, and the JVM would cache the old one for 30 s.
            - -Dsun.net.inetaddr.ttl=2
            - -jar
            - /examples.jar
            - node
            - --id=$(POD_NAME)
            # The initial members. Do not edit this setting when you scale.
            - --cluster=quorate-0=quorate-0.quorate:7101,quorate-1=quorate-1.quorate:7101,quorate-2=quorate-2.quorate:7101
            # Further pods wait until they are added.
            - --join
            # Nodes then follow a pod to its new address, without waiting for DNS.
            - --peers=quorate:7101
            # IPv6 addresses need the brackets, and IPv4 addresses may have them.
            - --listen=[$(POD_IP)]:7101
            - --http=[$(POD_IP)]:8101
            - --dir=/data
            - --tls=/tls
          ports:
            - name: peers
              containerPort: 7101
            - name: http
              containerPort: 8101
          lifecycle:
            # Waits for 5 s, and then for up to a minute until /can-stop agrees.
            preStop:
              httpGet:
                path: /pre-stop
                port: http
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: /live
              port: http
            initialDelaySeconds: 60
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: "1"
              memory: 256Mi
            limits:
              memory: 256Mi
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: quorate-tls
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
# At most one of three may be taken away at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: quorate
