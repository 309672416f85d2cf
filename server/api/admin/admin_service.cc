#include "server/api/admin/admin_service.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/version.h"
#include "proto/cairn/v1/admin.pb.h"
#include "proto/internal/command.pb.h"
#include "server/api/admin/diagnosis.h"
#include "server/api/admin/move_to_tls.h"
#include "server/api/admin/release_findings.h"
#include "server/api/admin/secret_findings.h"
#include "server/api/admin/usage_lists.h"
#include "server/api/metrics/process_stats.h"
#include "server/core/kernel/member_requests.h"
#include "server/wire/transport/identity.h"

namespace cairn::server {
namespace {

using internal::MemberChange;

void FailAdminCall(rpc::Call& call, ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  call.Finish(info.code, info.text);
}

// For --initial-cluster of `added`, whose name its operator will choose. Members without a name stand there
// under their ids: only the addresses count. Whom it replaces at the same address is not there any more, and
// cairnd takes each address once.
std::string InitialCluster(const Kernel& kernel, const MemberInfo& added) {
  std::string text;
  const auto add = [&](const std::string& name, const std::vector<std::string>& urls) {
    for (const std::string& url : urls) absl::StrAppend(&text, text.empty() ? "" : ",", name, "=", url);
  };
  for (const MemberInfo& member : kernel.Members()) {
    const bool same_address =
        std::find_first_of(member.peer_urls.begin(), member.peer_urls.end(), added.peer_urls.begin(),
                           added.peer_urls.end()) != member.peer_urls.end();
    if (same_address) continue;  // `added` itself, too
    add(member.name.empty() ? FormatId(member.id.value()) : member.name, member.peer_urls);
  }
  add("NAME", added.peer_urls);
  return text;
}

class AdminService : public std::enable_shared_from_this<AdminService> {
 public:
  explicit AdminService(const AdminOptions& options) : options_(options) {}

  void Register(rpc::Server& server) {
    Add<v1::ListMembersRequest>(server, "ListMembers", {Rule::kLogin, kNeverLimited | kDescribesMember},
                                &AdminService::ListMembers);
    Add<v1::AddMemberRequest>(server, "AddMember", Rule::kClusterOperate, &AdminService::AddMember);
    Add<v1::ReplaceMemberRequest>(server, "ReplaceMember", Rule::kClusterOperate,
                                  &AdminService::ReplaceMember);
    Add<v1::GetIntegrityRequest>(server, "GetIntegrity", {Rule::kClusterRead, kDescribesMember},
                                 &AdminService::GetIntegrity);
    Add<v1::DiagnoseRequest>(server, "Diagnose", {Rule::kClusterRead, kDescribesMember},
                             &AdminService::Diagnose);
  }

 private:
  template <typename Request>
  void Add(rpc::Server& server, const std::string& method, RouteRule rule,
           void (AdminService::*handle)(rpc::CallPtr, const Request&)) {
    server.AddUnary<Request>("/cairn.v1.Admin/" + method, rule,
                             [self = shared_from_this(), handle](rpc::CallPtr call, Request& request) {
                               ((*self).*handle)(std::move(call), request);
                             });
  }

  Kernel& kernel() const { return *options_.kernel; }

  void ListMembers(rpc::CallPtr call, const v1::ListMembersRequest&) {
    const KernelStatus status = kernel().GetStatus();
    v1::ListMembersResponse response;
    response.set_cluster_id(kernel().cluster_id());
    response.set_member_id(kernel().self().value());
    for (const MemberInfo& member : kernel().Members()) {
      v1::ClusterMember& out = *response.add_members();
      out = MemberMessage(member);
      out.set_leader(member.id == status.leader);
      for (const raft::PeerStatus& peer : status.peers) {
        if (peer.id != member.id) continue;
        out.set_match_index(peer.match.value());
        out.set_active(peer.active);
      }
      if (member.id == status.leader && member.id == kernel().self()) {
        out.set_match_index(status.last_index.value());
        out.set_active(true);
      }
    }
    call->Respond(response);
  }

  // A new member, by `change` with its kind and what is particular to it.
  template <typename Response, typename Request>
  void Join(rpc::CallPtr call, const Request& request, MemberChange change) {
    const std::optional<std::vector<std::string>> urls = CheckedPeerUrls(request.peer_urls());
    if (!urls) return FailAdminCall(*call, ClientError::kMemberBadUrls);
    constexpr size_t kMostNameBytes = 256;
    if (request.planned_name().size() > kMostNameBytes)
      return call->Finish(GrpcCode::kInvalidArgument, "cairn: a member's name has up to 256 bytes");
    change.set_planned_name(request.planned_name());
    MemberInfo added;
    added.id = PickMemberId(kernel(), *options_.random);
    added.peer_urls = *urls;
    change.set_member_id(added.id.value());
    for (const std::string& url : *urls) change.add_peer_urls(url);
    const Caller caller = call->caller();
    kernel().ChangeMembers(
        caller, std::move(change),
        [self = shared_from_this(), call = std::move(call), added = std::move(added)](ClientError error) {
          if (error != ClientError::kOk) return FailAdminCall(*call, error);
          Response response;
          *response.mutable_member() = MemberMessage(FindMember(self->kernel(), added.id).value_or(added));
          response.set_initial_cluster(InitialCluster(self->kernel(), added));
          call->Respond(response);
        });
  }

