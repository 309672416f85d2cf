# A cluster of one member, with every setting and its default.
#   cairnd --config-file=deploy/cairnd.yaml
# The names are those of the flags (cairnd --help) and of etcd's own file. An environment variable (CAIRN_NAME or
# ETCD_NAME for "name") or a flag wins over what stands here.

# --- Member ---
name: default
# Relative to the directory cairnd is started in.
data-dir: default.cairn
# Where this member listens: IP addresses of this machine, separated by commas.
listen-client-urls: http://127.0.0.1:2379
listen-peer-urls: http://127.0.0.1:2380
# What clients are told to use. Needed when it listens on 0.0.0.0.
advertise-client-urls: http://127.0.0.1:2379
# Ports beside the client port: for the registry, configurations and keys over HTTP, and for Consul's HTTP API; for
# example http://127.0.0.1:8080 and http://127.0.0.1:8500. Nothing: not opened.
listen-registry-urls:
listen-consul-urls:
# The load balancers and proxies before Consul's API, like 10.0.0.1,10.0.0.2. The same list on every member.
# consul-proxies:
# Further ports: for metrics and health alone, and for the client port's HTTP APIs without gRPC.
# listen-metrics-urls:
# listen-client-http-urls:
# etcd's API as JSON under /v3/. The console needs it for keys.
# enable-grpc-gateway: true
# A port for Spring Cloud Config's clients, for example http://127.0.0.1:8888.
# listen-spring-config-urls:

# --- Cluster ---
# Where the other members reach this one; must be what initial-cluster says.
initial-advertise-peer-urls: http://127.0.0.1:2380
# All members, name=URL separated by commas, the same on every member.
initial-cluster: default=http://127.0.0.1:2380
# Instead of initial-cluster: a domain whose SRV records list the members, their number, and a suffix of the records.
# discovery-srv: example.com
# discovery-size: 3
# discovery-srv-name: prod
# Or find the members by multicast: the cluster's name, and all members. Needs peer certificates.
# discovery-mdns: prod
# discovery-names: m1,m2,m3
# Or let the hosts cairn-0.example.com to cairn-2.example.com found, join and rejoin by themselves.
# member-set-size: 3
# member-set-domain: example.com
# For one run on a restored data directory: all members of the set join this cluster (docs/operation/member-sets.md).
# member-set-take-over: false
# Join the set as an observer, under a name like cairn-observer-0 (docs/operation/observers.md).
# member-set-observer: false
# Learners that the cluster may have, up to 8. Observers do not count.
# max-learners: 1
initial-cluster-state: new
# Give each cluster its own: members with different tokens refuse each other.
initial-cluster-token: cairn-cluster
# How long all members must run a newer build before going back ends. never: only by `cairn upgrade finish`.
# finish-upgrades-after: 24h

# --- Timing and limits ---
# Milliseconds. The heartbeat should be near the round trip between the members, the election timeout ten times
# the heartbeat. The same on every member.
heartbeat-interval: 100
election-timeout: 1000
# The same on every member.
max-txn-ops: 128
max-request-bytes: 1572864
watch-progress-notify-interval: 10m
# Connections of each port, and blocking queries over HTTP. 0: the defaults in docs/reference/limits.md.
# max-connections: 0
# max-waiting-requests: 0
# Open gRPC calls of one connection, beyond which the client waits. 0: no limit.
# max-concurrent-streams: 0
# How often gRPC clients may ping, after which silence the member pings them, and how long it waits for the answer.
# grpc-keepalive-min-time: 5s
# grpc-keepalive-interval: 2h
# grpc-keepalive-timeout: 20s
# Log entries after which the oldest are dropped; a member that still needs them gets a snapshot.
snapshot-count: 65536
# Bytes on disk at which writes are refused. 0: 2 GiB; -1: no quota.
quota-backend-bytes: 0
# Memory near which the state may not grow. 0: the limit of the control group, or the machine's memory; -1: no limit.
# memory-limit-bytes: 0
# How much history is kept: hours, or a duration like 30m; with mode revision a number of revisions. 0: all, until
# somebody compacts. Without these lines, history stays until room is short, and a member with ZooKeeper's port keeps
# up to 100000 revisions.
# auto-compaction-mode: periodic
# auto-compaction-retention: 0
# The same, but history also goes before it fills the quota. The line above wins.
# auto-compaction-soft-retention: 0

# --- DNS ---
# The datacenter's name in DNS and in Consul's API. The same on every member.
# datacenter: dc1
# Where queries about services are answered, for example dns://127.0.0.1:8600. Nothing: not served.
listen-dns-urls:
# Names are NAME.service.DOMAIN.
dns-domain: cairn
# How long resolvers may keep an answer; whole seconds.
dns-ttl: 1s
# Answers a second over UDP to one source network. 0: no limit.
dns-rate-limit: 1000
# Lists the names of all services by DNS-SD. DNS has no login.
# dns-browse: false

