# One release is one region of a cluster. docs/how-to/kubernetes.md is the guide.

image:
  repository: localhost/rejoin  # the name that packaging/image gives it
  tag: ""                       # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []               # names of Secrets

replicas: 3

# The same in all linked regions, and different from every other cluster.
cluster: rejoin
# Different in each linked region. A node's name is REGION-POD, so do not change it later.
region: local

# An existing Secret with the entry cluster.key, and NAME.token for each rule in `access`.
# Default: the name of the StatefulSet.
secretName: ""

# The [[spaces]] tables of the configuration.
spaces:
  - name: sessions

# The [[access]] tables of the configuration, without their tokens.
access:
  - name: app
    spaces: ["*"]
    may: write

# HOST:PORT names that resolve to nodes of other regions, or names of SRV records.
link: []

# For regions that cannot reach each other's pods: one Service for each pod's peer port.
expose:
  domain: ""  # enables the Services. POD.DOMAIN must resolve to the Service of that pod
  type: LoadBalancer
  annotations: {}

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}
  plaintext: false  # allow another type without tls.secretName, as behind a load balancer with TLS

# Each list has NetworkPolicy peers, such as {namespaceSelector: ...} or {ipBlock: ...}.
networkPolicy:
  enabled: true
  # Besides the release's pods. Default: none, but everything with `link` or `expose`.
  peersFrom: []
  # Besides the namespace. Default: none, but everything if service.type is not ClusterIP.
  clientsFrom: []
  # Besides the namespace. Default: none, but Prometheus pods with monitoring.serviceMonitor.
  metricsFrom: []

http:
  hosts: []    # accepted Host headers in addition to the Services' names, such as that of an Ingress
  origins: []  # origins that may make CORS requests

# Port 6379 of the Service. Locks, queues and counters are exact through any pod; reads are local.
redis:
  enabled: false
  databases: [redis]  # the space of each database number

tls:
  secretName: ""  # a kubernetes.io/tls Secret; enables TLS for HTTP and Redis clients

# The [backup] table of the configuration.
backup:
  url: ""       # s3://BUCKET/PREFIX; enables backups
  endpoint: ""  # such as https://s3.eu-central-1.amazonaws.com
  region: us-east-1
  virtualHosted: false
  proxy: ""  # such as http://proxy.example.org:3128
  # An existing Secret with the entries access_key_id and secret_access_key. Default: the Secret above.
  secretName: ""
  sessionToken: false  # use the Secret's entry session_token, and follow its renewals
  encrypt: false       # use the Secret's entry encryption_secret
  privateCa: false     # trust the Secret's entry ca.crt
  # Either of these two replaces the key pair with the identity of the pods' service account.
  webIdentity: false  # assume the role that EKS injects for an annotated service account
  roleArn: ""         # assume this role, with a token that the chart mounts
  stsEndpoint: ""     # the service that exchanges the token for credentials, if not that of AWS
  scheduled: true
  every: 1h
  keep: 7d
  incrementsMax: 47
  retryFor: 2m
  seedUrl: ""  # a pod with an empty volume first restores from this URL; usually the same as `url`
  seedAnyAge: false

serviceAccount:
  create: false
  name: ""         # default: the StatefulSet's name with `create`, and otherwise the namespace's default
  annotations: {}  # with `create`; for example eks.amazonaws.com/role-arn

persistence:
  size: 10Gi        # twice the state, plus history and attachments
  storageClass: ""  # default: the cluster's default class
  # With Delete, scaling down deletes the removed pods' volumes, and scaling to 0 deletes all data.
  whenScaled: Retain

memoryMax: 768Mi  # memory_max; keep it below the container's limit
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

shutdown:
  delaySeconds: 5         # a stopping pod is unready, but serves requests for this long
  timeoutSeconds: 20      # it then has this long to finish requests and replicate its writes
  leaveAfterSeconds: 300  # it is removed from the cluster unless it returns within this time

startupTimeoutSeconds: 3600  # for opening the store, or restoring it from backup.seedUrl
minReadySeconds: 5           # the pause between two pods of a rolling update

# With Parallel, pods start independently, but a rollout can stop a pod while another is down. With
# OrderedReady it cannot, but a pod starts only when all pods with lower numbers are ready.
podManagementPolicy: Parallel

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Pods are spread evenly over each of these node labels.
spread:
  topologyKeys: [topology.kubernetes.io/zone, kubernetes.io/hostname]
  whenUnsatisfiable: ScheduleAnyway  # with DoNotSchedule, every node needs the labels

monitoring:
  serviceMonitor: false  # these two need the Prometheus Operator
  alerts: false
  labels: {}             # for both, to match the selectors of your Prometheus
  dashboard: false       # a ConfigMap for Grafana's dashboard sidecar

logLevel: info
logFormat: json
# Further container variables. Every configuration key has one, such as REJOIN_FORGET_AFTER_MS.
extraEnv: []

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # Otherwise every start would make the store's files accessible to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

clusterDomain: cluster.local
fullnameOverride: ""
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
affinity: {}
tolerations: []
