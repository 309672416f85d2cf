// Checks the plan of a new rollout, and adds what it implies.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_

#include "absl/status/status.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

// Adds the steps and limits that the plan implies. Returns INVALID_ARGUMENT for a wrong plan.
absl::Status CompletePlan(v1::RolloutPlan* plan);

// Adds the implied limit on the instances of the guard's service, unless the guard has a limit.
void ImplyLimitOnHealth(v1::RolloutGuard* guard);

// Returns the time after which a step aborts, or zero if it has no deadline.
absl::Duration DeadlineOf(const ConfigNamespace& rollout);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_
