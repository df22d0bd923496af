apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ template "godwit.labels" . }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ template "godwit.selector" . }}
  ports:
    {{- range $name, $port := .Values.ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
    {{- end }}
