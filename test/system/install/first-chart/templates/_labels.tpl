{{- define "godwit.selector" -}}
{ app.kubernetes.io/name: godwit, app.kubernetes.io/instance: {{ .Release.Name }} }
{{- end -}}
{{- define "godwit.labels" -}}
{ app.kubernetes.io/name: godwit, app.kubernetes.io/instance: {{ .Release.Name }}, app.kubernetes.io/version: {{ printf "%q" .Chart.AppVersion }}, app.kubernetes.io/managed-by: {{ .Release.Service }} }
{{- end -}}
