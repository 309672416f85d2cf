# docs/operation/kubernetes.md explains the chart.

# 1, 3, 5 or 7. Change it with helm, not with kubectl scale.
replicas: 3

# Members without a vote, which add capacity for reads and watches (docs/operation/observers.md).
observers:
  replicas: 0  # up to 8. Change it with helm.
  service: {}  # It has the fields of `service` below.
  # Each of these is the members' if it is empty, but of their affinity only the nodeAffinity.
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}

# Build it from deploy/Containerfile, and push it where your nodes can pull it.
image:
  repository: cairn
  tag: ""  # empty: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []  # names

# The volume of each member. Kubernetes does not let these change after the installation.
# It needs twice the quota plus 1 GiB. The default quota is 2 GiB.
storage:
  size: 10Gi
  className: ""  # empty: the default class

# `cairn plan` estimates what a load needs.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

tls:
  # generated: the chart makes certificates for ten years, and keeps them.
  # cert-manager: cert-manager issues and renews them.
  # existing: you create the secrets that docs/reference/members.md lists.
  source: generated
  extraHosts: []  # further names and IP addresses under which clients reach the members

# A secret with root's password under the key `password`. Empty: the chart makes one, and keeps it.
rootPasswordSecret: ""

# A secret whose entry `keys` holds the keys for secrets in configurations (docs/guides/secrets.md). Empty: there are none.
secretKeySecret: ""

# Gives the members a token with which they fetch Kubernetes' keys, so that pods can log in (docs/operation/issuers.md).
issuerToken: false

# The client port 2379 always serves etcd's API, cairn's own, xDS and the console. `tls: false` sends logins in clear.
protocols:
  consul: {enabled: false, port: 8500, tls: true}
  eureka: {enabled: false, port: 8761, tls: true}
  springConfig: {enabled: false, port: 8888, tls: true}
  zookeeper: {enabled: false, port: 2181, tls: true}
  # DNS has neither TLS nor logins, and shows what role anonymous may read. `showAll: true` lets that role read all
  # services, false takes that grant away, and null leaves the role alone.
  dns: {enabled: false, port: 8600, showAll: null}

# Further settings of cairnd, by the names that `cairnd --help` lists.
settings:
  auto-compaction-soft-retention: 1h

# A continuous backup onto a volume of its own.
backup:
  enabled: false
  keep: 7d
  size: 50Gi
  className: ""
  # A secret with restic's variables: RESTIC_REPOSITORY, RESTIC_PASSWORD, and the storage's credentials. With it, restic
  # encrypts the backup and copies it to another site (docs/operation/backups.md).
  copySecret: ""
  # A secret with files for restic, such as a private authority or a key file. The copy and the restore find them in
  # /etc/restic. Name them in copySecret, for example as SSL_CERT_FILE=/etc/restic/ca.crt.
  copyFilesSecret: ""
  copyVerify: data  # or files, which does not download each copy again
  copyEvery: 1h
  copyKeep: 30d  # or all

restore:
  # A time with its zone, such as 2027-01-31T12:00:00Z. The next upgrade replaces the cluster's data by the backup's
  # state of that time, once.
  until: ""
  # The id of a copy, from `restic snapshots`. The state then comes from that copy, and `until` is optional.
  copy: ""

# The Service for clients.
service:
  type: ClusterIP  # or NodePort, LoadBalancer
  annotations: {}
  loadBalancerSourceRanges: []

networkPolicy:
  enabled: false
  # Who may reach the client ports, as the `from` of a NetworkPolicy. Include Prometheus.
  clients:
    - podSelector: {}

# Members spread over zones and over nodes. DoNotSchedule makes that a must.
spread:
  zones: ScheduleAnyway
  nodes: ScheduleAnyway
nodeSelector: {}
tolerations: []
priorityClassName: ""
affinity: {}  # The backup and the jobs take only its nodeAffinity.
# These three hold for all pods, also the backup's and the jobs'.
podLabels: {}
podAnnotations: {}
podSecurityContext: {}  # It overrides single fields. On OpenShift, the chart names no user or group.
# These are added to the members, in Kubernetes' own form.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local
ipv6: false  # true if pods have IPv6 addresses

monitoring:
  # A PodMonitor and a PrometheusRule. They need the Prometheus operator.
  prometheus: false
  # A ConfigMap that Grafana's sidecar loads.
  dashboard: false
  labels: {}  # for these objects
  # Where your copy of cairn's source is served. The alerts' links to the manual begin with it, or else lead to a member.
  sourceUrl: ""
