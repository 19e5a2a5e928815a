# cluster: standalone nodes. application: your own image, which passes optionsFromEnvironment() to join.
mode: cluster

image:
  repository: synod
  tag: "" # default: the chart's appVersion; an application must set tag or digest
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets
# Replaces the command of an application's image.
command: []

# The cluster's name, and its label in Prometheus. Default: the release name. Never change it.
clusterName: ""
# The number of founding members: 1, 3, 5 or 7. Never change it.
founders: 3
# The number of pods. Default: founders. Drain a node before you remove its pod.
replicas: null
# More settings of the node configuration (such as keyspaces, or shop: true for the demo), or more options of join.
config: {}

# An existing Secret. The other values name its keys.
secret:
  name: "" # default: the release name
  clusterKey: cluster # the cluster secret
  acceptedKey: "" # a second cluster secret, during a rotation
  accessKey: "" # an access token that all clients share; prefer named tokens
  metricsKey: metrics # the token of Prometheus

tls:
  enabled: true # false lets the members connect in plaintext
  mode: require # allow and prefer are the steps that enable TLS on a running cluster
  secretName: "" # with tls.crt, tls.key and ca.crt; default: RELEASE-tls
  issuerRef: {} # a private cert-manager issuer that creates this Secret, such as { name: ca, kind: ClusterIssuer }
  extraNames: [] # more DNS names for that certificate
  serverSecretName: "" # a separate certificate for clients, such as one from a public CA

# How backups and restores reach their bucket.
objectStorage:
  credentialsSecret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; or annotate the service account
  region: ""
  endpoint: "" # for services other than Amazon S3

backup:
  url: "" # s3://bucket/prefix, or the path of a shared volume in extraVolumeMounts
  everyMs: 86400000
  keep: 7
  momentsMs: 10000 # the interval of restore points
  recipients: [] # the age public keys to which backups are encrypted
  allowPlaintext: false # permits backups without recipients

# Applies only if the volumes of all pods are empty.
restore:
  auto: false # restores from the bucket in backup.url; if that has no backups, the cluster starts empty
  url: "" # another source
  drill: false # restores a copy that never writes to the bucket
  at: "" # such as 2026-12-24T10:01:00Z; default: the latest restore point
  timeline: ""
  identitySecret: "" # a Secret whose key `identity` holds the age private key; only a restore needs it

# Resources for the Prometheus Operator.
monitoring:
  enabled: false
  rules: true # the rules cover all clusters, so install them with one release per Prometheus
  interval: 15s # at most 30s, because some rules need two samples per minute
  labels: {} # by which your Prometheus selects resources

dashboard:
  enabled: false
  resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }

# The Service for clients.
service:
  name: "" # default: RELEASE-client
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: false
  from: [] # NetworkPolicy peers that may connect, besides the release's pods; include Prometheus

serviceAccount:
  name: "" # an existing account; by default the chart creates one
  annotations: {}

# Kubernetes rejects later changes to these.
storage:
  size: 10Gi
  className: ""

resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 2Gi } }
# The heap limit; about half of the memory limit. By default Node.js chooses it.
heapMiB: null

# Requires a separate machine for each pod. With false, pods are spread where possible.
separateMachines: true
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Makes every rollout wait while a pod is down. Needs Kubernetes 1.30 and cluster-wide permissions. Without it, only
# `helm upgrade` checks the pods, before it starts.
rolloutPolicy: false
# The pause between two pods of a rollout. It must outlast DNS caches (30 s in CoreDNS).
minReadySeconds: 35
# How long a process may take to open its port. An application restores its backup in this time.
startupSeconds: 3600
# At least 10 s more than an application's drainMs.
terminationGracePeriodSeconds: 30

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

podLabels: {}
podAnnotations: {}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
