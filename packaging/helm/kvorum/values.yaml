# See docs/operate/helm.md. values.schema.json rejects unknown settings. It also accepts `enabled`,
# for the `condition` of a parent chart.

# replicas is the number of members, from 1 to 9. Never change it with `kubectl scale`.
replicas: 3

image:
  # image.repository is the name under which you pushed the image of `make image`.
  repository: kvorum
  # image.tag defaults to the chart's appVersion.
  tag: ""
  # image.digest pins the image, as sha256:HEX.
  digest: ""
  # image.pullPolicy is Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
# imagePullSecrets lists the Secrets for the registry, each as {name: NAME}.
imagePullSecrets: []

# gitOps renders the chart for Argo CD or `kubectl apply`: without hooks, and the same every time.
gitOps: false

# nameOverride replaces "kvorum" in names and labels. It cannot be changed after the install.
nameOverride: ""
# fullnameOverride replaces the name that is derived from the release. It cannot be changed either.
fullnameOverride: ""
# clusterDomain is the DNS domain of the Kubernetes cluster. It cannot be changed either.
clusterDomain: cluster.local

persistence:
  # persistence.size is the size of each pod's volume. An upgrade cannot change it.
  size: 8Gi
  # persistence.storageClass defaults to the cluster's default class. An upgrade cannot change it.
  storageClass: ""

wal:
  # wal.enabled gives each pod a second volume for its WAL. An upgrade cannot change these values.
  enabled: false
  # wal.size is the size of that volume.
  size: 2Gi
  # wal.storageClass defaults to the cluster's default class.
  storageClass: ""

tls:
  # tls.enabled turns on TLS for clients and mTLS for peers. It cannot be changed after the install.
  enabled: true
  # tls.existingSecret has tls.crt, tls.key and ca.crt. By default, the chart generates them.
  existingSecret: ""
  certManager:
    # tls.certManager.issuerRef signs the certificate, such as {name: ca, kind: ClusterIssuer}.
    issuerRef: {}
  # tls.extraHosts adds DNS names to the certificate, such as that of a load balancer.
  extraHosts: []
  # tls.clientCertAuth requires a certificate from clients too.
  clientCertAuth: false

auth:
  # auth.enabled turns on authentication.
  enabled: true
  # auth.existingSecret has root's password in the key `password`. By default, it is generated.
  existingSecret: ""

# backup is on if `target` or `existingClaim` is set. Intervals go in `config`.
backup:
  # backup.target is s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=NAME.
  target: ""
  # backup.credentialsSecret has the key `credentials`, in the format of ~/.aws/credentials.
  credentialsSecret: ""
  # backup.existingClaim is a ReadWriteMany PersistentVolumeClaim to back up to, instead of S3.
  existingClaim: ""
  # backup.recipients lists the age public keys to which backups are encrypted.
  recipients: []
  # backup.identitySecret has the age private key in the key `identity`, for `autoRestore`.
  identitySecret: ""
  # backup.autoRestore restores the latest backup when no pod has data.
  autoRestore: false

# forceNewCluster names the pod that continues alone at its next start, after a majority is lost.
forceNewCluster: ""
# forceToken is any text, which forces at most once. By default, each upgrade generates one.
forceToken: ""

# config has further settings of `kvorum serve`, by their YAML keys, such as `quota-bytes: 4GiB`.
# `gateway-threads` defaults to 1 here; each thread needs 512Mi of memory.
# `when-full` defaults to compact in a cluster that this chart installs on new volumes, in an
# existing namespace and without gitOps: a store that fills then discards its oldest history. An
# upgrade keeps the cluster's value.
config: {}

service:
  # service.type is the type of the Service for clients, on port 2379.
  type: ClusterIP
  # service.annotations are added to that Service.
  annotations: {}

networkPolicy:
  # networkPolicy.enabled limits ingress to the members. Only the chart's pods reach the peer port.
  enabled: false
  # networkPolicy.clients is the `from` list of port 2379. Default: all pods of this namespace.
  clients: []
  # networkPolicy.metrics is the `from` list of port 2381. Default: all pods of the cluster.
  metrics: []
  # networkPolicy.extraIngress has further rules, such as one for `listen-dns`.
  extraIngress: []

serviceMonitor:
  # serviceMonitor.enabled has the Prometheus Operator scrape the members.
  enabled: false
  # serviceMonitor.interval is the time between scrapes.
  interval: 30s
  # serviceMonitor.labels are those by which your Prometheus selects it.
  labels: {}

prometheusRule:
  # prometheusRule.enabled installs kvorum's alerts for this release. It needs serviceMonitor.
  enabled: false
  # prometheusRule.labels are those by which your Prometheus selects it.
  labels: {}

dashboard:
  # dashboard.enabled puts the Grafana dashboard in a ConfigMap.
  enabled: false
  # dashboard.labels are those by which Grafana's sidecar finds it. Default: grafana_dashboard: "1".
  labels: {}
  # dashboard.annotations are added to that ConfigMap, for example to choose a folder.
  annotations: {}

podDisruptionBudget:
  # podDisruptionBudget.enabled lets evictions take down only one member at a time.
  enabled: true

# antiAffinity keeps the members on different nodes: required, preferred or none.
antiAffinity: preferred
# zoneSpread spreads the members evenly over zones: required, preferred or none.
zoneSpread: preferred
# affinity applies to all pods. Its podAntiAffinity replaces `antiAffinity`, for the members only.
affinity: {}
# topologySpreadConstraints apply to all pods. One for zones replaces `zoneSpread`.
topologySpreadConstraints: []
# nodeSelector applies to all pods.
nodeSelector: {}
# tolerations apply to all pods.
tolerations: []
# priorityClassName applies to all pods.
priorityClassName: ""

# resources are those of a member. The memory request covers a light load; the sizing guide has
# figures for others. kvorum derives its buffer sizes from the memory limit.
resources:
  requests:
    cpu: 100m
    memory: 384Mi

# startupTimeoutSeconds is how long a pod may take to join, restore or recover before it restarts.
startupTimeoutSeconds: 3600
# minReadySeconds pauses a rollout after each pod. Kubernetes ignores it before 1.34.
minReadySeconds: 0
# shutdownDelaySeconds is how long a deleted pod serves while the Service drops it. It needs
# Kubernetes 1.30.
shutdownDelaySeconds: 3

# podSecurityContext applies to all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
# securityContext overrides fields for all containers. By default, they have a read-only root, no
# capabilities and no privilege escalation.
securityContext: {}

# serviceAccountName is an existing ServiceAccount for all pods, such as one with an IAM role for S3.
serviceAccountName: ""

# commonLabels are added to all objects and pods.
commonLabels: {}
# commonAnnotations are added to all objects and pods.
commonAnnotations: {}
# podLabels are added to all pods.
podLabels: {}
# podAnnotations are added to all pods.
podAnnotations: {}
# extraEnv has further variables for the server.
extraEnv: []
# extraVolumes are added to all pods.
extraVolumes: []
# extraVolumeMounts mount those volumes.
extraVolumeMounts: []

# tasks are the pods that are not members: those of `kvorum-scale` and of `helm test`.
tasks:
  # tasks.podLabels override `podLabels`, for example to keep out a sidecar that never exits.
  podLabels: {}
  # tasks.podAnnotations override `podAnnotations`.
  podAnnotations: {}
  # tasks.resources default to requests of 50m and 128Mi, and limits of 1 CPU and 256Mi.
  resources: {}
