# See docs/operate/helm.md. values.schema.json rejects unknown settings.

# Number of members, from 1 to 9. Change it with `helm upgrade`, never with `kubectl scale`.
replicas: 3

image:
  # The image of `make image`, under the name with which you pushed it.
  repository: kvorum
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Replaces the name that is derived from the release. It cannot be changed after the install.
fullnameOverride: ""
# The DNS domain of the Kubernetes cluster. It cannot be changed after the install.
clusterDomain: cluster.local

# Each pod's volume. Kubernetes does not let an upgrade change these.
persistence:
  size: 8Gi
  # Default: the cluster's default class.
  storageClass: ""

tls:
  # TLS for clients and mTLS for peers. It cannot be changed after the install.
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt. Default: the chart generates a CA and a certificate.
  existingSecret: ""
  certManager:
    # The cert-manager issuer that signs the certificate, such as {name: ca, kind: ClusterIssuer}.
    issuerRef: {}
  # Additional DNS names for the certificate, such as that of a load balancer.
  extraHosts: []
  # Require a certificate from clients too.
  clientCertAuth: false

auth:
  enabled: true
  # A Secret with root's password in the key `password`. Default: the chart generates one.
  existingSecret: ""

# Continuous backup is on if `target` or `existingClaim` is set. Intervals go in `config`.
backup:
  # s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=NAME.
  target: ""
  # A Secret whose key `credentials` has the format of ~/.aws/credentials.
  credentialsSecret: ""
  # A ReadWriteMany PersistentVolumeClaim to back up to, instead of S3.
  existingClaim: ""
  # age public keys to which backups are encrypted.
  recipients: []
  # A Secret whose key `identity` is the age private key. Only `autoRestore` needs it.
  identitySecret: ""
  # Restore the latest backup when no pod has data.
  autoRestore: false

# The name of the pod that continues alone at its next start, after a majority is lost.
forceNewCluster: ""

# Further settings of `kvorum serve`, by their YAML keys, such as `quota-bytes: 4GiB`.
config: {}

# The Service for clients, on port 2379.
service:
  type: ClusterIP
  annotations: {}

# Needs the Prometheus Operator's CRDs.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

# Lets evictions take down one pod at a time.
podDisruptionBudget:
  enabled: true

# Keeps the pods on different nodes: required, preferred or none. `affinity` can override it.
antiAffinity: preferred
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""

# kvorum derives its buffer sizes from the memory limit.
resources:
  requests:
    cpu: 100m
    memory: 256Mi

# How long a pod may take to join, restore or recover before it is restarted.
startupTimeoutSeconds: 3600

# How long an upgrade waits after a pod is ready, so that DNS caches drop its old address.
minReadySeconds: 30

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# An existing ServiceAccount for the members, such as one with an IAM role for backups to S3.
serviceAccountName: ""

podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