# --- Eureka ---
# Where Eureka's API is served, for example http://127.0.0.1:8761. Nothing: not opened.
# listen-eureka-urls:
# How long a delta shows a change. Keep it above the time between a client's fetches.
# eureka-delta-retention: 3m

# --- ZooKeeper ---
# Where ZooKeeper's clients are served, for example zk://127.0.0.1:2181. zks:// uses TLS. Nothing: not opened.
# listen-zookeeper-urls:
# A session gets the timeout that its client asks for, within these limits.
# zookeeper-min-session-timeout: 4s
# zookeeper-max-session-timeout: 40s
# The largest request, and the memory for the watches of all connections.
# zookeeper-max-frame-bytes: 1048575
# zookeeper-watch-bytes: 268435456
# The ephemeral nodes that one session may own. The same on every member.
# zookeeper-max-ephemeral-nodes: 10000
# With authentication on, the time that a client has to log in.
# zookeeper-login-timeout: 5m
# Instances that clients store below this node, for example /services, appear in the registry. The same on every member.
# zookeeper-services-path:

# --- Health checks ---
# Loopback and link-local networks that checks may go to all the same, like 127.0.0.0/8,::1.
check-allow-cidr:
# Without this setting, failed instances stay healthy only while their service has no healthy instance, for up to 15
# minutes. With it, they stay for up to a day while a smaller part of the service is healthy. 0: never.
# health-floor-percent: 50
# How long an instance may outlive its TTL after the loss of a member, or while most instances are silent. 0: not at all.
max-expiry-delay: 1m

# --- Metrics of rollouts ---
# The Prometheus that rollouts may query, like http://prometheus:9090. Set it on all members.
# prometheus-url:
# The authorities for an https URL, and a file with the whole value of the Authorization header.
# prometheus-ca-file:
# prometheus-authorization-file:
# The tenant of Mimir or Cortex.
# prometheus-tenant:

# --- Events ---
# A YAML file with the webhooks that get events. Give all members the same one.
# receivers-file:
# Where the alerts link to: a copy of cairn's source with its folder docs. By default, the member serves those pages.
# runbook-url:

# --- Logging ---
# debug, info, warn or error
log-level: info
# text or json
log-format: text
# stderr or stdout
# log-outputs: stderr
# Calls of etcd's API that take longer are logged.
# warning-unary-request-duration: 300ms

# --- Security ---
# docs/operation/production.md explains these settings. `cairn cert init` and `cairn cert issue` make the files.
# true allows addresses that other machines can reach without TLS or without a login.
insecure-listen: false
# true: client ports without TLS refuse everybody while authentication is off.
# plain-needs-login: false
# TLS for the https URLs of clients. The member reads replaced files without a restart.
# cert-file:
# key-file:
# Clients must show a certificate from these authorities. With client-cert-auth, its common name logs them in.
# trusted-ca-file:
# client-cert-auth: false
# true: clients without a certificate may connect too, and must log in by password or token.
# client-cert-optional: false
# Revoked certificates, and the common names or the hosts that a client's certificate must have.
# client-crl-file:
# client-cert-allowed-cn:
# client-cert-allowed-hostname:
# The same for the https URLs of members. Use an authority that issues no certificates to clients.
# peer-cert-file:
# peer-key-file:
# peer-trusted-ca-file:
# peer-client-cert-auth: false
# peer-crl-file:
# peer-cert-allowed-cn:
# peer-cert-allowed-hostname:
# The certificate that this member shows when it calls another member. Nothing: peer-cert-file.
# peer-client-cert-file:
# peer-client-key-file:
# true: a calling member's certificate need not fit its peer URLs.
# peer-skip-client-san-verification: false
# Self-signed certificates, and their validity in years. They encrypt, but they prove nothing.
# auto-tls: false
# peer-auto-tls: false
# self-signed-cert-validity: 1
# TLS1.2 or TLS1.3, and the cipher suites of TLS 1.2 by Go's names.
# tls-min-version: TLS1.2
# tls-max-version:
# cipher-suites:
# The kind of session token, and the seconds for which an unused token stays valid. Of jwt,OPTIONS only ttl counts.
# auth-token: simple
# auth-token-ttl: 300
# The cost of new password hashes, from 4 to 31.
# bcrypt-cost: 10
# The keys for secrets in configurations: one a line, from openssl rand -base64 32. All members need the same file.
# secret-key-file:
# The token with which this member asks for the keys of an issuer that has --send-token (docs/operation/issuers.md).
# issuer-token-file:
# The certificate that this member shows to an issuer that asks for one, and its key.
# issuer-cert-file:
# issuer-key-file:
# Where audit events go: off, log, or a file that also gets every write. With audit-reads, the file also gets every read.
# audit-log: log
# audit-reads: false
# Origins of web pages that may change data, and host names by which a browser may reach a plain loopback port.
# cors:
# host-whitelist:
