// Joins the members' answers into one overview, with the findings of `cairn doctor`.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_CLUSTER_OVERVIEW_H_
#define CAIRN_SERVER_API_ADMIN_CLUSTER_OVERVIEW_H_

#include "absl/time/time.h"
#include "proto/cairn/v1/overview.pb.h"
#include "server/core/kernel/ask_members.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

struct OverviewAnswers {
  MemberAnswers by_member;  // to QueryKind::kOverview
  // Each member has read its clock between these two times.
  absl::Time asked;
  absl::Time answered;
};

v1::GetOverviewResponse MakeOverview(const Kernel& kernel, const OverviewAnswers& answers,
                                     const v1::GetUpgradeResponse& upgrade);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_CLUSTER_OVERVIEW_H_
