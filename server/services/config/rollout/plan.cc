#include "server/services/config/rollout/plan.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/names/names.h"
#include "server/services/config/limits.h"
#include "server/services/config/metrics/terms.h"
#include "server/services/config/rollout_selection.h"

namespace cairn::server {
namespace {

constexpr double kImpliedPercent = 10;
// A step also needs time to name its canaries, and for fresh counts at its end.
constexpr uint32_t kTimeBesideBakeS = 30;

bool SelectsEverybody(const v1::RolloutStep& step) {
  return std::any_of(step.selectors().begin(), step.selectors().end(), [](const v1::RolloutSelector& one) {
    return one.labels().empty() && one.cidrs().empty() && one.zones().empty() &&
           (!one.has_percent() || one.percent() == 100);
  });
}

bool LimitsUnhealthy(const v1::RolloutGuard& guard) {
  return guard.has_max_unhealthy() || guard.has_max_unhealthy_percent();
}

void CompleteSteps(v1::RolloutPlan* plan) {
  const auto add_step = [plan](double percent) { plan->add_steps()->add_selectors()->set_percent(percent); };
  if (plan->steps().empty()) {
    add_step(10);
    add_step(50);
  }
  // Some faults appear only under full load, and a completed rollout has no guard any more.
  if (std::none_of(plan->steps().begin(), plan->steps().end(), SelectsEverybody)) add_step(100);
  plan->mutable_guard()->set_names_canaries(true);
}

void ImplyLimits(v1::RolloutGuard* guard) {
  guard->clear_weighs_evidence();
  guard->clear_names_canaries();
  guard->clear_lost_limit_is_implied();
  guard->clear_unhealthy_limit_is_implied();
  if (!guard->has_max_rejected() && !guard->has_max_rejected_percent()) guard->set_max_rejected(0);
  guard->clear_finds_services();
  guard->service().empty() ? guard->set_finds_services(true) : ImplyLimitOnHealth(guard);
  if (guard->has_max_lost() || guard->has_max_lost_percent()) return;
  guard->set_max_lost_percent(kImpliedPercent);
  guard->set_lost_limit_is_implied(true);
}

absl::Status CheckLimits(const v1::RolloutGuard& guard) {
  for (const double percent : {guard.max_rejected_percent(), guard.min_applied_percent(),
                               guard.max_lost_percent(), guard.max_unhealthy_percent()}) {
    if (!(percent >= 0 && percent <= 100))
      return absl::InvalidArgumentError("the guard's percentages are 0 to 100");
  }
  if (guard.min_applied_percent() > 0 &&
      (guard.within_s() < 1 || guard.within_s() > config_limits::kMaxGuardWindowS))
    return absl::InvalidArgumentError("the guard's min_applied_percent needs within_s: 1 to 86400 seconds");
  if (!guard.service().empty()) return CheckNames(guard.service_namespace(), guard.service());
  if (!LimitsUnhealthy(guard) && guard.service_namespace().empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("a guard on unhealthy instances needs the name of their service");
}

}  // namespace

absl::Status CompletePlan(v1::RolloutPlan* plan) {
  if (plan->bake_s() > config_limits::kMaxBakeS) {
    return absl::InvalidArgumentError(
        absl::StrCat("a step bakes for at most 7 days, and not for ", plan->bake_s(), " seconds"));
  }
  if (plan->has_deadline_s() &&
      (plan->deadline_s() < std::max(plan->bake_s(), plan->guard().within_s()) + kTimeBesideBakeS ||
       plan->deadline_s() > config_limits::kMaxDeadlineS))
    return absl::InvalidArgumentError(
        "a step's deadline must be at least 30 seconds above its bake and its time to apply, and at most 30 "
        "days");
  if ((plan->repair() || plan->requires_restart()) && plan->bake_s() == 0)
    return absl::InvalidArgumentError("a repair, and a demand for a restart, need a bake");
  ImplyLimits(plan->mutable_guard());
  if (plan->bake_s() > 0) CompleteSteps(plan);
  absl::Status status = CheckLimits(plan->guard());
  status.Update(CompleteMetrics(plan));
  status.Update(RolloutSelection::Of(*plan).status());
  return status;
}

void ImplyLimitOnHealth(v1::RolloutGuard* guard) {
  if (LimitsUnhealthy(*guard)) return;
  guard->set_max_unhealthy_percent(kImpliedPercent);
  guard->set_unhealthy_limit_is_implied(true);
}

absl::Duration DeadlineOf(const ConfigNamespace& rollout) {
  if (rollout.deadline_s > 0 || !rollout.guard.names_canaries()) return absl::Seconds(rollout.deadline_s);
  return absl::Seconds(std::max(3 * rollout.bake_s, rollout.guard.within_s())) + absl::Minutes(10);
}

}  // namespace cairn::server
