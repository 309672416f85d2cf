#include "tests/simulation/health_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

constexpr absl::Duration kQuietTime = absl::Minutes(1);
constexpr size_t kShownInAWindow = 4;
// Of one or two instances any failure would be a mass failure.
constexpr size_t kFewestInstances = 3;

bool IsShownAsGood(const CheckedInstance& instance) {
  return instance.held || instance.check.health == Health::kGood;
}

}  // namespace

void HealthHistory::OnMemberStart(int64_t revision) {
  // It had flushed what its process did not live to tell.
  if (revision > std::max<int64_t>(applied_, 1)) incomplete_ = true;
}

void HealthHistory::OnApplied(int64_t revision, const HealthChanges& changes, absl::Duration now) {
  if (incomplete_) return;
  if (revision <= applied_) {
    const auto logged = log_.find(revision);
    if (changes != (logged == log_.end() ? HealthChanges() : logged->second)) {
      Violate(absl::StrCat("two members apply different changes of health at revision ", revision));
    }
    return;
  }
  applied_ = revision;
  if (changes.empty()) return;
  log_[revision] = changes;
  if (changes.plan.has_value()) OnPlan(*changes.plan, now);
  const std::map<std::string, CheckedInstance> before = instances_;
  for (const auto& [id, instance] : changes.instances) OnInstance(id, instance, now);
  for (const auto& [id, check] : changes.kept_back) {
    kept_back_.erase(id);
    if (!check.has_value()) continue;
    kept_back_[id] = *check;
    OnResult(id, *check);
    OnKeptBack(id, *check);
  }
  for (const auto& [id, instance] : instances_) {
    const auto former = before.find(id);
    const bool fails = former != before.end() && IsShownAsGood(former->second) && !IsShownAsGood(instance) &&
                       instance.check.health == Health::kBad;
    if (fails && IsBelowTheFloor()) {
      Violate(absl::StrCat("instance ", id, " is shown as failed at revision ", revision,
                           ", and too few of its service are left"));
    }
  }
}

void HealthHistory::OnPlan(const HealthPlanState& plan, absl::Duration now) {
  if (plan.epoch != plan_.epoch + 1) {
    Violate(absl::StrCat("health plan ", plan.epoch, " follows plan ", plan_.epoch));
  }
  for (const auto& [id, owner] : plan.owners) {
    const auto former = plan_.owners.find(id);
    if (former == plan_.owners.end() || former->second != owner) owned_since_[id] = now;
  }
  plan_ = plan;
}

void HealthHistory::OnInstance(const std::string& id, const std::optional<CheckedInstance>& instance,
                               absl::Duration now) {
  const auto before = instances_.find(id);
  const bool goes_on = before != instances_.end() && instance.has_value() &&
                       before->second.create_revision == instance->create_revision;
  if (!goes_on) changed_at_.erase(id);
  if (!instance.has_value()) {
    instances_.erase(id);
    return;
  }
  OnResult(id, instance->check);
  if (goes_on && before->second.check.health != instance->check.health &&
      before->second.check.health != Health::kStarting) {
    OnShownChange(id, now);
  }
  if (instance->held && !(goes_on && before->second.held)) ++held_;
  instances_[id] = *instance;
}

void HealthHistory::OnShownChange(const std::string& id, absl::Duration now) {
  std::vector<absl::Duration>& earlier = changed_at_[id];
  const size_t count = earlier.size();
  const auto keep_apart = [&](size_t from, size_t minutes) {
    if (now - earlier[from] >= kQuietTime * static_cast<double>(minutes) / (1 + terms_.clock_error)) return;
    Violate(absl::StrCat("the check of instance ", id, " is shown to change at ", absl::FormatDuration(now),
                         ", and did so at ", absl::FormatDuration(earlier[from]), " with ", count - from - 1,
                         " changes in between"));
  };
  if (count > 0 && now < counted_since_) keep_apart(count - 1, 1);
  if (count > 0) keep_apart(0, count / kShownInAWindow);
  // A minute can cover all of one window and all but the first change of the window before.
  constexpr size_t kMostInAMinute = 2 * kShownInAWindow - 1;
  if (count >= kMostInAMinute) keep_apart(count - kMostInAMinute, 1);
  earlier.push_back(now);
}

void HealthHistory::OnKeptBack(const std::string& id, const CheckState& check) {
  const auto shown = instances_.find(id);
  if (shown == instances_.end() || shown->second.check.health == check.health) return;
  const std::vector<absl::Duration>& changes = changed_at_[id];
  const bool may_be_quiet = !changes.empty() && changes.front() <= counted_since_;
  if (may_be_quiet || changes.size() >= kShownInAWindow) return;
  Violate(absl::StrCat("a change of instance ", id, " is held after only ", changes.size(), " changes"));
}

void HealthHistory::Answers(const std::string& note, const std::string& instance, uint64_t member,
                            Health health, absl::Duration asked) {
  answers_[note] = {instance, member, health, asked};
}

void HealthHistory::OnResult(const std::string& id, const CheckState& result) {
  if (result.health == Health::kStarting || !recorded_.insert(result.note).second) return;
  ++results_;
  const std::string which = absl::StrCat("\"", result.note, "\", which is recorded of instance ", id, ",");
  const auto found = answers_.find(result.note);
  if (found == answers_.end() || found->second.instance != id || found->second.health != result.health) {
    return Violate(which + " is not what the target answered");
  }
  const Answer& answer = found->second;
  const auto owner = plan_.owners.find(id);
  if (owner == plan_.owners.end() || owner->second != answer.member || answer.asked < OwnedSince(id)) {
    Violate(absl::StrCat(which, " was asked by member ", answer.member, " at ",
                         absl::FormatDuration(answer.asked), "; by plan ", plan_.epoch, " it is of member ",
                         owner == plan_.owners.end() ? 0 : owner->second, " since ",
                         absl::FormatDuration(OwnedSince(id))));
  }
}

bool HealthHistory::IsBelowTheFloor() const {
  size_t counted = 0;
  size_t healthy = 0;
  for (const auto& [id, instance] : instances_) {
    counted += instance.check.health == Health::kStarting ? 0 : 1;
    healthy += instance.check.health == Health::kGood ? 1 : 0;
  }
  return plan_.epoch != 0 && counted >= kFewestInstances && 100 * healthy < terms_.floor_percent * counted;
}

Health HealthHistory::Known(const std::string& instance) const {
  if (const auto kept = kept_back_.find(instance); kept != kept_back_.end()) return kept->second.health;
  const auto found = instances_.find(instance);
  return found == instances_.end() ? Health::kStarting : found->second.check.health;
}

absl::Duration HealthHistory::OwnedSince(const std::string& instance) const {
  const auto since = owned_since_.find(instance);
  return since == owned_since_.end() ? absl::ZeroDuration() : since->second;
}

}  // namespace cairn::sim
