// The calls GetUpgrade and FinishUpgrade of cairn.v1.Admin. Every member serves them and asks the leader,
// because the leader's connections and settings decide when the feature level rises.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_
#define CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_

#include <functional>

#include "absl/functional/any_invocable.h"
#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/core/kernel/upgrades.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// Calls `done` with the answer of GetUpgrade.
using AskUpgrade = std::function<void(absl::AnyInvocable<void(const v1::GetUpgradeResponse&)> done)>;

// `kernel`, `queries` and `upgrades` outlive the server's handlers.
AskUpgrade RegisterUpgradeService(rpc::Server& server, Kernel& kernel, MemberQueries& queries,
                                  Upgrades& upgrades);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_UPGRADE_SERVICE_H_
