# A cluster of one member, with every setting and its default.
#   cairnd --config-file=deploy/cairnd.yaml
# The names are those of the flags (cairnd --help) and of etcd's own file. An environment variable (CAIRN_NAME or
# ETCD_NAME for "name") or a flag wins over what stands here.
# The first release refuses the settings that are commented out. Enable them only when you will not go back to it.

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
# Further ports: for metrics and health alone, and for the client port's HTTP APIs without gRPC.
# listen-metrics-urls:
# listen-client-http-urls:

# --- Cluster ---
# Where the other members reach this one; must be what initial-cluster says.
initial-advertise-peer-urls: http://127.0.0.1:2380
# All members, name=URL separated by commas, the same on every member.
initial-cluster: default=http://127.0.0.1:2380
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
# How much history is kept: hours, or a duration like 30m; with mode revision a number of revisions. 0: all, until
# somebody compacts.
auto-compaction-mode: periodic
auto-compaction-retention: 0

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

# --- Health checks ---
# Loopback and link-local networks that checks may go to all the same, like 127.0.0.0/8,::1.
check-allow-cidr:
# When fewer of a service's instances than this are healthy, failures are held back. 0: never.
health-floor-percent: 50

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
# There is no TLS and no authentication yet: true allows listening on addresses that other machines can reach.
insecure-listen: false
