#include "server/services/config/rollout/stored_guard.h"

#include <algorithm>

#include "google/protobuf/util/message_differencer.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "server/services/config/rollout/plan.h"

namespace cairn::server {
namespace {

constexpr uint32_t kDefaultBakeS = 600;

// Removes the metrics whose names are, or are not, among those of `other`.
void RemoveMetrics(bool are_shared, const v1::RolloutGuard& other, v1::RolloutGuard& guard) {
  const auto goes = [&](const v1::RolloutMetric& one) {
    return (std::ranges::count(other.metrics(), one.name(), &v1::RolloutMetric::name) > 0) == are_shared;
  };
  auto& metrics = *guard.mutable_metrics();
  metrics.erase(std::remove_if(metrics.begin(), metrics.end(), goes), metrics.end());
}

}  // namespace

absl::Status CheckGuardOfEdit(const v1::ConfigEdit& edit) {
  if (!edit.has_guard()) return absl::OkStatus();
  if (edit.guard().ByteSizeLong() > config_limits::kGuardBytes)
    return absl::InvalidArgumentError("a guard has at most 64 KiB: use fewer steps or selectors");
  if (edit.guard().plan().repair())
    return absl::InvalidArgumentError("a guard cannot be a repair: mark the single rollout as one");
  v1::RolloutPlan plan = PlanOfGuard(edit.guard());
  absl::Status status = CheckConfigText("folder", edit.guard().folder(), config_limits::kNamePartBytes);
  status.Update(CompletePlan(&plan));
  return status;
}

std::string StoredGuard(v1::ConfigGuard guard) {
  guard.DiscardUnknownFields();
  return guard.has_plan() ? guard.SerializeAsString() : "";
}

v1::ConfigGuard ParseGuard(const std::string& stored) {
  v1::ConfigGuard guard;
  guard.ParseFromString(stored);
  return guard;
}

v1::RolloutPlan PlanOfGuard(const v1::ConfigGuard& guard, const v1::RolloutPlan& asked, uint32_t min_bake_s) {
  v1::RolloutPlan plan = guard.plan();
  const uint32_t stored_bake_s = plan.steps().empty() && plan.bake_s() == 0 ? kDefaultBakeS : plan.bake_s();
  plan.set_bake_s(std::max(stored_bake_s, min_bake_s));
  if (!asked.steps().empty()) plan.clear_steps();
  // Whoever names steps and no bake wants to promote by hand. A clock would carry a trial to all clients.
  if (!asked.steps().empty() && asked.bake_s() == 0) {
    plan.clear_bake_s();
    plan.clear_requires_restart();
    plan.clear_deadline_s();
  }
  // A number and a percentage form one limit, so either replaces both.
  const v1::RolloutGuard& own = asked.guard();
  v1::RolloutGuard& limits = *plan.mutable_guard();
  if (own.has_max_rejected()) limits.clear_max_rejected_percent();
  if (own.has_max_rejected_percent()) limits.clear_max_rejected();
  if (own.has_max_lost()) limits.clear_max_lost_percent();
  if (own.has_max_lost_percent()) limits.clear_max_lost();
  if (own.has_max_unhealthy()) limits.clear_max_unhealthy_percent();
  if (own.has_max_unhealthy_percent()) limits.clear_max_unhealthy();
  if (!own.service().empty()) limits.clear_service_namespace();
  RemoveMetrics(/*are_shared=*/true, own, limits);
  plan.MergeFrom(asked);
  // The stored deadline was chosen for the stored bake.
  if (plan.bake_s() > stored_bake_s && !asked.has_deadline_s()) plan.clear_deadline_s();
  return plan;
}

// Other steps or limits may be better or worse, so every such change counts. So does a clock in place of a
// person.
bool Weakens(v1::RolloutPlan after, v1::RolloutPlan before) {
  if (before.requires_restart() && !after.requires_restart()) return true;
  if (before.bake_s() > 0) after.set_bake_s(std::min(after.bake_s(), before.bake_s()));
  RemoveMetrics(/*are_shared=*/false, before.guard(), *after.mutable_guard());
  for (v1::RolloutPlan* plan : {&after, &before}) {
    plan->clear_requires_restart();
    plan->clear_deadline_s();
    CompletePlan(plan).IgnoreError();  // Spelling out a default changes nothing.
  }
  google::protobuf::util::MessageDifferencer differencer;
  differencer.TreatAsSet(v1::RolloutGuard::GetDescriptor()->FindFieldByName("metrics"));
  return !differencer.Compare(after, before);
}

}  // namespace cairn::server
