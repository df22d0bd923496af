# One broker has its data for itself: never more than one replica.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ template "godwit.labels" . }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}
  selector:
    matchLabels: {{ template "godwit.selector" . }}
  template:
    metadata:
      labels: {{ template "godwit.labels" . }}
      annotations:
        checksum/config: {{ sha256sum .Values.config }}
        {{- range $name, $value := .Values.podAnnotations }}
        {{ $name }}: {{ printf "%q" $value }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity: {{ toJson .Values.affinity }}
      containers:
        - name: godwit
          image: "{{ .Values.image.repository }}:{{ or .Values.image.tag .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/godwit/godwit.toml, --data-dir, /var/lib/godwit/data]
          ports:
            {{- range $name, $port := .Values.ports }}
            - name: {{ $name }}
              containerPort: {{ $port }}
            {{- end }}
          {{- if index .Values.ports "admin" }}
          startupProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: admin }
            periodSeconds: 20
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
          {{- else }}
          startupProbe:
            tcpSocket: { port: mqtt }
            periodSeconds: 5
            failureThreshold: 60
          livenessProbe:
            exec:
              command: [godwit, probe, "mqtt://127.0.0.1:{{ .Values.ports.mqtt }}", --refused-ok, --quiet]
            periodSeconds: 60
            timeoutSeconds: 15
          readinessProbe:
            tcpSocket: { port: mqtt }
          {{- end }}
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - name: data
              mountPath: /var/lib/godwit
            - name: config
              mountPath: /etc/godwit
            {{- if .Values.secretName }}
            - name: secret
              mountPath: /etc/godwit-secret
            {{- end }}
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap: { name: {{ .Release.Name }} }
        {{- if .Values.secretName }}
        - name: secret
          secret: { secretName: {{ .Values.secretName }} }
        {{- end }}
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- if .Values.storage.className }}
        storageClassName: {{ .Values.storage.className }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
