# The chart's settings; docs/operate/kubernetes.md has examples.

image:
  # Built from distribution/Dockerfile, where your cluster finds it.
  repository: godwit
  # The chart's appVersion unless given. Quote a tag such as "1.10": YAML reads it as 1.1.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# godwit.toml. A pod starts again when it changes.
config: |
  [[listeners]]
  host = "0.0.0.0"
  port = 1883

# The listeners' ports, by name; `mqtt: null` removes the default. The port named admin gets an
# internal Service of its own, and its /readyz decides whether the pod is ready.
ports:
  mqtt: 1883

# A Secret with the files that the configuration names: they are in /etc/godwit-secret.
secretName: ""

# Variables of the container: a map of names and values, or a list as in a pod, with valueFrom.
# env:
#   GODWIT__LIMITS__CONNECTIONS_MAX: 50000

# Several nodes: docs/operate/cluster.md.
cluster:
  enabled: false
  # Pods that run their own log server and issue their own certificates, 3 to 64. They join with the
  # key `token` of the Secret RELEASE-token. With 0, three pods have a container for NATS each.
  machines: 0
  # Brokers that divide the sessions, 1 to 64. With 0, one for each of `machines`; without
  # those, a new cluster has one and an old one keeps its number.
  homes: 0
  # The label of the Kubernetes nodes that names their zone, such as topology.kubernetes.io/zone.
  # The pods must then spread over its values, and each takes its zone from its own label of this
  # name. Without that label, a pod's zone is its Kubernetes node.
  zoneLabel: ""
  # The remaining keys are for `machines: 0`. If such a cluster has authenticators and an admin port,
  # `config` also needs [[admin.users]] or [[admin.tokens]].
  # A Secret with ca.crt, tls.crt and tls.key for the nodes and log servers.
  secretName: ""
  # NATS 2.15 or newer, with sh and wget.
  logServerImage: nats:2.15-alpine
  logServerResources:
    requests:
      cpu: 250m
      memory: 256Mi

# Parallel or OrderedReady. Default: Parallel for a new release; an installed one keeps its policy.
podManagementPolicy: ""

service:
  type: ClusterIP
  annotations: {}

storage:
  size: 8Gi
  # The cluster's default unless given.
  className: ""

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# Above three times limits.closeGraceMs: clients, streams and the disk each get that long.
terminationGracePeriodSeconds: 30

# The pod's identity, for a flow that signs in to a cloud. Default: the namespace's own account.
serviceAccount:
  # With true, the chart creates the account, which has the release's name unless you give one.
  create: false
  name: ""
  annotations: {}

# Further volumes, and where the broker's container mounts them; both as in a pod.
extraVolumes: []
extraVolumeMounts: []

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
