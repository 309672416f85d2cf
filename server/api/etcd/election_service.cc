#include "server/api/etcd/election_service.h"

#include <cstdint>
#include <string>
#include <utility>

#include "common/check.h"
#include "proto/etcd/election.pb.h"
#include "server/api/etcd/contender.h"
#include "server/api/etcd/lock_queue.h"
#include "server/api/etcd/observe_stream.h"

namespace cairn::server {
namespace {

Contender ContenderForElection(const v3electionpb::CampaignRequest& request) {
  Contender contender;
  contender.name = request.name();
  contender.lease = request.lease();
  contender.value = request.value();
  contender.if_key_is_lost = ClientError::kElectionNotLeader;
  contender.answer = [name = request.name()](const std::string& key, int64_t create_revision, int64_t lease) {
    v3electionpb::CampaignResponse response;
    v3electionpb::LeaderKey& leader = *response.mutable_leader();
    leader.set_name(name);
    leader.set_key(key);
    leader.set_rev(create_revision);
    leader.set_lease(lease);
    return response.SerializeAsString();
  };
  return contender;
}

void Proclaim(DoorContext& door, UnaryCall call, v3electionpb::ProclaimRequest& request) {
  if (!request.has_leader()) return call.Fail(ClientError::kElectionLeaderMissing);
  const v3electionpb::LeaderKey& leader = request.leader();
  etcdserverpb::TxnRequest txn = IfCreatedAt(leader.key(), leader.rev());
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(leader.key());
  put.set_value(request.value());
  put.set_ignore_lease(true);  // The key keeps its lease, even if the client has left the lease out.
  const Caller caller = call.caller();
  door.Propose(caller, CommandOf(std::move(txn)),
               [call = std::move(call)](const storage::Result& result) mutable {
                 if (result.error == ClientError::kKeyNotFound)
                   return call.Fail(ClientError::kElectionNotLeader);
                 if (result.error != ClientError::kOk) return call.Answer(storage::Result(result));
                 etcdserverpb::TxnResponse response;
                 CAIRN_CHECK(response.ParseFromString(result.body));
                 if (!response.succeeded()) return call.Fail(ClientError::kElectionNotLeader);
                 call.Answer(result.revision, "");
               });
}

void Resign(DoorContext& door, UnaryCall call, v3electionpb::ResignRequest& request) {
  if (!request.has_leader()) return call.Fail(ClientError::kElectionLeaderMissing);
  etcdserverpb::TxnRequest txn = IfCreatedAt(request.leader().key(), request.leader().rev());
  txn.add_success()->mutable_request_delete_range()->set_key(request.leader().key());
  const Caller caller = call.caller();
  door.Propose(caller, CommandOf(std::move(txn)),
               [call = std::move(call)](const storage::Result& result) mutable {
                 if (result.error != ClientError::kOk) return call.Fail(result.error);
                 call.Answer(result.revision, "");
               });
}

void AnswerLeader(DoorContext& door, UnaryCall call, v3electionpb::LeaderRequest& request) {
  const Caller caller = call.caller();
  door.kernel().Range(caller, FirstInQueue(request.name()),
                      [call = std::move(call)](const storage::Result& result) mutable {
                        if (result.error != ClientError::kOk) return call.Fail(result.error);
                        etcdserverpb::RangeResponse first;
                        CAIRN_CHECK(first.ParseFromString(result.body));
                        if (first.kvs().empty()) return call.Fail(ClientError::kElectionNoLeader);
                        v3electionpb::LeaderResponse response;
                        *response.mutable_kv() = first.kvs(0);
                        call.Answer(result.revision, response.SerializeAsString());
                      });
}

}  // namespace

void RegisterElectionService(rpc::Server& server, const DoorContextPtr& door,
                             const std::shared_ptr<WaitingCalls>& calls) {
  server.AddUnary<v3electionpb::CampaignRequest>(
      "/v3electionpb.Election/Campaign", Rule::kByRequest,
      [calls](rpc::CallPtr call, const v3electionpb::CampaignRequest& request) {
        Contend(*calls, std::move(call), ContenderForElection(request));
      });
  door->AddUnary<v3electionpb::ProclaimRequest>(server, "/v3electionpb.Election/Proclaim", Rule::kByRequest,
                                                Proclaim);
  door->AddUnary<v3electionpb::ResignRequest>(server, "/v3electionpb.Election/Resign",
                                              {Rule::kByRequest, kNeverLimited}, Resign);
  door->AddUnary<v3electionpb::LeaderRequest>(server, "/v3electionpb.Election/Leader",
                                              {Rule::kByRequest, kOnlyReads}, AnswerLeader);
  server.AddStream("/v3electionpb.Election/Observe", {Rule::kByRequest, kGuardsOwnReads},
                   [calls](rpc::CallPtr call) { return OpenObserveStream(calls, std::move(call)); });
}

}  // namespace cairn::server
