// cairn.v1.Overview. The answering member asks the others over the peer connections, and each answers from
// memory.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_
#define CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_

#include <cstdint>
#include <functional>

#include "server/api/admin/admin_service.h"
#include "server/api/admin/upgrade_service.h"
#include "server/core/kernel/member_queries.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `queries` must outlive the server's handlers. `requests` counts this member's calls over gRPC and HTTP
// since the start.
void RegisterOverviewService(rpc::Server& server, const AdminOptions& options, MemberQueries& queries,
                             AskUpgrade ask_upgrade, std::function<uint64_t()> requests);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_OVERVIEW_SERVICE_H_
