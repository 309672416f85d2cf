// cairn.v1.Access (proto/cairn/v1/access.proto).
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ACCESS_ACCESS_SERVICE_H_
#define CAIRN_SERVER_API_ACCESS_ACCESS_SERVICE_H_

#include "server/api/access/audit_lists.h"
#include "server/api/access/caller_lists.h"
#include "server/core/kernel/kernel.h"
#include "server/services/access/accounts.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// The other arguments must outlive the server.
void RegisterAccessService(rpc::Server& server, Kernel& kernel, Accounts& accounts, CallerLists& callers,
                           AuditLists& audits);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_ACCESS_SERVICE_H_
