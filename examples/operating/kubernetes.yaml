# Three nodes that find each other by the name of their service. KUBERNETES.md explains the settings.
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
  # One after the other, the first would wait for a majority that is never started.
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
      terminationGracePeriodSeconds: 45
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
      containers:
        - name: node
          image: quorate-node:1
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
            - -jar
            - /examples.jar
            - node
            - --id=$(POD_NAME)
            - --cluster=quorate-0,quorate-1,quorate-2
            - --peers=quorate:7101
            # Pods beyond the first three are added to the cluster.
            - --join=quorate-0.quorate:8101,quorate-1.quorate:8101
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
            # Services stop sending requests to a pod only some seconds after its deletion.
            preStop:
              sleep:
                seconds: 5
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            periodSeconds: 2
          livenessProbe:
            httpGet:
              path: /status
              port: http
            initialDelaySeconds: 60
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
