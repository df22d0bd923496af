{{- $isCluster := include "godwit.isCluster" . -}}
{{- $hasLogContainer := include "godwit.hasLogContainer" . -}}
{{- $isMachine := and $isCluster (not $hasLogContainer) -}}
# Scale this only through cluster.machines: a single broker shares no data.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "godwit.name" . | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
spec:
  replicas: {{ include "godwit.replicas" . }}
  {{- if $isCluster }}
  # Time for clients to return, and for the node of an older image to update its copies.
  minReadySeconds: 30
  {{- end }}
  podManagementPolicy: {{ include "godwit.podManagementPolicy" . }}
  serviceName: {{ include "godwit.serviceName" . | quote }}
  selector:
    matchLabels: {{- include "godwit.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "godwit.labels" . | nindent 8 }}
        {{- range $name, $value := include "godwit.textMap" .Values.podLabels | fromJson }}
        {{- if hasKey (include "godwit.labels" $ | fromYaml) $name }}{{ fail (printf "podLabels cannot change %s, which the chart sets" $name) }}{{ end }}
        {{ quote $name }}: {{ quote $value }}
        {{- end }}
      {{- $checksum := dict "checksum/config" (sha256sum .Values.config) }}
      {{- if $hasLogContainer }}{{ $_ := set $checksum "checksum/log-server" (include "godwit.logServerConfig" . | sha256sum) }}{{ end }}
      annotations: {{ include "godwit.textMap" (merge $checksum (.Values.podAnnotations | default dict)) }}
    spec:
      {{- with include "godwit.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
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
      {{- if $isCluster }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "godwit.selector" . | nindent 14 }}
        {{- $zoneLabel := .Values.cluster.zoneLabel | default "" }}
        {{- if ne $zoneLabel "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ $zoneLabel | default "topology.kubernetes.io/zone" | quote }}
          whenUnsatisfiable: {{ empty $zoneLabel | ternary "ScheduleAnyway" "DoNotSchedule" }}
          labelSelector:
            matchLabels: {{- include "godwit.selector" . | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: godwit
          {{- $tag := .Values.image.tag }}
          {{- if has $tag (list nil "") }}{{ $tag = .Chart.AppVersion }}{{ end }}
          image: {{ printf "%s:%s" .Values.image.repository (include "godwit.text" $tag) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if $isMachine }}
          command: {{- include "godwit.machineCommand" . | nindent 12 }}
          {{- else }}
          args: [serve, --config, /etc/godwit/godwit.toml, --data-dir, /var/lib/godwit/data]
          {{- end }}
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
            {{ include "godwit.heartbeatProbe" (dict "ports" .Values.ports "path" "/readyz" "seconds" 4 "caughtUp" $isCluster) }}
            initialDelaySeconds: 5
            periodSeconds: 5
            timeoutSeconds: 10
            # An hour, for the recovery of a large data directory.
            failureThreshold: 720
          livenessProbe:
            {{ include "godwit.heartbeatProbe" (dict "ports" .Values.ports "path" "/livez" "seconds" 30) }}
            periodSeconds: 20
            timeoutSeconds: 15
          {{- if .Values.ports.admin }}
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            {{- if $isCluster }}
            # Until three probes have failed, the Service sends clients to a node that has closed its ports.
            periodSeconds: 3
            {{- end }}
            timeoutSeconds: 10
          {{- else if $isCluster }}
          # A node closes its client ports while it drains or has no home.
          readinessProbe:
            tcpSocket: { port: {{ values .Values.ports | compact | sortAlpha | first }} }
            periodSeconds: 3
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
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- if $isCluster }}
            - name: nodes
              mountPath: /etc/godwit-nodes
        {{- end }}
        {{- if $hasLogContainer }}
        - {{- include "godwit.logServer" . | nindent 10 }}
        {{- end }}
      volumes:
        {{- if $isMachine }}
        - name: nodes
          secret: { secretName: {{ printf "%s-token" (include "godwit.name" .) | quote }}, optional: true }
        {{- else if $isCluster }}
        - name: nodes
          secret: { secretName: {{ required "cluster.secretName must name a Secret with the nodes' ca.crt, tls.crt and tls.key" .Values.cluster.secretName | quote }} }
        {{- end }}
        - name: config
          configMap: { name: {{ include "godwit.name" . | quote }} }
        {{- if .Values.secretName }}
        - name: secret
          secret: { secretName: {{ include "godwit.text" .Values.secretName | quote }} }
        {{- end }}
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "godwit.claim" . | nindent 8 }}
