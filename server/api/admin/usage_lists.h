// Answers Admin.ListUsage with the busiest callers of all members.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_USAGE_LISTS_H_
#define CAIRN_SERVER_API_ADMIN_USAGE_LISTS_H_

#include <cstddef>

#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/core/kernel/usage_table.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// Returns the first `limit` callers of this member alone.
v1::ListUsageResponse OwnUsage(const UsageTable& table, v1::ListUsageRequest::Order order, size_t limit);

class UsageLists {
 public:
  // The object must outlive the server's handlers.
  UsageLists(rpc::Server& server, Kernel& kernel, MemberQueries& queries, const UsageTable& table);
  ~UsageLists() { queries_.SetHandler(QueryKind::kUsage, nullptr); }
  UsageLists(const UsageLists&) = delete;
  UsageLists& operator=(const UsageLists&) = delete;

 private:
  void List(const rpc::CallPtr& call, const v1::ListUsageRequest& request);

  Kernel& kernel_;
  MemberQueries& queries_;
  const UsageTable& table_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_USAGE_LISTS_H_
