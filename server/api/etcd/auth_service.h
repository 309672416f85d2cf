// etcdserverpb.Auth, as an etcd with authentication off answers it: Authenticate and AuthStatus.
#ifndef CAIRN_SERVER_API_ETCD_AUTH_SERVICE_H_
#define CAIRN_SERVER_API_ETCD_AUTH_SERVICE_H_

#include "server/api/etcd/door_context.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

void RegisterAuthService(rpc::Server& server, const DoorContextPtr& door);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_AUTH_SERVICE_H_
