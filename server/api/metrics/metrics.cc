#include "server/api/metrics/metrics.h"

#include <algorithm>
#include <ctime>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

#include "common/version.h"
#include "google/protobuf/descriptor.h"
#include "server/core/watch/watch_hub.h"
#include "server/wire/rpc/router.h"
#include "server/wire/transport/identity.h"

namespace cairn::server {
namespace {

constexpr char kContentType[] = "text/plain; version=0.0.4; charset=utf-8";

void AddRaft(const Kernel& kernel, const KernelStatus& status, const KernelStats& stats,
             MetricFamilies* out) {
  out->Gauge("etcd_server_has_leader", "Whether this member knows a leader: 1 is yes.",
             status.leader ? 1 : 0);
  out->Gauge("etcd_server_is_leader", "Whether this member leads: 1 is yes.",
             status.leader == kernel.self() ? 1 : 0);
  out->Gauge("etcd_server_is_learner", "Whether this member is a learner: 1 is yes.",
             status.role == MemberRole::kVoter ? 0 : 1);
  out->Gauge("cairn_state_age_seconds", "How old this member's data may be. 0: it keeps up with the leader.",
             absl::ToDoubleSeconds(kernel.StateAge()));
  out->Counter("etcd_server_leader_changes_seen_total", "Leaders seen, each new one.", stats.leader_changes);
  out->Gauge("etcd_server_proposals_committed_total", "The highest log index known to be committed.",
             status.committed_index.value());
  out->Gauge("etcd_server_proposals_applied_total", "The highest log index applied.",
             status.applied_index.value());
  out->Gauge("etcd_server_proposals_pending", "Commands of this member's clients under way.",
             stats.commands_waiting);
  out->Counter("etcd_server_proposals_failed_total",
               "Commands of this member's clients that ended without being applied.", stats.commands_failed);
  out->Counter("etcd_server_read_indexes_failed_total",
               "Confirmations of linearizable reads refused or lost.", stats.read_rounds_failed);
  out->Gauge("etcd_server_quota_backend_bytes", "The quota of the replicated state; 0: none.",
             status.quota_bytes);
  out->Gauge("cairn_raft_term", "The current term.", status.term.value());
  out->Gauge("cairn_raft_first_index", "The oldest index that the log still has.",
             stats.first_log_index.value());
  out->Gauge("cairn_raft_last_index", "The last index of the log.", status.last_index.value());
  out->Gauge("cairn_raft_committed_index", "The highest log index known to be committed.",
             status.committed_index.value());
  out->Gauge("cairn_raft_applied_index", "The highest log index applied.", status.applied_index.value());
  out->Gauge("cairn_raft_log_bytes", "Payload bytes of the log entries kept.", stats.log_bytes);
  out->Counter("cairn_raft_messages_refused_total", "Messages that no correct member sends.",
               stats.messages_refused);
  for (const raft::PeerStatus& peer : status.peers) {
    out->Gauge("cairn_raft_match_index", "On the leader: the last index known to be on a member's disk.",
               peer.match.value(), {{"member", FormatEtcdId(peer.id.value())}});
  }
}

void AddMembers(const Kernel& kernel, const KernelStatus& status, MetricFamilies* out) {
  size_t voters = 0;
  size_t learners = 0;
  size_t observers = 0;
  const std::vector<MemberInfo> members = kernel.Members();
  for (const MemberInfo& member : members)
    ++(member.role == MemberRole::kObserver  ? observers
       : member.role == MemberRole::kLearner ? learners
                                             : voters);
  const std::string help = "Members of the cluster, by what they are meant to be.";
  out->Gauge("cairn_members", help, voters, {{"kind", "voter"}});
  out->Gauge("cairn_members", help, learners, {{"kind", "learner"}});
  out->Gauge("cairn_members", help, observers, {{"kind", "observer"}});
  for (const MemberInfo& member : members) {
    out->Gauge("etcd_network_known_peers", "The members that this member knows, as labels.", 1,
               {{"Local", FormatEtcdId(kernel.self().value())}, {"Remote", FormatEtcdId(member.id.value())}});
    if (member.id == kernel.self()) continue;
    const bool up =
        std::find(status.connected.begin(), status.connected.end(), member.id) != status.connected.end();
    out->Gauge("etcd_network_active_peers", "Whether the connections to and from a member stand: 1 is yes.",
               up ? 1 : 0,
               {{"Local", FormatEtcdId(kernel.self().value())}, {"Remote", FormatEtcdId(member.id.value())}});
  }
  out->Gauge("etcd_server_id", "This member's id, as a label.", 1,
             {{"server_id", FormatEtcdId(kernel.self().value())}});
  out->Gauge("etcd_server_version", "The version of the API, as a label.", 1,
             {{"server_version", kEtcdApiVersion}});
  const std::string version = kEtcdClusterVersion;
  out->Gauge("etcd_cluster_version", "The major and minor version of the API, as a label.", 1,
             {{"cluster_version", version.substr(0, version.rfind('.'))}});
  out->Gauge("cairn_build_info", "The version of this program, as a label.", 1, {{"version", kVersion}});
}

// etcd's limit is 100 ms. The nearest bound of the histogram is 128 ms.
uint64_t CountSlow(const DurationHistogram& times) {
  uint64_t slow = 0;
  for (size_t bucket = 1; bucket <= DurationHistogram::kBounds; ++bucket) {
    if (DurationHistogram::Bound(bucket - 1) >= absl::Milliseconds(100)) slow += times.in_bucket(bucket);
  }
  return slow;
}

void AddState(Kernel& kernel, const KernelStatus& status, const KernelStats& stats, MetricFamilies* out) {
  const storage::StoreStatus& store = kernel.store_status();
  out->Gauge("cairn_feature_level", "The cluster's feature level, as this member has applied it.",
             storage::NumberOf(store.level()));
  out->Gauge("cairn_newest_feature_level", "The highest feature level that this build knows.",
             storage::NumberOf(storage::kNewestLevel));
  out->Gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes of the replicated state on disk.", status.disk_bytes);
  out->Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes of keys and values at the current revision.",
             status.live_bytes);
  out->Gauge("cairn_history_bytes", "An estimate of the bytes that a compaction of all history would free.",
             store.sizes().history_bytes);
  out->Gauge("cairn_memory_used_bytes", "Resident memory without the pages of files.", status.memory_bytes);
  out->Gauge("cairn_memory_limit_bytes", "The memory near which the state may not grow; 0 is no limit.",
             status.memory_limit_bytes);
  out->Gauge("etcd_debugging_mvcc_keys_total", "Keys at the current revision.", store.key_count());
  out->Gauge("etcd_debugging_mvcc_current_revision", "The current revision.", store.revision().value());
  out->Gauge("etcd_debugging_mvcc_compact_revision", "The revision below which history is gone.",
             store.compact_revision().value());
  out->Gauge("cairn_apply_queue_entries", "Committed log entries that wait to be applied.",
             stats.entries_to_apply);
  out->Histogram("cairn_apply_duration_seconds", "Applying a batch of log entries to the state in memory.",
                 stats.apply);
  out->Histogram("etcd_disk_backend_commit_duration_seconds",
                 "Writing a batch of changes to the state's engine.", stats.commit);
  out->Counter("etcd_server_slow_apply_total",
               "Batches whose apply, or whose write to the state's engine, took more than 128 ms.",
               CountSlow(stats.apply) + CountSlow(stats.commit));
  out->Gauge("cairn_engine_refuses_writes", "Whether the state's engine takes no writes now: 1 is yes.",
             stats.engine_refuses ? 1 : 0);
  out->Gauge("cairn_reads_waiting", "Linearizable reads that wait for their confirmation.",
             stats.reads_waiting);
  out->Counter("cairn_read_confirmations_total", "Confirmations of linearizable reads asked for.",
               stats.read_rounds);
  out->Gauge("cairn_leases", "Leases.", stats.leases);
  out->Counter("etcd_debugging_lease_granted_total", "Leases granted.", stats.leases_granted);
  out->Counter("etcd_debugging_lease_revoked_total", "Leases revoked or expired.", stats.leases_removed);
  out->Gauge("cairn_lease_calls_waiting",
             "Keep-alives and questions for a lease's time that wait for the leader.",
             stats.lease_calls_waiting);
  out->Gauge("cairn_registry_awaited_instances",
             "Silent instances whose expiry this leader delays, because most instances are silent.",
             stats.awaited_instances);
  for (const auto type : {etcdserverpb::AlarmType::NOSPACE, etcdserverpb::AlarmType::CORRUPT}) {
    const auto alarms = store.Alarms();
    const auto raised =
        std::count_if(alarms.begin(), alarms.end(), [&](const auto& alarm) { return alarm.alarm() == type; });
    out->Gauge("cairn_alarms", "Members for which an alarm is raised.", raised,
               {{"alarm", AlarmType_Name(type)}});
  }
  out->Gauge(
      "cairn_states_disputed",
      "Whether the members' states differ and no majority decides, so that nobody takes writes: 1 is yes.",
      kernel.GetIntegrity().writes_stopped ? 1 : 0);
  out->Counter("cairn_snapshots_sent_total", "Snapshots sent to other members, whole.", stats.snapshots_sent);
  out->Counter("cairn_snapshots_installed_total", "Snapshots of other members that replaced the state here.",
               stats.snapshots_installed);
  out->Counter("cairn_snapshot_sent_bytes_total", "Bytes of snapshots sent to other members.",
               stats.snapshot_bytes_sent);
  out->Counter("cairn_snapshot_received_bytes_total", "Bytes of snapshots received from other members.",
               stats.snapshot_bytes_received);
}

void AddOperations(const KernelStats& stats, MetricFamilies* out) {
  const storage::OperationCounts& counts = stats.operations;
  out->Counter("etcd_mvcc_range_total",
               "Reads of keys at this member, including comparisons and reads of previous values.",
               counts.ranges);
  out->Counter("etcd_mvcc_put_total", "Puts that this member has applied.", counts.puts);
  out->Counter("etcd_mvcc_delete_total", "Deletions that this member has applied. A range counts once.",
               counts.deletes);
  out->Counter("etcd_mvcc_txn_total", "Reads and writes of the store that had more than one operation.",
               counts.txns);
  out->Gauge("etcd_debugging_mvcc_total_put_size_in_bytes",
             "Bytes of the keys and values of all applied puts.", counts.put_bytes);
  out->Counter("etcd_debugging_lease_renewed_total", "Leases that this member has renewed as the leader.",
               stats.leases_renewed);
  out->Counter("etcd_debugging_server_lease_expired_total",
               "Leases that this member has expired as the leader.", stats.leases_expired);
}

void AddWatches(const WatchHubStats& stats, MetricFamilies* out) {
  out->Gauge("etcd_debugging_mvcc_watch_stream_total", "Watch streams.", stats.streams);
  out->Gauge("etcd_debugging_mvcc_watcher_total", "Watches.", stats.watchers);
  out->Gauge("etcd_debugging_mvcc_slow_watcher_total", "Watches that have not got all events yet.",
             stats.behind);
  out->Counter("etcd_debugging_mvcc_events_total", "Events sent by this member.", stats.events_sent);
  out->Gauge("cairn_watch_ring_bytes", "Bytes of recent events kept in memory for watches.",
             stats.ring_bytes);
}

std::string_view CodeName(size_t code) {
  constexpr std::string_view kNames[rpc::MethodStats::kCodes] = {
      "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
      "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
      "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
      "DataLoss", "Unauthenticated"};
  return kNames[code];
}

// As the Go library for gRPC metrics labels them.
MetricLabels LabelsOf(const rpc::Method& method) {
  const size_t slash = method.path.rfind('/');
  const std::string service = method.path.substr(1, slash - 1);
  const std::string name = method.path.substr(slash + 1);
  const auto* descriptor =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(service + "." + name);
  std::string type = "unary";
  if (descriptor != nullptr && descriptor->client_streaming()) {
    type = descriptor->server_streaming() ? "bidi_stream" : "client_stream";
  } else if (descriptor != nullptr && descriptor->server_streaming()) {
    type = "server_stream";
  }
  return {{"grpc_type", type}, {"grpc_service", service}, {"grpc_method", name}};
}

prometheus::ClientMetric::Histogram HistogramOf(const rpc::CallTimes& times) {
  prometheus::ClientMetric::Histogram histogram;
  histogram.sample_count = times.count();
  histogram.sample_sum = times.sum_s();
  uint64_t cumulative = 0;
  for (size_t i = 0; i < rpc::CallTimes::kBoundsUs.size(); ++i) {
    cumulative += times.in_bucket(i);
    histogram.bucket.push_back({cumulative, static_cast<double>(rpc::CallTimes::kBoundsUs[i]) / 1e6});
  }
  histogram.bucket.push_back({histogram.sample_count, std::numeric_limits<double>::infinity()});
  return histogram;
}

// Most methods are never called, and their buckets would make a scrape several times larger.
void AddCalledMethod(const rpc::Method& method, MetricFamilies* out) {
  if (method.stats.started == 0) return;
  const MetricLabels labels = LabelsOf(method);
  out->Counter("grpc_server_msg_received_total", "Messages that clients have sent.",
               method.stats.messages_received, labels);
  // etcd counts the answer of a unary call even if it is an error.
  out->Counter("grpc_server_msg_sent_total", "Messages sent to clients.",
               method.unary ? method.stats.times.count() : method.stats.messages_sent, labels);
  out->Histogram("grpc_server_handling_seconds",
                 "The time from a request, or the start of a stream, to its status.",
                 HistogramOf(method.stats.times), labels);
}

void AddRpc(const rpc::Server& rpc, MetricFamilies* out) {
  const rpc::ServerStats stats = rpc.stats();
  const std::vector<const rpc::Method*> methods = rpc.methods();
  for (const rpc::Method* method : methods) {
    out->Counter("grpc_server_started_total", "Calls that reached their method.", method->stats.started,
                 LabelsOf(*method));
  }
  for (const rpc::Method* method : methods) {
    for (size_t code = 0; code < method->stats.handled.size(); ++code) {
      if (method->stats.handled[code] == 0 && code != 0) continue;
      MetricLabels labels = LabelsOf(*method);
      labels.emplace_back("grpc_code", CodeName(code));
      out->Counter("grpc_server_handled_total", "Calls that ended, by their status.",
                   method->stats.handled[code], std::move(labels));
    }
  }
  for (const rpc::Method* method : methods) AddCalledMethod(*method, out);
  out->Counter("etcd_network_client_grpc_received_bytes_total", "Bytes received from gRPC clients.",
               stats.bytes_received);
  out->Counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to gRPC clients.", stats.bytes_sent);
  out->Gauge("cairn_grpc_connections", "HTTP/2 connections on the client port.", stats.connections);
  out->Counter("cairn_grpc_connections_total", "Connections taken on the client port.",
               stats.connections_accepted);
  out->Counter("cairn_grpc_connections_refused_total", "Connections beyond the limit.",
               stats.connections_refused);
  out->Gauge("cairn_grpc_calls", "gRPC calls under way, streams included.", stats.calls);
  out->Gauge("cairn_grpc_queued_bytes", "Bytes of answers that wait for clients to take them.",
             stats.queued_bytes);
  out->Gauge("cairn_grpc_held_bytes", "Bytes held of requests that are not complete.", stats.received_bytes);
}

using HttpServers = std::vector<std::pair<std::string, const HttpServer*>>;

void AddHttp(const HttpServers& servers, const HealthStats& health, MetricFamilies* out) {
  out->Counter("etcd_server_health_success", "Answers of /health that said healthy.", health.healthy);
  out->Counter("etcd_server_health_failures", "Answers of /health that said unhealthy.", health.unhealthy);
  // A family's series stand together.
  for (const auto& [port, http] : servers) {
    out->Gauge("cairn_http_connections", "Connections that carry HTTP requests.", http->stats().connections,
               {{"port", port}});
  }
  for (const auto& [port, http] : servers) {
    out->Counter("cairn_http_requests_total", "HTTP requests.", http->stats().requests, {{"port", port}});
  }
  for (const auto& [port, http] : servers) {
    out->Counter("cairn_http_malformed_requests_total", "HTTP requests that were malformed or too large.",
                 http->stats().requests_malformed, {{"port", port}});
  }
  for (const auto& [port, http] : servers) {
    out->Histogram(
        "cairn_http_request_duration_seconds",
        "The time to answer an HTTP request, without streams, waits for a change and the JSON gateway.",
        HistogramOf(http->router().times()), {{"port", port}});
  }
  for (const auto& [port, http] : servers) {
    const HttpStats stats = http->stats();
    for (size_t digit = 2; digit < stats.answers.size(); ++digit) {
      out->Counter("cairn_http_answers_total", "HTTP answers, by their status.", stats.answers[digit],
                   {{"port", port}, {"code", std::to_string(digit) + "xx"}});
    }
  }
}

// Call it on the loop's thread. The waiting counts too, because a loop under a CPU limit is full sooner.
void AddLoop(const ProcessStats& stats, MetricFamilies* out) {
  const auto add = [out](const char* state, double seconds) {
    out->Counter(
        "cairn_loop_busy_seconds_total",
        "Time in which the core loop ran, or waited for a processor. At a total rate of 1, it is full.",
        seconds, {{"state", state}});
  };
  timespec running{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &running);
  add("running", absl::ToDoubleSeconds(absl::DurationFromTimespec(running)));
  if (stats.loop_waiting_seconds.has_value()) add("waiting", *stats.loop_waiting_seconds);
}

void AddProcess(const ProcessStats& stats, MetricFamilies* out) {
  out->Counter("process_cpu_seconds_total", "CPU time used, user and system.", stats.cpu_seconds);
  out->Gauge("process_resident_memory_bytes", "Resident memory.", stats.resident_bytes);
  out->Gauge("process_virtual_memory_bytes", "Virtual memory.", stats.virtual_bytes);
  out->Gauge("process_start_time_seconds", "Start of the process, Unix time.", stats.start_time_unix_s);
  out->Gauge("process_open_fds", "Open files and sockets.", stats.open_files);
  out->Gauge("process_max_fds", "Most files and sockets that may be open.", stats.max_open_files);
  out->Gauge("process_threads", "Threads.", stats.threads);
  out->Gauge("os_fd_used", "Open files and sockets.", stats.open_files);
  out->Gauge("os_fd_limit", "Most files and sockets that may be open.", stats.max_open_files);
}

}  // namespace

