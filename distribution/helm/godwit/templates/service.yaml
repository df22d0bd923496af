{{- $name := include "godwit.name" . }}
{{- $ports := dict }}
{{- range $key, $port := omit .Values.ports "admin" }}{{ if $port }}{{ $_ := set $ports $key $port }}{{ end }}{{ end }}
{{- if not $ports }}{{ fail "ports needs a port for clients, such as mqtt: 1883" }}{{ end }}
{{- $numbers := values .Values.ports | compact | toStrings }}
{{- if ne (len $numbers) (len (uniq $numbers)) }}{{ fail "ports has a number twice; remove the default port with mqtt: null" }}{{ end }}
{{- /* An installed Service keeps its admin port as long as only the cluster can reach it. */}}
{{- if and .Values.ports.admin (eq .Values.service.type "ClusterIP") }}
{{- range lookup "v1" "Service" .Release.Namespace $name | dig "spec" "ports" list }}
{{- if eq .name "admin" }}{{ $_ := set $ports "admin" $.Values.ports.admin }}{{ end }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
  annotations: {{ include "godwit.textMap" .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if and .Values.ports.admin (not (include "godwit.isCluster" .)) }}
  # A full broker is not ready, but only its subscribers can make room. A starting one keeps its ports closed.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- include "godwit.selector" . | nindent 4 }}
  ports:
    {{- range $key, $port := $ports }}
    - name: {{ quote $key }}
      port: {{ $port }}
      targetPort: {{ quote $key }}
    {{- end }}