  void AddMember(rpc::CallPtr call, const v1::AddMemberRequest& request) {
    if (request.auto_promote() && !request.learner()) {
      return call->Finish(GrpcCode::kInvalidArgument,
                          "cairn: auto_promote is for learners: set learner too, or leave both away");
    }
    if (request.observer() && (!request.learner() || request.auto_promote())) {
      return call->Finish(
          GrpcCode::kInvalidArgument,
          "cairn: an observer is a learner that never votes: set learner, and not auto_promote");
    }
    MemberChange change;
    change.set_kind(MemberChange::ADD);
    change.set_learner(request.learner());
    change.set_observer(request.observer());
    change.set_auto_promote(request.auto_promote());
    Join<v1::AddMemberResponse>(std::move(call), request, std::move(change));
  }

  void ReplaceMember(rpc::CallPtr call, const v1::ReplaceMemberRequest& request) {
    MemberChange change;
    change.set_kind(MemberChange::REPLACE);
    change.set_replaces(request.old_id());
    Join<v1::ReplaceMemberResponse>(std::move(call), request, std::move(change));
  }

  void GetIntegrity(rpc::CallPtr call, const v1::GetIntegrityRequest&) {
    call->Respond(IntegrityOf(kernel()));
  }

  void Diagnose(rpc::CallPtr call, const v1::DiagnoseRequest&) {
    const auto disk = std::make_shared<std::optional<DiskSpace>>();
    kernel().loop().Offload([disk, path = options_.data_dir] { *disk = ReadDiskSpace(path); },
                            [self = shared_from_this(), disk, call = std::move(call)] {
                              self->RespondWithFindings(call, *disk);
                            });
  }

  void RespondWithFindings(const rpc::CallPtr& call, const std::optional<DiskSpace>& disk) {
    const auto of_protocols = std::make_shared<v1::DiagnoseResponse>();
    // The member measures last, because the answer states its clock.
    const auto respond = [self = shared_from_this(), call, disk, of_protocols] {
      v1::DiagnoseResponse response = DiagnoseMember(self->options_, disk);
      response.mutable_findings()->MergeFrom(of_protocols->findings());
      std::stable_sort(
          response.mutable_findings()->begin(), response.mutable_findings()->end(),
          [](const v1::Finding& a, const v1::Finding& b) { return a.severity() > b.severity(); });
      if (self->options_.production_steps != nullptr && !self->kernel().IsNew()) {
        for (v1::Finding& step : self->options_.production_steps())
          *response.add_production() = std::move(step);
      }
      call->Respond(response);
    };
    if (options_.add_findings == nullptr || kernel().IsNew()) return respond();
    options_.add_findings(call->caller(), of_protocols.get(), respond);
  }

