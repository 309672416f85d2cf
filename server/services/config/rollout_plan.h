// Checks the plan of a new rollout, and adds what it implies.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_

#include "absl/status/status.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server {

// Adds the steps and limits that `bake_s` and `service` imply. Returns INVALID_ARGUMENT for a wrong plan.
absl::Status CompletePlan(v1::RolloutPlan* plan);

// Gives a completed plan the rules of feature level 12.
void DropEvidence(v1::RolloutPlan* plan);
// True if the plan has a field that members below feature level 12 would ignore.
bool NeedsBakingLevel(const v1::RolloutPlan& plan);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLAN_H_
