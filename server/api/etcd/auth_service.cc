#include "server/api/etcd/auth_service.h"

#include "proto/etcd/auth.pb.h"

namespace cairn::server {
namespace {

void Authenticate(DoorContext& /*door*/, UnaryCall call, etcdserverpb::AuthenticateRequest& /*request*/) {
  call.Fail(ClientError::kAuthNotEnabled);
}

void AuthStatus(DoorContext& door, UnaryCall call, etcdserverpb::AuthStatusRequest& /*request*/) {
  etcdserverpb::AuthStatusResponse response;
  response.set_authrevision(1);  // etcd's revision before the first user or role
  call.Answer(door.kernel().store_status().revision(), response.SerializeAsString());
}

}  // namespace

void RegisterAuthService(rpc::Server& server, const DoorContextPtr& door) {
  door->AddUnary<etcdserverpb::AuthenticateRequest>(server, "/etcdserverpb.Auth/Authenticate", Authenticate,
                                                    OnLearner::kServed);
  door->AddUnary<etcdserverpb::AuthStatusRequest>(server, "/etcdserverpb.Auth/AuthStatus", AuthStatus,
                                                  OnLearner::kServed);
}

}  // namespace cairn::server