  const AdminOptions options_;
};

}  // namespace

v1::ClusterMember MemberMessage(const MemberInfo& member) {
  v1::ClusterMember out;
  out.set_id(member.id.value());
  out.set_name(member.name);
  for (const std::string& url : member.peer_urls) out.add_peer_urls(url);
  for (const std::string& url : member.client_urls) out.add_client_urls(url);
  out.set_learner(member.role != MemberRole::kVoter);
  out.set_observer(member.role == MemberRole::kObserver);
  out.set_auto_promote(member.auto_promote);
  out.set_planned_name(member.planned_name);
  out.set_votes(member.votes);
  out.set_started(member.started);
  out.set_replaces(member.replaces.value());
  out.set_problem(member.problem);
  return out;
}

v1::GetIntegrityResponse IntegrityOf(const Kernel& kernel) {
  const IntegrityStatus status = kernel.GetIntegrity();
  v1::GetIntegrityResponse response;
  response.set_applied_index(status.applied_index.value());
  response.set_state_hash(status.state_hash);
  response.set_agreed_index(status.agreed_index.value());
  response.set_quarantined(!status.quarantine.empty());
  response.set_quarantine(status.quarantine);
  response.set_differences(status.differences);
  response.set_writes_stopped(status.writes_stopped);
  for (const raft::NodeId member : status.diverged) response.add_diverged(member.value());
  response.set_snapshot_from(status.snapshot_from.value());
  response.set_snapshot_received_bytes(status.snapshot_received_bytes);
  response.set_snapshot_total_bytes(status.snapshot_total_bytes);
  const ScanReport& scan = status.scan;
  response.set_scans_completed(scan.passes);
  if (scan.passes != 0) response.set_last_scan_unix_s(absl::ToUnixSeconds(scan.ended_at));
  response.set_scanned_events(scan.events);
  response.set_scanned_bytes(scan.bytes);
  response.set_scan_running(scan.running);
  response.set_scan_hash(scan.hash);
  response.set_scan_revision(scan.revision.value());
  if (!scan.damage.ok()) response.add_findings(std::string(scan.damage.message()));
  return response;
}

v1::DiagnoseResponse DiagnoseMember(const AdminOptions& options, const std::optional<DiskSpace>& disk) {
  const Kernel& kernel = *options.kernel;
  Measurements measured;
  measured.self = kernel.self();
  measured.members = kernel.Members();
  measured.status = kernel.GetStatus();
  measured.alarms = kernel.store_status().Alarms();
  // A new member may not know yet that it needs a login, so it names no quota, key, backup or caller.
  measured.is_new = kernel.IsNew();
  measured.has_old_level = kernel.HasOldLevel();
  if (!measured.is_new) measured.quotas = kernel.store_status().Quotas();
  measured.integrity = kernel.GetIntegrity();
  measured.time_without_leader = kernel.TimeWithoutLeader();
  measured.age = kernel.StateAge();
  measured.election_timeout = options.election_timeout;
  measured.syncs = options.syncs->recent.size();
  measured.sync_median = options.syncs->recent.Median();
  measured.sync_longest = options.syncs->recent.Longest();
  measured.disk = disk;
  measured.compaction = options.compaction;
  const KernelStats stats = kernel.GetStats();
  measured.engine_refuses = stats.engine_refuses;
  measured.awaited_instances = stats.awaited_instances;
  if (options.registry != nullptr) measured.degraded_services = options.registry->degraded_services();
  if (options.backups && !measured.is_new) measured.backups = options.backups();
  if (options.security && !measured.is_new) {
    const SecurityState state = options.security();
    measured.security = JudgeSecurity(measured.self.value(), state);
    if (const auto move = JudgeMoveToTls(measured.self, state, measured.members))
      measured.security.push_back(*move);
  }
  const ConfigHealth config =
      options.config == nullptr || measured.is_new ? ConfigHealth() : options.config->health();
  for (const v1::Finding& finding : JudgeSecretKeys(measured.self.value(), config))
    measured.security.push_back(finding);
  for (const v1::Finding& finding : JudgeReleaseGuards(measured.self.value(), config))
    measured.security.push_back(finding);

  v1::DiagnoseResponse response;
  response.mutable_secret_keys()->Add(config.secret_keys.begin(), config.secret_keys.end());
  response.set_rejecting_clients(config.rejecting_clients);
  if (config.orphaned_clients > 0) response.set_orphaned_clients(config.orphaned_clients);
  response.set_rollout_lost_clients(config.rollouts.lost_clients);
  response.set_rollout_unhealthy_instances(config.rollouts.unhealthy_instances);
  response.set_waiting_rollouts(config.rollouts.without_clients);
  if (options.usage != nullptr && !measured.is_new) {
    *response.mutable_usage() = OwnUsage(*options.usage, v1::ListUsageRequest::LOAD, /*limit=*/10);
    v1::ListUsageResponse& over = *response.mutable_over_limits();
    over = OwnUsage(*options.usage, v1::ListUsageRequest::OVER_LIMIT, /*limit=*/10);
    while (!over.callers().empty() && over.callers().rbegin()->over_limit_per_s() == 0)
      over.mutable_callers()->RemoveLast();
  }
  response.set_member_id(measured.self.value());
  response.set_name(options.name);
  response.set_version(kVersion);
  response.set_leader_settings(options.leader_settings);
  response.set_wall_clock_unix_ms(absl::ToUnixMillis(absl::Now()));
  response.set_sync_median_us(absl::ToInt64Microseconds(measured.sync_median));
  response.set_sync_worst_us(absl::ToInt64Microseconds(measured.sync_longest));
  if (disk) response.set_disk_free_bytes(disk->free_bytes);
  response.set_disk_used_bytes(measured.status.disk_bytes);
  const std::vector<raft::NodeId>& connected = measured.status.connected;
  for (const MemberInfo& member : measured.members) {
    if (member.id == measured.self) continue;
    const bool up = std::find(connected.begin(), connected.end(), member.id) != connected.end();
    up ? response.add_connected(member.id.value()) : response.add_not_connected(member.id.value());
  }
  for (v1::Finding& finding : Diagnose(measured)) *response.add_findings() = std::move(finding);
  return response;
}

void RegisterAdminService(rpc::Server& server, const AdminOptions& options) {
  std::make_shared<AdminService>(options)->Register(server);
}

}  // namespace cairn::server
