#include "server/api/zookeeper/four_letter_words.h"

#include <sys/utsname.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/absl_view.h"
#include "common/message_text.h"
#include "common/version.h"
#include "server/api/zookeeper/client_reports.h"
#include "server/api/zookeeper/connection.h"
#include "server/api/zookeeper/port_metrics.h"
#include "server/api/zookeeper/session_pages.h"

namespace cairn::zookeeper {
namespace {

// Clients choose their features by this number.
constexpr char kServedVersion[] = "3.9.0-cairn";

// The table keeps no count of ephemeral nodes, and counting them holds the loop.
constexpr uint64_t kMaxCountedSessions = 2'000;
constexpr uint64_t kMaxCountedEphemerals = 20'000;
constexpr absl::Duration kPauseOfCounting = absl::Minutes(1);
// Counting 10,000 open files holds the loop for some milliseconds.
constexpr absl::Duration kPauseOfFileCount = absl::Seconds(5);
constexpr char kNotServing[] = "This ZooKeeper instance is not currently serving requests\n";

// A build knows the day of its commit, but not the time.
std::string VersionAndDay() {
  const std::string_view version = server::kVersion;
  const std::string_view day = version.substr(version.find('+') + 1, 8);
  absl::Time time;
  const bool is_known = absl::ParseTime("%E4Y%m%d", ToAbsl(day), &time, nullptr);
  return absl::StrCat(
      kServedVersion, ", built on ",
      is_known ? absl::FormatTime("%Y-%m-%d %H:%M UTC", time, absl::UTCTimeZone()) : "unknown");
}

std::string ModeOf(const server::Kernel& kernel) {
  if (kernel.role() == server::MemberRole::kObserver) return "observer";
  if (kernel.leader() != kernel.self()) return "follower";
  return kernel.Members().size() == 1 ? "standalone" : "leader";
}

// The time of writes in milliseconds. Reads are not timed.
struct WriteLatency {
  explicit WriteLatency(const HubStats& stats) {
    const CommandTimes& times = stats.commands;
    if (times.count == 0) return;
    min = absl::ToInt64Milliseconds(times.min);
    max = absl::ToInt64Milliseconds(absl::Ceil(times.max, absl::Milliseconds(1)));
    average =
        absl::StrFormat("%.4f", absl::ToDoubleMilliseconds(times.sum) / static_cast<double>(times.count));
  }

