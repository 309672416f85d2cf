#include "server/settings.h"

namespace cairn::server {
namespace {

constexpr std::string_view kMember = "Member";
constexpr std::string_view kCluster = "Cluster";
constexpr std::string_view kTiming = "Timing and limits";
constexpr std::string_view kDns = "DNS";
constexpr std::string_view kHealth = "Health checks";
constexpr std::string_view kLogging = "Logging";
constexpr std::string_view kSecurity = "Security";

constexpr SettingInfo kSettings[] = {
    {"name", kMember, "NAME", "default", "Name of this member; one of those in --initial-cluster"},
    {"data-dir", kMember, "DIR", "", "Where the member keeps its data [<name>.cairn]"},
    {"listen-client-urls", kMember, "URLS", "http://127.0.0.1:2379", "Addresses to serve clients on"},
    {"listen-peer-urls", kMember, "URLS", "http://127.0.0.1:2380", "Addresses to talk to other members on"},
    {"listen-registry-urls", kMember, "URLS", "",
     "Further addresses to serve the registry, configurations and keys over HTTP on, like "
     "http://127.0.0.1:8080; none: not opened"},
    {"listen-consul-urls", kMember, "URLS", "",
     "Addresses to serve Consul's HTTP API on, like http://127.0.0.1:8500; none: not opened"},
    {"advertise-client-urls", kMember, "URLS", "",
     "Addresses that clients are told to use [same as --listen-client-urls]"},
    {"initial-advertise-peer-urls", kCluster, "URLS", "",
     "Addresses that other members reach this one at [those of --initial-cluster, else same as "
     "--listen-peer-urls]"},
    {"initial-cluster", kCluster, "MEMBERS", "",
     "All members of a new cluster, or of one to join, as name=URL,name=URL; a name may stand there several "
     "times [<name>=<initial-advertise-peer-urls>]"},
    {"initial-cluster-state", kCluster, "STATE", "new",
     "new: found a cluster together with the other members of --initial-cluster; existing: join one that "
     "runs, to which this member was added (cairn member add). Of no effect once there is data"},
    {"initial-cluster-token", kCluster, "TOKEN", "cairn-cluster",
     "Tells apart clusters that were set up with the same addresses"},
    {"datacenter", kCluster, "NAME", "dc1", "Datacenter name in Consul's API and DNS; same on every member"},
    {"finish-upgrades-after", kCluster, "DURATION", "24h",
     "How long all members must run a newer build before the feature level rises and going back ends; never: "
     "only by cairn upgrade finish. The leader's value counts"},
    {"heartbeat-interval", kTiming, "MS", "100", "Milliseconds between two heartbeats of the leader"},
    {"election-timeout", kTiming, "MS", "1000",
     "Milliseconds without a leader before an election; at least five heartbeats"},
    {"max-txn-ops", kTiming, "COUNT", "128",
     "Operations in one list of a transaction; ten times as many in all nested lists together"},
    {"max-request-bytes", kTiming, "BYTES", "1572864", "Size of one request"},
    {"watch-progress-notify-interval", kTiming, "DURATION", "10m",
     "Time between two progress notifications of a quiet watch"},
    {"snapshot-count", kTiming, "COUNT", "65536",
     "Log entries after which the oldest are dropped; a member that still needs them gets a snapshot. One "
     "entry holds all writes that arrived together"},
    {"quota-backend-bytes", kTiming, "BYTES", "0",
     "Size of the replicated state at which writes are refused; 0: 2 GiB; -1: no quota"},
    {"auto-compaction-mode", kTiming, "MODE", "periodic",
     "What --auto-compaction-retention counts: periodic: time; revision: revisions"},
    {"auto-compaction-retention", kTiming, "TIME", "0",
     "How much history automatic compaction keeps: hours, or a duration like 30m; with mode revision a "
     "number of revisions; 0 turns it off"},
    {"listen-dns-urls", kDns, "URLS", "",
     "Addresses to answer DNS queries about services on, as dns://HOST:PORT (UDP and TCP); none: not served"},
    {"dns-domain", kDns, "DOMAIN", "cairn", "What the names of services end with: NAME.service.DOMAIN"},
    {"dns-ttl", kDns, "DURATION", "1s",
     "How long resolvers may keep an answer; whole seconds, 0s: not at all"},
    {"dns-rate-limit", kDns, "COUNT", "1000",
     "Answers a second over UDP to one source network (a /24 of IPv4, a /56 of IPv6), beyond which clients "
     "are sent to TCP; loopback is not limited; 0: no limit"},
    {"check-allow-cidr", kHealth, "NETWORKS", "",
     "Networks that health checks may go to although they are loopback or link-local, like 127.0.0.0/8,::1"},
    {"health-floor-percent", kHealth, "PERCENT", "50",
     "When fewer of a service's instances than this are healthy, failures are held back and the service is "
     "shown as degraded; 0: never. The leader's value counts"},
    {"log-level", kLogging, "LEVEL", "info", "debug, info, warn or error"},
    {"log-format", kLogging, "FORMAT", "text", "text or json, one event a line"},
    {"insecure-listen", kSecurity, "", "false",
     "Allow listen addresses that other machines can reach, although there is no TLS and no authentication "
     "yet"},
    {"config-file", kMember, "FILE", "", "YAML file with these settings by the same names"},
};

constexpr std::string_view kNoTls =
    "TLS does not work yet in this version: remove it and use a network you trust";
constexpr std::string_view kNoAuth = "authentication does not work yet in this version: remove it";
constexpr std::string_view kNoSnapshots =
    "the log is cut by --snapshot-count and its size, and no snapshot is kept longer than it is needed: "
    "remove it";
constexpr std::string_view kNoDiscovery =
    "discovery does not work in this version: list the members in --initial-cluster";
constexpr std::string_view kNoProxy = "there is no proxy mode: remove it";
constexpr std::string_view kV2 = "the v2 keys API is always served on --listen-client-urls: remove it";
constexpr std::string_view kNoTracing = "profiling and tracing do not work in this version: remove it";
constexpr std::string_view kMetricsOnClientPort =
    "metrics are served at /metrics of --listen-client-urls, all of them: remove it";
constexpr std::string_view kNoKeepAlive =
    "the limits of connections cannot be set in this version: remove it";
constexpr std::string_view kOtherEngine = "it tunes etcd's storage, which cairn does not have: remove it";
constexpr std::string_view kOtherLog = "the log is set up by --log-level and --log-format: remove it";
constexpr std::string_view kAlwaysCompared =
    "members compare the hash of their state all the time: remove it, and see cairn verify";

constexpr RefusedSetting kRefused[] = {
    {"cert-file", kNoTls},
    {"key-file", kNoTls},
    {"client-cert-file", kNoTls},
    {"client-key-file", kNoTls},
    {"client-cert-auth", kNoTls},
    {"client-crl-file", kNoTls},
    {"client-cert-allowed-hostname", kNoTls},
    {"trusted-ca-file", kNoTls},
    {"ca-file", kNoTls},
    {"auto-tls", kNoTls},
    {"peer-cert-file", kNoTls},
    {"peer-key-file", kNoTls},
    {"peer-client-cert-file", kNoTls},
    {"peer-client-key-file", kNoTls},
    {"peer-client-cert-auth", kNoTls},
    {"peer-trusted-ca-file", kNoTls},
    {"peer-ca-file", kNoTls},
    {"peer-auto-tls", kNoTls},
    {"peer-crl-file", kNoTls},
    {"peer-cert-allowed-cn", kNoTls},
    {"peer-cert-allowed-hostname", kNoTls},
    {"peer-skip-client-san-verification", kNoTls},
    {"experimental-peer-skip-client-san-verification", kNoTls},
    {"cipher-suites", kNoTls},
    {"tls-min-version", kNoTls},
    {"tls-max-version", kNoTls},
    {"self-signed-cert-validity", kNoTls},
    {"client-transport-security", kNoTls},
    {"peer-transport-security", kNoTls},
    {"cors", "cross-origin requests cannot be set up in this version: remove it"},
    {"host-whitelist", "a host allow-list does not work in this version: remove it"},
    {"auth-token", kNoAuth},
    {"auth-token-ttl", kNoAuth},
    {"bcrypt-cost", kNoAuth},
    {"max-snapshots", kNoSnapshots},
    {"max-wals", kNoSnapshots},
    {"snapshot-catchup-entries", kNoSnapshots},
    {"experimental-snapshot-catchup-entries", kNoSnapshots},
    {"discovery", kNoDiscovery},
    {"discovery-srv", kNoDiscovery},
    {"discovery-srv-name", kNoDiscovery},
    {"discovery-fallback", kNoDiscovery},
    {"discovery-proxy", kNoDiscovery},
    {"discovery-token", kNoDiscovery},
    {"discovery-endpoints", kNoDiscovery},
    {"proxy", kNoProxy},
    {"proxy-failure-wait", kNoProxy},
    {"proxy-refresh-interval", kNoProxy},
    {"proxy-dial-timeout", kNoProxy},
    {"proxy-write-timeout", kNoProxy},
    {"proxy-read-timeout", kNoProxy},
    {"enable-v2", kV2},
    {"v2-deprecation", kV2},
    {"experimental-enable-v2v3", kV2},
    {"enable-pprof", kNoTracing},
    {"metrics", kMetricsOnClientPort},
    {"listen-metrics-urls", kMetricsOnClientPort},
    {"listen-client-http-urls", "one port serves everything: remove it, --listen-client-urls is enough"},
    {"enable-grpc-gateway", "the HTTP gateway does not work yet in this version: remove it"},
    {"enable-distributed-tracing", kNoTracing},
    {"experimental-enable-distributed-tracing", kNoTracing},
    {"grpc-keepalive-min-time", kNoKeepAlive},
    {"grpc-keepalive-interval", kNoKeepAlive},
    {"grpc-keepalive-timeout", kNoKeepAlive},
    {"max-concurrent-streams", kNoKeepAlive},
    {"socket-reuse-port", kNoKeepAlive},
    {"socket-reuse-address", kNoKeepAlive},
    {"wal-dir", "log and state both live below --data-dir in this version: remove it"},
    {"backend-batch-interval", kOtherEngine},
    {"backend-batch-limit", kOtherEngine},
    {"backend-bbolt-freelist-type", kOtherEngine},
    {"experimental-backend-bbolt-freelist-type", kOtherEngine},
    {"unsafe-no-fsync", "cairn never acknowledges a write that is not on disk: remove it"},
    {"pre-vote", "elections always begin with a pre-vote: remove it"},
    {"initial-election-tick-advance", "the time of the first election cannot be tuned: remove it"},
    {"force-new-cluster", "a cluster that lost its quorum is made anew by cairn recover: remove it"},
    {"strict-reconfig-check", "changes of members are always checked: remove it"},
    {"corrupt-check-time", kAlwaysCompared},
    {"experimental-corrupt-check-time", kAlwaysCompared},
    {"experimental-initial-corrupt-check", kAlwaysCompared},
    {"experimental-enable-lease-checkpoint", "remaining TTLs always survive a change of leader: remove it"},
    {"experimental-watch-progress-notify-interval", "use --watch-progress-notify-interval"},
    {"experimental-warning-apply-duration", kOtherLog},
    {"logger", kOtherLog},
    {"log-outputs", kOtherLog},
    {"log-output", kOtherLog},
    {"log-package-levels", kOtherLog},
    {"log-rotation-config-json", kOtherLog},
    {"enable-log-rotation", kOtherLog},
    {"debug", "use --log-level=debug"},
};

}  // namespace

std::span<const SettingInfo> Settings() { return kSettings; }
std::span<const RefusedSetting> RefusedSettings() { return kRefused; }

}  // namespace cairn::server
