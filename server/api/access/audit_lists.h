// Collects the members' most recent audit events.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ACCESS_AUDIT_LISTS_H_
#define CAIRN_SERVER_API_ACCESS_AUDIT_LISTS_H_

#include <string>

#include "absl/functional/any_invocable.h"
#include "proto/cairn/v1/access.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/services/audit/audit_log.h"

namespace cairn::server {

class AuditLists {
 public:
  AuditLists(Kernel& kernel, MemberQueries& queries, const AuditLog& log);
  ~AuditLists();
  AuditLists(const AuditLists&) = delete;
  AuditLists& operator=(const AuditLists&) = delete;

  void Collect(const v1::ListAuditEventsRequest& request,
               absl::AnyInvocable<void(const v1::ListAuditEventsResponse&)> done);

 private:
  std::string OwnList(const v1::ListAuditEventsRequest& request) const;

  Kernel& kernel_;
  MemberQueries& queries_;
  const AuditLog& log_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_AUDIT_LISTS_H_
