// etcdserverpb.Auth: logins, users and roles.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ACCESS_AUTH_SERVICE_H_
#define CAIRN_SERVER_API_ACCESS_AUTH_SERVICE_H_

#include "server/api/etcd/door_context.h"
#include "server/services/access/accounts.h"
#include "server/services/access/jwt_logins.h"
#include "server/services/access/logins.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `accounts`, `logins` and `jwts` must outlive the server.
void RegisterAuthService(rpc::Server& server, const DoorContextPtr& door, Accounts& accounts, Logins& logins,
                         JwtLogins& jwts);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_AUTH_SERVICE_H_
