apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ template "godwit.labels" . }}
data:
  godwit.toml: {{ toJson .Values.config }}
