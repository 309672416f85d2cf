// The calls GetUpgrade and FinishUpgrade of cairn.v1.Admin. Every member serves them and asks the leader,
// because the leader's connections and settings decide when the feature level rises.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_
#define CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_

#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/core/kernel/upgrades.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `kernel`, `queries` and `upgrades` outlive the server's handlers.
void RegisterUpgradeService(rpc::Server& server, Kernel& kernel, MemberQueries& queries, Upgrades& upgrades);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_
