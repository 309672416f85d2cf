// What `cairn doctor` says about a move from plain connections to TLS.
// docs/operation/securing-a-running-cluster.md numbers the steps.
//
// Thread safety: a pure function over values.
#ifndef CAIRN_SERVER_API_ADMIN_MOVE_TO_TLS_H_
#define CAIRN_SERVER_API_ADMIN_MOVE_TO_TLS_H_

#include <optional>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/api/admin/security_findings.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

// Returns nothing for a member that has not begun the move.
std::optional<v1::Finding> JudgeMoveToTls(raft::NodeId self, const SecurityState& state,
                                          const std::vector<MemberInfo>& members);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_MOVE_TO_TLS_H_
