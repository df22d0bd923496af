# One broker has its data for itself: never more than one replica.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "godwit.name" . | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
spec:
  replicas: 1
  podManagementPolicy: {{ include "godwit.podManagementPolicy" . }}
  serviceName: {{ include "godwit.name" . | quote }}
  selector:
    matchLabels: {{- include "godwit.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "godwit.labels" . | nindent 8 }}
      {{- $checksum := dict "checksum/config" (sha256sum .Values.config) }}
      annotations: {{ include "godwit.textMap" (merge $checksum (.Values.podAnnotations | default dict)) }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ include "godwit.textMap" .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity: {{ toJson .Values.affinity }}
      containers:
        - name: godwit
          {{- $tag := .Values.image.tag }}
          {{- if has $tag (list nil "") }}{{ $tag = .Chart.AppVersion }}{{ end }}
          image: {{ printf "%s:%s" .Values.image.repository (include "godwit.text" $tag) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/godwit/godwit.toml, --data-dir, /var/lib/godwit/data]
          env: {{ include "godwit.env" . }}
          ports:
            {{- range $name, $port := .Values.ports }}
            {{- if $port }}
            - name: {{ quote $name }}
              containerPort: {{ $port }}
            {{- end }}
            {{- end }}
          startupProbe:
            # The delay lets the heartbeat of the pod's previous container grow old.
            {{ include "godwit.heartbeatProbe" (dict "ports" .Values.ports "seconds" 4) }}
            initialDelaySeconds: 5
            periodSeconds: 5
            timeoutSeconds: 10
            # An hour, for the recovery of a large data directory.
            failureThreshold: 720
          livenessProbe:
            {{ include "godwit.heartbeatProbe" (dict "ports" .Values.ports "seconds" 30) }}
            periodSeconds: 20
            timeoutSeconds: 15
          {{- if .Values.ports.admin }}
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            timeoutSeconds: 10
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
          configMap: { name: {{ include "godwit.name" . | quote }} }
        {{- if .Values.secretName }}
        - name: secret
          secret: { secretName: {{ include "godwit.text" .Values.secretName | quote }} }
        {{- end }}
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "godwit.claim" . | nindent 8 }}
