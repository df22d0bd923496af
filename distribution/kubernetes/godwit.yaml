# Made from distribution/helm/godwit: npm run manifests
apiVersion: v1
kind: ConfigMap
metadata:
  name: godwit
  labels:
    app.kubernetes.io/name: godwit
    app.kubernetes.io/instance: godwit
    app.kubernetes.io/version: 0.10.0
    app.kubernetes.io/managed-by: kubectl
data:
  godwit.toml: |
    [[listeners]]
    host = "0.0.0.0"
    port = 1883
---
apiVersion: v1
kind: Service
metadata:
  name: godwit
  labels:
    app.kubernetes.io/name: godwit
    app.kubernetes.io/instance: godwit
    app.kubernetes.io/version: 0.10.0
    app.kubernetes.io/managed-by: kubectl
  annotations: {}
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: godwit
    app.kubernetes.io/instance: godwit
  ports:
    - name: mqtt
      port: 1883
      targetPort: mqtt
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: godwit
  labels:
    app.kubernetes.io/name: godwit
    app.kubernetes.io/instance: godwit
    app.kubernetes.io/version: 0.10.0
    app.kubernetes.io/managed-by: kubectl
spec:
  replicas: 1
  podManagementPolicy: OrderedReady
  serviceName: godwit
  selector:
    matchLabels:
      app.kubernetes.io/name: godwit
      app.kubernetes.io/instance: godwit
  template:
    metadata:
      labels:
        app.kubernetes.io/name: godwit
        app.kubernetes.io/instance: godwit
        app.kubernetes.io/version: 0.10.0
        app.kubernetes.io/managed-by: kubectl
      annotations:
        checksum/config: 628bd842e906f114ac997014bf38125a3446e047285a8d35ccc52c9302d740e8
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets: []
      nodeSelector: {}
      tolerations: []
      affinity: {}
      containers:
        - name: godwit
          image: godwit:0.10.0
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --config
            - /etc/godwit/godwit.toml
            - --data-dir
            - /var/lib/godwit/data
          env:
            - name: GODWIT_HEARTBEAT_FILE
              value: /dev/shm/godwit-heartbeat
            - name: GODWIT_START_CLOSED
              value: "true"
          ports:
            - name: mqtt
              containerPort: 1883
          startupProbe:
            exec:
              command:
                - sh
                - -c
                - if [ -e "$GODWIT_HEARTBEAT_FILE" ]; then find "$GODWIT_HEARTBEAT_FILE" -newermt '-4 seconds' | grep -q .; else exec godwit probe mqtt://127.0.0.1:1883 --refused-ok; fi
            initialDelaySeconds: 5
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 720
          livenessProbe:
            exec:
              command:
                - sh
                - -c
                - if [ -e "$GODWIT_HEARTBEAT_FILE" ]; then find "$GODWIT_HEARTBEAT_FILE" -newermt '-30 seconds' | grep -q .; else exec godwit probe mqtt://127.0.0.1:1883 --refused-ok; fi
            periodSeconds: 20
            timeoutSeconds: 15
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/godwit
            - name: config
              mountPath: /etc/godwit
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: godwit
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 8Gi
