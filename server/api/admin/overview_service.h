// cairn.v1.Overview. The answering member asks the others over the peer connections, and each answers from
// memory.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_
#define CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_

#include <functional>

#include "server/api/admin/admin_service.h"
#include "server/api/admin/sample_history.h"
#include "server/api/admin/upgrade_service.h"
#include "server/core/kernel/member_queries.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `queries` must outlive the server's handlers.
void RegisterOverviewService(rpc::Server& server, const AdminOptions& options, MemberQueries& queries,
                             AskUpgrade ask_upgrade, std::function<RequestTotals()> requests);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_