MetricFamilies CollectMetrics(const MetricsSources& sources, const std::optional<ProcessStats>& process,
                              const std::optional<DiskSpace>& disk) {
  MetricFamilies out;
  Kernel& kernel = *sources.kernel;
  const KernelStatus status = kernel.GetStatus();
  const KernelStats stats = kernel.GetStats();
  AddRaft(kernel, status, stats, &out);
  AddMembers(kernel, status, &out);
  out.Histogram("etcd_disk_wal_fsync_duration_seconds", "Writing and syncing a batch of the log.",
                sources.syncs->all);
  AddState(kernel, status, stats, &out);
  AddOperations(stats, &out);
  AddWatches(kernel.watches().stats(), &out);
  AddRpc(*sources.rpc, &out);
  AddHttp(sources.http ? sources.http() : HttpServers(), *sources.health, &out);
  for (const auto& add : sources.more) add(&out);
  if (disk) {
    out.Gauge("cairn_disk_free_bytes", "Free space on the data directory's file system.", disk->free_bytes);
    out.Gauge("cairn_disk_total_bytes", "Size of the data directory's file system.", disk->total_bytes);
  }
  if (process) AddLoop(*process, &out);
  if (process) AddProcess(*process, &out);
  return out;
}

void RegisterMetrics(HttpRouter& router, std::shared_ptr<const MetricsSources> sources) {
  struct OffLoop {
    std::optional<ProcessStats> process;
    std::optional<DiskSpace> disk;
  };
  router.Add("GET", "/metrics", {Rule::kOpen, kTakesFixedToken},
             [sources](const HttpRequest&, HttpReply reply) {
               const auto read = std::make_shared<OffLoop>();
               sources->kernel->loop().Offload(
                   [read, data_dir = sources->data_dir] {
                     read->process = ReadProcessStats();
                     read->disk = ReadDiskSpace(data_dir);
                   },
                   [read, sources, reply = std::move(reply)]() mutable {
                     MetricFamilies metrics = CollectMetrics(*sources, read->process, read->disk);
                     if (sources->for_caller != nullptr) sources->for_caller(reply.caller(), &metrics);
                     HttpResponse response = HttpResponse::Text(200, metrics.Text());
                     response.content_type = kContentType;
                     reply(std::move(response));
                   });
             });
}

}  // namespace cairn::server
