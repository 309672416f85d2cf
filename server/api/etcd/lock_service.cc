#include "server/api/etcd/lock_service.h"

#include <cstdint>
#include <string>
#include <utility>

#include "proto/etcd/lock.pb.h"
#include "server/api/etcd/contender.h"
#include "server/api/etcd/lock_queue.h"

namespace cairn::server {
namespace {

Contender ContenderForLock(const v3lockpb::LockRequest& request) {
  Contender contender;
  contender.name = request.name();
  contender.lease = request.lease();
  contender.if_key_is_lost = ClientError::kLockKeyLost;
  contender.answer = [](const std::string& key, int64_t /*create_revision*/, int64_t /*lease*/) {
    v3lockpb::LockResponse response;
    response.set_key(key);
    return response.SerializeAsString();
  };
  return contender;
}

void Unlock(DoorContext& door, UnaryCall call, v3lockpb::UnlockRequest& request) {
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_delete_range()->set_key(request.key());
  const Caller caller = call.caller();
  door.Propose(caller, CommandOf(std::move(txn)),
               [call = std::move(call)](const storage::Result& result) mutable {
                 if (result.error != ClientError::kOk) return call.Fail(result.error);
                 call.Answer(result.revision, "");
               });
}

}  // namespace

void RegisterLockService(rpc::Server& server, const DoorContextPtr& door,
                         const std::shared_ptr<WaitingCalls>& calls) {
  server.AddUnary<v3lockpb::LockRequest>("/v3lockpb.Lock/Lock", Rule::kByRequest,
                                         [calls](rpc::CallPtr call, const v3lockpb::LockRequest& request) {
                                           Contend(*calls, std::move(call), ContenderForLock(request));
                                         });
  door->AddUnary<v3lockpb::UnlockRequest>(server, "/v3lockpb.Lock/Unlock", {Rule::kByRequest, kNeverLimited},
                                          Unlock);
}

}  // namespace cairn::server
