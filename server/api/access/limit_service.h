// The calls of cairn.v1.Access for users' limits and for quotas, and their metrics.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ACCESS_LIMIT_SERVICE_H_
#define CAIRN_SERVER_API_ACCESS_LIMIT_SERVICE_H_

#include <functional>

#include "server/core/kernel/kernel.h"
#include "server/core/kernel/user_limiter.h"
#include "server/services/access/accounts.h"
#include "server/telemetry/families.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `kernel` and `accounts` outlive the server's handlers.
void RegisterLimitCalls(rpc::Server& server, Kernel& kernel, Accounts& accounts,
                        const std::function<const storage::AuthTable&()>& users);

// Metrics need no login, so they name no user and no prefix.
void AddLimitMetrics(const Kernel& kernel, const LimitStats& limits, MetricFamilies* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_LIMIT_SERVICE_H_
