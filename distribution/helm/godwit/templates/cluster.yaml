{{- if include "godwit.isCluster" . }}
{{- $taken := .Values.cluster.machines | empty | ternary (list "1884" "4222" "6222" "8222") (list "1884" "1885" "1886" "1887" "1888") }}
{{- range $key, $port := .Values.ports }}
{{- if has (toString $port) $taken }}{{ fail (printf "ports.%s is %v, which the cluster itself uses" $key $port) }}{{ end }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "godwit.serviceName" . | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # No pod becomes ready before it has found the others.
  publishNotReadyAddresses: true
  selector: {{- include "godwit.selector" . | nindent 4 }}
  ports:
    - { name: link, port: 1884 }
    {{- if .Values.cluster.machines }}
    - { name: members, port: 1885 }
    - { name: logs, port: 1886 }
    - { name: log-routes, port: 1887 }
    {{- else }}
    - { name: logs, port: 4222 }
    - { name: log-routes, port: 6222 }
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "godwit.name" . | quote }}
  labels: {{- include "godwit.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "godwit.selector" . | nindent 6 }}
{{- end }}
