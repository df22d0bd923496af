
image:
  repository: godwit
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

config: |
  [[listeners]]
  host = "0.0.0.0"
  port = 1883

ports:
  mqtt: 1883

secretName: ""

service:
  type: ClusterIP
  annotations: {}

storage:
  size: 8Gi
  className: ""

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

terminationGracePeriodSeconds: 30

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
