{{- if .Values.ports.admin }}
# The admin listener speaks plain HTTP, so it stays inside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: "{{ include "godwit.name" . }}-admin"
  labels: {{- include "godwit.labels" . | nindent 4 }}
    app.kubernetes.io/component: admin
spec:
  type: ClusterIP
  # An overloaded pod is not ready, and that is when its metrics matter most.
  publishNotReadyAddresses: true
  selector: {{- include "godwit.selector" . | nindent 4 }}
  ports:
    - name: admin
      port: {{ .Values.ports.admin }}
      targetPort: admin
{{- end }}
