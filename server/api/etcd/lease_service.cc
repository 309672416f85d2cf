#include "server/api/etcd/lease_service.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "server/api/etcd/keep_alive_stream.h"

namespace cairn::server {
namespace {

using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseLeasesRequest;
using etcdserverpb::LeaseLeasesResponse;
using etcdserverpb::LeaseRevokeRequest;
using etcdserverpb::LeaseTimeToLiveRequest;
using etcdserverpb::LeaseTimeToLiveResponse;

constexpr int64_t kMaxTtlSeconds = 9'000'000'000;

int64_t MinTtlSeconds(absl::Duration election_timeout) {
  return absl::ToInt64Seconds(absl::Ceil(election_timeout * 1.5, absl::Seconds(1)));
}

void Grant(DoorContext& door, UnaryCall call, LeaseGrantRequest& request) {
  if (request.ttl() > kMaxTtlSeconds) return call.Fail(ClientError::kLeaseTtlTooLarge);
  if (request.id() != 0 && LeaseOfClient(request.id()) == storage::LeaseId())
    return call.Fail(ClientError::kLeaseIdReserved);
  internal::Command command;
  internal::LeaseGrant& grant = *command.mutable_lease_grant();
  grant.set_id(request.id() != 0 ? request.id() : PickLeaseId(*door.options().random));
  grant.set_ttl_s(std::max(request.ttl(), MinTtlSeconds(door.options().election_timeout)));
  door.kernel().Propose(call.caller(), std::move(command), AnswerTo(std::move(call)));
}

void Revoke(DoorContext& door, UnaryCall call, LeaseRevokeRequest& request) {
  internal::Command command;
  command.mutable_lease_revoke()->set_id(request.id());
  door.kernel().Propose(call.caller(), std::move(command), AnswerTo(std::move(call)));
}

void AnswerTimeToLive(UnaryCall& call, storage::LeaseId id, const LeaseTime& time, bool with_keys) {
  if (time.error != ClientError::kOk) return call.Fail(time.error);
  Kernel& kernel = call.door().kernel();
  LeaseTimeToLiveResponse response;
  response.set_id(id.value());
  response.set_ttl(time.ttl_s);
  if (time.ttl_s >= 0) {
    response.set_grantedttl(time.granted_ttl_s);
    std::vector<std::string> keys;
    const ClientError error = with_keys ? kernel.KeysOfLease(call.caller(), id, &keys) : ClientError::kOk;
    if (error != ClientError::kOk) return call.Fail(error);
    for (std::string& key : keys) response.add_keys(std::move(key));
  }
  call.Answer(kernel.store_status().revision(), response.SerializeAsString());
}

void AskTimeToLive(UnaryCall call, storage::LeaseId id, bool with_keys) {
  Kernel& kernel = call.door().kernel();
  kernel.LeaseTimeToLive(call.caller(), LeaseOfClient(id.value()),
                         [call = std::move(call), id, with_keys](LeaseTime time) mutable {
                           AnswerTimeToLive(call, id, time, with_keys);
                         });
}

// The time comes from the leader, the keys from this member's own state: so it must have applied, first,
// whatever was acknowledged before the call.
void TimeToLive(DoorContext& door, UnaryCall call, LeaseTimeToLiveRequest& request) {
  const storage::LeaseId id(request.id());
  if (!request.keys()) return AskTimeToLive(std::move(call), id, false);
  door.kernel().LinearizableBarrier(call.caller(), [call = std::move(call), id](ClientError error) mutable {
    if (error != ClientError::kOk) return call.Fail(error);
    AskTimeToLive(std::move(call), id, true);
  });
}

void Leases(DoorContext& door, UnaryCall call, LeaseLeasesRequest&) {
  door.kernel().LinearizableBarrier(call.caller(), [call = std::move(call)](ClientError error) mutable {
    if (error != ClientError::kOk) return call.Fail(error);
    Kernel& kernel = call.door().kernel();
    std::vector<storage::LeaseInfo> leases;
    error = kernel.ListLeases(call.caller(), &leases);
    if (error != ClientError::kOk) return call.Fail(error);
    LeaseLeasesResponse response;
    for (const storage::LeaseInfo& lease : leases) response.add_leases()->set_id(lease.id.value());
    call.Answer(kernel.store_status().revision(), response.SerializeAsString());
  });
}

}  // namespace

int64_t PickLeaseId(Random& random) {
  constexpr uint64_t kPositive = std::numeric_limits<int64_t>::max();
  uint64_t id = 0;
  while (id == 0) id = random.Next() & kPositive;
  return static_cast<int64_t>(id);
}

void RegisterLeaseService(rpc::Server& server, const DoorContextPtr& door) {
  door->AddUnary<LeaseGrantRequest>(server, "/etcdserverpb.Lease/LeaseGrant", Rule::kLogin, Grant);
  door->AddUnary<LeaseRevokeRequest>(server, "/etcdserverpb.Lease/LeaseRevoke", {Rule::kLogin, kNeverLimited},
                                     Revoke);
  door->AddUnary<LeaseTimeToLiveRequest>(server, "/etcdserverpb.Lease/LeaseTimeToLive", Rule::kLogin,
                                         TimeToLive);
  door->AddUnary<LeaseLeasesRequest>(server, "/etcdserverpb.Lease/LeaseLeases", Rule::kLogin, Leases);
  const auto needs = std::make_shared<LeaderNeeds>(door->kernel(), door->options().election_timeout);
  server.AddStream(
      "/etcdserverpb.Lease/LeaseKeepAlive", {Rule::kLogin, kGuardsOwnReads | kNeverLimited},
      [door, needs](rpc::CallPtr call) { return OpenKeepAliveStream(door, needs, std::move(call)); });
}

}  // namespace cairn::server
