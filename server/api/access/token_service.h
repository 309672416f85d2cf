// The calls of cairn.v1.Access for fixed tokens.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ACCESS_TOKEN_SERVICE_H_
#define CAIRN_SERVER_API_ACCESS_TOKEN_SERVICE_H_

#include "server/services/access/accounts.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `accounts` must outlive the server.
void RegisterTokenCalls(rpc::Server& server, Accounts& accounts);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_TOKEN_SERVICE_H_
