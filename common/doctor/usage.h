// Adds up and judges the members' reports of their callers.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_DOCTOR_USAGE_H_
#define CAIRN_COMMON_DOCTOR_USAGE_H_

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"

namespace cairn::doctor {

// Joins the rows of equal callers, adds the totals, and keeps the first `limit` callers in `order`.
v1::ListUsageResponse SumUsage(std::span<const v1::ListUsageResponse> parts,
                               v1::ListUsageRequest::Order order, size_t limit);

// Adds the figures of `part` to `*sum`.
void AddUsage(const v1::CallerUsage& part, v1::CallerUsage* sum);

// Returns a finding if one caller causes most of the load of a busy cluster.
std::optional<v1::Finding> JudgeUsage(std::span<const v1::ListUsageResponse> members);
// Returns a finding for each user in the members' DiagnoseResponse.over_limits.
std::vector<v1::Finding> JudgeLimits(std::span<const v1::ListUsageResponse> members);

}  // namespace cairn::doctor

#endif  // CAIRN_COMMON_DOCTOR_USAGE_H_