  int64_t min = 0;
  std::string average = "0.0";
  int64_t max = 0;
};

int64_t CountWaiting(const Hub& hub) {
  return std::ranges::count_if(hub.connections(), [](const auto& one) { return one.second->is_waiting(); });
}

void AddMonitorLine(const char* name, const absl::AlphaNum& value, std::string* out) {
  absl::StrAppend(out, "zk_", name, "\t", value, "\n");
}

// ZooKeeper calls every other server a learner.
void AddFollowerLines(const server::KernelStatus& status, std::string* out) {
  int connected = 0;
  int synced_voters = 0;
  int synced_others = 0;
  for (const raft::PeerStatus& peer : status.peers) {
    if (std::ranges::count(status.connected, peer.id) == 0) continue;
    ++connected;
    if (peer.active && peer.replicating) ++(peer.learner ? synced_others : synced_voters);
  }
  AddMonitorLine("learners", connected, out);
  AddMonitorLine("synced_followers", synced_voters, out);
  AddMonitorLine("synced_non_voting_followers", synced_others, out);
}

}  // namespace

FourLetterWords::FourLetterWords(Hub& hub, std::vector<server::Url> urls, std::string data_dir)
    : hub_(hub),
      urls_(std::move(urls)),
      data_dir_(std::move(data_dir)),
      started_(hub.kernel().loop().Now()),
      next_process_look_(started_),
      next_count_(started_) {}

std::optional<std::string> FourLetterWords::Answer(std::string_view word, const Peer& peer) {
  // As a length, four such letters exceed every limit of a frame.
  if (!std::ranges::all_of(word, absl::ascii_islower)) return std::nullopt;
  const bool is_serving = hub_.WhyNotServing().empty();
  const bool is_trusted = peer.caller.has_value() &&
                          hub_.kernel().Allows(*peer.caller, storage::Need::Cluster(internal::CLUSTER_READ));
  if (word == "ruok") return "imok";
  if (word == "isro") return is_serving ? "rw" : "null";
  if (word == "envi") return Environment(is_trusted);
  const bool needs_trust =
      word == "stat" || word == "conf" || word == "cons" || word == "dump" || word == "wchs";
  const bool is_allowed = word == "srvr" || word == "mntr" || (needs_trust && is_trusted);
  if (!is_allowed)
    return absl::StrCat(ToAbsl(word), " is not executed because it is not in the whitelist.\n");
  if (!is_serving) return kNotServing;
  if (word == "mntr") return Monitor(is_trusted);
  if (word == "conf") return Configuration();
  if (word == "cons") return ReportConnections(hub_, Detail::kFull);
  if (word == "wchs") return ReportWatches(hub_.watches());
  if (word == "dump" && peer.caller.has_value()) return Dump(*peer.caller);
  const std::string clients = word == "stat" ? "Clients:\n" + ReportConnections(hub_, Detail::kBrief) : "";
  return absl::StrCat("Zookeeper version: ", VersionAndDay(), "\n", clients, Summary());
}

std::string FourLetterWords::Summary() const {
  const HubStats& stats = hub_.stats();
  const WriteLatency latency(stats);
  return absl::StrFormat(
      "Latency min/avg/max: %d/%s/%d\nReceived: %d\nSent: %d\nConnections: %d\nOutstanding: %d\n"
      "Zxid: 0x%x\nMode: %s\nNode count: %d\n",
      latency.min, latency.average, latency.max, stats.received, stats.sent, hub_.connections().size(),
      CountWaiting(hub_), hub_.zxid(), ModeOf(hub_.kernel()), CountTree(hub_).nodes);
}

std::string FourLetterWords::Dump(const Caller& caller) {
  const absl::StatusOr<SessionPage> page =
      ReadSessionPage(hub_.kernel(), hub_.dependencies().member, /*after=*/0, kMaxCountedSessions);
  if (!page.ok()) return kNotServing;
  return ReportSessions(hub_, *page, hub_.kernel().VisibleTo(caller, internal::ZOOKEEPER_READ));
}

void FourLetterWords::AddFileLines(std::string* out) {
  if (const absl::Duration now = hub_.kernel().loop().Now(); now >= next_process_look_) {
    process_ = server::ReadProcessStats();
    next_process_look_ = now + kPauseOfFileCount;
  }
  if (!process_.has_value()) return;
  AddMonitorLine("open_file_descriptor_count", process_->open_files, out);
  AddMonitorLine("max_file_descriptor_count", process_->max_open_files, out);
}

std::string FourLetterWords::Monitor(bool is_trusted) {
  server::Kernel& kernel = hub_.kernel();
  const WriteLatency latency(hub_.stats());
  const TreeCounts tree = CountTree(hub_);
  const std::string mode = ModeOf(kernel);
  std::string text;
  AddMonitorLine("version", VersionAndDay(), &text);
  AddMonitorLine("server_state", mode, &text);
  AddMonitorLine("avg_latency", latency.average, &text);
  AddMonitorLine("max_latency", latency.max, &text);
  AddMonitorLine("min_latency", latency.min, &text);
  AddMonitorLine("packets_received", hub_.stats().received, &text);
  AddMonitorLine("packets_sent", hub_.stats().sent, &text);
  AddMonitorLine("num_alive_connections", hub_.connections().size(), &text);
  AddMonitorLine("outstanding_requests", CountWaiting(hub_), &text);
  AddMonitorLine("znode_count", tree.nodes, &text);
  AddMonitorLine("watch_count", hub_.watches().size(), &text);
  const std::optional<uint64_t> ephemerals = is_trusted ? CountEphemerals(tree.sessions) : std::nullopt;
  if (ephemerals.has_value()) AddMonitorLine("ephemerals_count", *ephemerals, &text);
  if (is_trusted) {
    AddMonitorLine("approximate_data_size", kernel.store_status().live_bytes(), &text);
    AddFileLines(&text);
  }
  AddMonitorLine("global_sessions", tree.sessions, &text);
  AddMonitorLine("uptime", absl::ToInt64Milliseconds(kernel.loop().Now() - started_), &text);
  if (mode == "standalone") return text;
  const std::vector<server::MemberInfo> members = kernel.Members();
  AddMonitorLine("quorum_size", std::ranges::count_if(members, &server::MemberInfo::votes), &text);
  if (mode == "leader") AddFollowerLines(kernel.GetStatus(), &text);
  return text;
}

std::optional<uint64_t> FourLetterWords::CountEphemerals(uint64_t sessions) {
  const absl::Duration now = hub_.kernel().loop().Now();
  if (sessions > kMaxCountedSessions || now < next_count_) return std::nullopt;
  const absl::StatusOr<SessionPage> page =
      ReadSessionPage(hub_.kernel(), hub_.dependencies().member, /*after=*/0, kMaxCountedSessions);
  if (!page.ok()) return std::nullopt;
  uint64_t count = 0;
  for (const SessionPage::Session& session : page->sessions) count += session.ephemerals.size();
  if (!page->more && count <= kMaxCountedEphemerals) return count;
  next_count_ = now + kPauseOfCounting;
  return std::nullopt;
}

std::string FourLetterWords::Environment(bool is_trusted) const {
  std::string text = absl::StrCat("Environment:\nzookeeper.version=", kServedVersion, "\n");
  utsname system{};
  if (!is_trusted || uname(&system) != 0) return text;
  absl::StrAppendFormat(&text, "cairn.version=%s\nhost.name=%s\nos.name=%s\nos.arch=%s\nos.version=%s\n",
                        server::kVersion, MessageText(system.nodename), MessageText(system.sysname),
                        MessageText(system.machine), MessageText(system.release));
  return text;
}

std::string FourLetterWords::Configuration() const {
  std::string text;
  // ZooKeeper has one plain port and one port with TLS, and shows -1 for a missing port.
  for (const bool tls : {false, true}) {
    const auto url = std::ranges::find(urls_, tls, &server::Url::tls);
    absl::StrAppend(&text, tls ? "secureClientPort=" : "clientPort=", url == urls_.end() ? -1 : url->port,
                    "\n");
  }
  absl::StrAppendFormat(&text, "dataDir=%s\nminSessionTimeout=%d\nmaxSessionTimeout=%d\nserverId=%d\n",
                        MessageText(data_dir_), absl::ToInt64Milliseconds(hub_.options().min_session_timeout),
                        absl::ToInt64Milliseconds(hub_.options().max_session_timeout),
                        hub_.kernel().self().value());
  return text;
}

}  // namespace cairn::zookeeper
