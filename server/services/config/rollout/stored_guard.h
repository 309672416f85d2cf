// The guard that a namespace stores: how a rollout gets its plan from it, and what weakens it.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_STORED_GUARD_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_STORED_GUARD_H_

#include "absl/status/status.h"
#include "proto/internal/config.pb.h"

namespace cairn::server {

// INVALID_ARGUMENT: no rollout could follow the edit's guard.
absl::Status CheckGuardOfEdit(const v1::ConfigEdit& edit);
// Converts to and from the bytes of ConfigHead.guard.
std::string StoredGuard(v1::ConfigGuard guard);
v1::ConfigGuard ParseGuard(const std::string& stored);

// The guard gives what `asked` leaves out. `min_bake_s` is the demand of a protection.
v1::RolloutPlan PlanOfGuard(const v1::ConfigGuard& guard, const v1::RolloutPlan& asked = {},
                            uint32_t min_bake_s = 0);
// Both plans come from PlanOfGuard().
bool Weakens(v1::RolloutPlan after, v1::RolloutPlan before);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_STORED_GUARD_H_
