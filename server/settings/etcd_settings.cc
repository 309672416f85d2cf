#include "server/settings/etcd_settings.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/absl_view.h"

namespace cairn::server {
namespace {

using enum EtcdSetting::Type;
constexpr std::string_view kAny = EtcdSetting::kAnyValue;
constexpr bool kWasUnknown = true;

constexpr std::string_view kNoClientOfItself = "a member never connects to its own client port";
constexpr std::string_view kIsGroup = "it is a group of settings in a YAML file";
constexpr std::string_view kLogCut =
    "the log is cut by --snapshot-count and its size, and no snapshot is kept longer than it is needed";
constexpr std::string_view kNoDiscovery =
    "cairn has no discovery service, so use --initial-cluster or --discovery-srv";
constexpr std::string_view kOnlyWithDiscovery = "it applies only to discovery, which is off";
constexpr std::string_view kNoProxy = "there is no proxy mode";
constexpr std::string_view kV2 = "the v2 keys API is always served on --listen-client-urls";
constexpr std::string_view kNoTracing = "profiling and tracing do not work in this version";
constexpr std::string_view kOtherEngine = "it tunes etcd's storage, which cairn does not have";
constexpr std::string_view kOtherLog = "the log is set up by --log-level, --log-format and --log-outputs";
constexpr std::string_view kNoRotation =
    "cairnd writes no log files, so systemd or the container runtime rotates the log";
constexpr std::string_view kAlwaysCompared =
    "members compare the hash of their state all the time (see cairn verify)";
constexpr std::string_view kLeasesSurvive = "remaining TTLs always survive a change of leader";
constexpr std::string_view kPeerTimeouts = "cairn sets the timeouts between members itself";
constexpr std::string_view kNoDowngrade = "a downgrade needs no check in the background (see cairn upgrade)";
constexpr std::string_view kNoMlock = "cairn does not lock its memory";
constexpr std::string_view kSlowLog =
    "--warning-unary-request-duration decides which requests are logged as slow";
constexpr std::string_view kNoDefrag = "cairn never stops to defragment";

// The flags of etcd 3.7, and those of 3.4 to 3.6 that start lines still carry.
constexpr EtcdSetting kEtcdSettings[] = {
    // TLS
    {"client-cert-file", kText, kAny, kNoClientOfItself},
    {"client-key-file", kText, kAny, kNoClientOfItself},
    {"client-skip-client-san-verification", kSwitch, kAny, "it applies only to members", kWasUnknown},
    {"ca-file", kText, "", "--trusted-ca-file has replaced it"},
    {"peer-ca-file", kText, "", "--peer-trusted-ca-file has replaced it"},
    {"client-transport-security", kText, "", kIsGroup},
    {"peer-transport-security", kText, "", kIsGroup},

    // Ports
    {"enable-v2", kSwitch, kAny, kV2},
    {"v2-deprecation", kText, kAny, kV2},
    {"experimental-enable-v2v3", kText, "", kV2},
    {"socket-reuse-address", kSwitch, kAny, "cairn always sets SO_REUSEADDR"},
    {"socket-reuse-port", kSwitch, "false", "a member never shares a port with another process"},
    {"raft-read-timeout", kDuration, kAny, kPeerTimeouts, kWasUnknown},
    {"raft-write-timeout", kDuration, kAny, kPeerTimeouts, kWasUnknown},
    {"proxy", kText, "off", kNoProxy},
    {"proxy-failure-wait", kNumber, kAny, kNoProxy},
    {"proxy-refresh-interval", kNumber, kAny, kNoProxy},
    {"proxy-dial-timeout", kNumber, kAny, kNoProxy},
    {"proxy-write-timeout", kNumber, kAny, kNoProxy},
    {"proxy-read-timeout", kNumber, kAny, kNoProxy},
    // Members
    {"discovery", kText, "", kNoDiscovery},
    {"discovery-token", kText, "", kNoDiscovery},
    {"discovery-endpoints", kText, "", kNoDiscovery},
    {"discovery-fallback", kText, kAny, kOnlyWithDiscovery},
    {"discovery-proxy", kText, kAny, kOnlyWithDiscovery},
    {"discovery-cert", kText, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-key", kText, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-cacert", kText, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-user", kText, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-password", kText, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-dial-timeout", kDuration, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-request-timeout", kDuration, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-keepalive-time", kDuration, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-keepalive-timeout", kDuration, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-insecure-transport", kSwitch, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"discovery-insecure-skip-tls-verify", kSwitch, kAny, kOnlyWithDiscovery, kWasUnknown},
    {"pre-vote", kSwitch, "true", "elections always begin with a pre-vote"},
    {"initial-election-tick-advance", kSwitch, kAny, "cairn chooses the time of the first election itself"},
    {"force-new-cluster", kSwitch, "false", "a cluster that lost its quorum is made anew by cairn recover"},
    {"strict-reconfig-check", kSwitch, "true", "changes of members are always checked"},
    {"downgrade-check-time", kDuration, kAny, kNoDowngrade, kWasUnknown},
    {"experimental-downgrade-check-time", kDuration, kAny, kNoDowngrade, kWasUnknown},
    // Storage
    {"wal-dir", kText, "", "log and state both live below --data-dir in this version"},
    {"unsafe-no-fsync", kSwitch, "false", "cairn never acknowledges a write that is not on disk"},
    {"max-snapshots", kNumber, kAny, kLogCut},
    {"max-wals", kNumber, kAny, kLogCut},
    {"snapshot-catchup-entries", kNumber, kAny, kLogCut},
    {"experimental-snapshot-catchup-entries", kNumber, kAny, kLogCut},
    {"backend-batch-interval", kDuration, kAny, kOtherEngine},
    {"backend-batch-limit", kNumber, kAny, kOtherEngine},
    {"backend-bbolt-freelist-type", kText, kAny, kOtherEngine},
    {"experimental-backend-bbolt-freelist-type", kText, kAny, kOtherEngine},
    {"compaction-batch-limit", kNumber, kAny, kOtherEngine, kWasUnknown},
    {"experimental-compaction-batch-limit", kNumber, kAny, kOtherEngine, kWasUnknown},
    {"compaction-sleep-interval", kDuration, kAny, kOtherEngine, kWasUnknown},
    {"experimental-compaction-sleep-interval", kDuration, kAny, kOtherEngine, kWasUnknown},
    {"experimental-txn-mode-write-with-shared-buffer", kSwitch, kAny, kOtherEngine, kWasUnknown},
    {"bootstrap-defrag-threshold-megabytes", kNumber, kAny, kNoDefrag, kWasUnknown},
    {"experimental-bootstrap-defrag-threshold-megabytes", kNumber, kAny, kNoDefrag, kWasUnknown},
    {"experimental-stop-grpc-service-on-defrag", kSwitch, kAny, kNoDefrag, kWasUnknown},
    {"memory-mlock", kSwitch, "false", kNoMlock, kWasUnknown},
    {"experimental-memory-mlock", kSwitch, "false", kNoMlock, kWasUnknown},
    {"corrupt-check-time", kDuration, kAny, kAlwaysCompared},
    {"experimental-corrupt-check-time", kDuration, kAny, kAlwaysCompared},
    {"experimental-initial-corrupt-check", kSwitch, kAny, kAlwaysCompared},
    {"compact-hash-check-time", kDuration, kAny, kAlwaysCompared, kWasUnknown},
    {"experimental-compact-hash-check-time", kDuration, kAny, kAlwaysCompared, kWasUnknown},
    {"experimental-compact-hash-check-enabled", kSwitch, kAny, kAlwaysCompared, kWasUnknown},
    {"experimental-enable-lease-checkpoint", kSwitch, kAny, kLeasesSurvive},
    {"experimental-enable-lease-checkpoint-persist", kSwitch, kAny, kLeasesSurvive, kWasUnknown},
    {"feature-gates", kFeatureGates, kAny,
     "cairn always checks for corruption, keeps remaining TTLs and never stops to defragment", kWasUnknown},
    // Logs, metrics and traces
    {"logger", kText, "zap|capnslog", kOtherLog},
    {"log-output", kText, "default|stderr", kOtherLog},
    {"log-package-levels", kText, "", kOtherLog},
    {"debug", kSwitch, "false", "--log-level=debug turns the debug log on"},
    {"enable-log-rotation", kSwitch, "false", kNoRotation},
    {"log-rotation-config-json", kText, kAny, kNoRotation},
    {"experimental-warning-apply-duration", kDuration, kAny, kSlowLog},
    {"warning-apply-duration", kDuration, kAny, kSlowLog, kWasUnknown},
    {"metrics", kText, "basic|extensive", "/metrics always has the histograms of gRPC calls"},
    {"enable-pprof", kSwitch, "false", kNoTracing},
    {"enable-distributed-tracing", kSwitch, "false", kNoTracing},
    {"experimental-enable-distributed-tracing", kSwitch, "false", kNoTracing},
    {"distributed-tracing-address", kText, kAny, kNoTracing, kWasUnknown},
    {"distributed-tracing-service-name", kText, kAny, kNoTracing, kWasUnknown},
    {"distributed-tracing-instance-id", kText, kAny, kNoTracing, kWasUnknown},
    {"experimental-distributed-tracing-address", kText, kAny, kNoTracing, kWasUnknown},
    {"experimental-distributed-tracing-service-name", kText, kAny, kNoTracing, kWasUnknown},
    {"experimental-distributed-tracing-instance-id", kText, kAny, kNoTracing, kWasUnknown},
    {"distributed-tracing-sampling-rate", kNumber, kAny, kNoTracing, kWasUnknown},
    {"experimental-distributed-tracing-sampling-rate", kNumber, kAny, kNoTracing, kWasUnknown},
};

// cairn does what the first group asks for, or does not need it. The second group may only be turned off.
constexpr std::string_view kHarmlessGates =
    "AllBeta|CompactHashCheck|FastLeaseKeepAlive|InitialCorruptCheck|LeaseCheckpoint|LeaseCheckpointPersist|"
    "StopGRPCServiceOnDefrag|TxnModeWriteWithSharedBuffer";
constexpr std::string_view kMissingGates = "AllAlpha|PriorityRequest|SetMemberLocalAddr";

bool IsOneOf(absl::string_view value, std::string_view choices) {
  const auto parts = absl::StrSplit(ToAbsl(choices), '|');
  return std::find(parts.begin(), parts.end(), value) != parts.end();
}

std::optional<std::string> WhyGatesAreRefused(absl::string_view gates) {
  for (const absl::string_view gate : absl::StrSplit(gates, ',', absl::SkipWhitespace())) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(gate, absl::MaxSplits('=', 1));
    const absl::string_view name = absl::StripAsciiWhitespace(parts.first);
    bool on = false;
    if (!absl::SimpleAtob(absl::StripAsciiWhitespace(parts.second), &on)) {
      return absl::StrCat("write ", name, "=true or ", name, "=false");
    }
    if (IsOneOf(name, kHarmlessGates)) continue;
    if (!IsOneOf(name, kMissingGates))
      return absl::StrCat("etcd 3.7 has no feature gate ", name, ": remove it");
    if (on) return absl::StrCat("cairn does not have the feature ", name, ": remove it");
  }
  return std::nullopt;
}

}  // namespace

std::span<const EtcdSetting> EtcdSettings() { return kEtcdSettings; }

const EtcdSetting* FindEtcdSetting(std::string_view name) {
  const auto* const found = std::ranges::find(kEtcdSettings, name, &EtcdSetting::name);
  return found == std::end(kEtcdSettings) ? nullptr : found;
}

std::optional<std::string> WhyRefused(const EtcdSetting& setting, std::string_view value) {
  if (value.empty()) return std::nullopt;
  absl::string_view text = ToAbsl(value);
  bool on = false;
  uint64_t number = 0;
  absl::Duration duration;
  switch (setting.type) {
    case kSwitch:
      if (!absl::SimpleAtob(text, &on)) return "the value is neither true nor false";
      text = on ? "true" : "false";
      break;
    case kNumber:
      if (!absl::SimpleAtoi(absl::StripPrefix(text, "-"), &number)) return "the value is not a whole number";
      break;
    case kDuration:
      if (!absl::ParseDuration(text, &duration))
        return "the value is not a duration: write it like 30s or 10m";
      break;
    case kFeatureGates:
      return WhyGatesAreRefused(text);
    case kText:
      break;
  }
  if (setting.accepted == kAny || IsOneOf(text, setting.accepted)) return std::nullopt;
  return absl::StrCat(ToAbsl(setting.reason), ": remove it");
}

bool IsInEtcdSampleFile(const EtcdSetting& setting, std::string_view value) {
  return (setting.name == "enable-pprof" && value == "true") ||
         (setting.name == "strict-reconfig-check" && value == "false");
}

std::optional<std::string> NameInGroup(std::string_view group, std::string_view key) {
  if (group == "socket-options") return absl::StrCat("socket-", ToAbsl(key));
  const bool is_peer = group == "peer-transport-security";
  if (!is_peer && group != "client-transport-security") return std::nullopt;
  const char* side = is_peer ? "peer-" : "client-";
  if (key == "skip-client-san-verification") return absl::StrCat(side, ToAbsl(key));
  if (key == "allowed-cn" || key == "allowed-hostname") return absl::StrCat(side, "cert-", ToAbsl(key));
  return absl::StrCat(is_peer ? "peer-" : "", ToAbsl(key));
}

}  // namespace cairn::server
