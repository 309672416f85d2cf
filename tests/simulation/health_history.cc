#include "tests/simulation/health_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

constexpr absl::Duration kQuietTime = absl::Minutes(1);
constexpr absl::Duration kMassFailure = absl::Minutes(1);
constexpr absl::Duration kLongestHold = absl::Minutes(15);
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
  JudgeRecoveries(before, now);
  plan_.last_resort ? JudgeLastResort(before, revision, now) : JudgeFloor(before, revision);
}

void HealthHistory::JudgeFloor(const Instances& before, int64_t revision) {
  failures_.clear();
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

bool HealthHistory::TrackFailures(const Instances& before, absl::Duration now) {
  std::erase_if(failures_, [this](const auto& failure) {
    const auto instance = instances_.find(failure.first);
    return instance == instances_.end() || instance->second.check.health != Health::kBad ||
           instance->second.check.port_closed;
  });
  bool has_failed = false;
  for (const auto& [id, instance] : instances_) {
    const auto former = before.find(id);
    if (former == before.end()) continue;
    const bool fails = former->second.check.health == Health::kGood && instance.check.health == Health::kBad;
    has_failed = has_failed || fails;
    const bool has_floor = CountOf(Health::kGood) + CountOf(Health::kBad) >= kFewestInstances;
    // A hold that an earlier plan has begun counts as a failure of this moment.
    const bool is_taken_over = former->second.held && instance.held;
    if ((fails && has_floor && !instance.check.port_closed) || is_taken_over)
      failures_.try_emplace(id, Failure{now, std::nullopt});
  }
  return has_failed;
}

bool HealthHistory::MustBeRemembered(const Failure& failure, absl::Duration now) const {
  const absl::Duration lease = failure.first_held_at.has_value() ? kLongestHold : kMassFailure;
  return now - failure.first_held_at.value_or(failure.failed_at) < lease / (1 + terms_.clock_error);
}

void HealthHistory::JudgeLastResort(const Instances& before, int64_t revision, absl::Duration now) {
  const bool has_failed = TrackFailures(before, now);
  const bool is_needed = CountOf(Health::kGood) == 0 && CountOf(Health::kBad) >= kFewestInstances;
  for (const auto& [id, instance] : instances_) {
    const auto violate = [&, name = id](const char* what) {
      Violate(absl::StrCat("at revision ", revision, ", instance ", name, what));
    };
    const auto former = before.find(id);
    const bool was_held = former != before.end() && former->second.held;
    const auto failure = failures_.find(id);
    if (!instance.held) {
      const bool is_due = is_needed && (has_failed || was_held) && failure != failures_.end();
      if (is_due && MustBeRemembered(failure->second, now)) violate(" is not held as the last resort");
    } else if (!is_needed) {
      violate(" is held beside a good one, or in a service of fewer than three");
    } else if (instance.check.port_closed) {
      violate(" is held, and its port is closed");
    } else if (failure == failures_.end() || !(was_held || has_failed)) {
      violate(" is held without a mass failure");
    } else if (!failure->second.first_held_at.has_value()) {
      failure->second.first_held_at = now;
    }
  }
}

size_t HealthHistory::CountOf(Health health) const {
  return static_cast<size_t>(std::ranges::count_if(
      instances_, [health](const auto& instance) { return instance.second.check.health == health; }));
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
  if (!goes_on) recoveries_.erase(id);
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
    if (now >= recoveries_since_) return;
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

void HealthHistory::JudgeRecoveries(const Instances& before, absl::Duration now) {
  const auto was = [&before](const std::string& id, Health health) {
    return before.contains(id) && before.at(id).check.health == health;
  };
  const bool has_stayed_good = std::ranges::any_of(instances_, [&was](const auto& each) {
    return each.second.check.health == Health::kGood && was(each.first, Health::kGood);
  });
  for (const auto& [id, instance] : instances_) {
    const std::vector<absl::Duration>& changes = changed_at_[id];
    if (changes.empty() || changes.front() <= recoveries_since_) continue;
    if (Known(id) != instance.check.health && (Known(id) == Health::kBad || CountOf(Health::kGood) == 0))
      Violate(absl::StrCat("a failure of instance ", id, " is held, or the recovery of the last one"));
    if (!has_stayed_good || instance.check.health != Health::kGood || !was(id, Health::kBad)) continue;
    const size_t minutes = recoveries_[id]++ / (kShownInAWindow / 2);
    if (now - changes.front() < kQuietTime * static_cast<double>(minutes) / (1 + terms_.clock_error))
      Violate(absl::StrCat("instance ", id, " is shown to recover ", recoveries_[id], " times since ",
                           absl::FormatDuration(changes.front())));
  }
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
                            Health health, absl::Duration asked, bool port_closed) {
  answers_[note] = {instance, member, health, asked, port_closed};
}

void HealthHistory::OnResult(const std::string& id, const CheckState& result) {
  if (result.health == Health::kStarting || !recorded_.insert(result.note).second) return;
  ++results_;
  const std::string which = absl::StrCat("\"", result.note, "\", which is recorded of instance ", id, ",");
  const auto found = answers_.find(result.note);
  if (found == answers_.end() || found->second.instance != id || found->second.health != result.health ||
      (result.port_closed && !found->second.port_closed)) {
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
  const size_t healthy = CountOf(Health::kGood);
  const size_t counted = healthy + CountOf(Health::kBad);
  return plan_.epoch != 0 && counted >= kFewestInstances && 100 * healthy < terms_.floor_percent * counted;
}

Health HealthHistory::Known(const std::string& instance) const {
  if (const auto kept = kept_back_.find(instance); kept != kept_back_.end()) return kept->second.health;
  const auto found = instances_.find(instance);
  return found == instances_.end() ? Health::kStarting : found->second.check.health;
}

bool HealthHistory::IsHeldUndamped(const std::string& instance) const {
  const auto found = instances_.find(instance);
  return plan_.last_resort && found != instances_.end() && found->second.held &&
         !kept_back_.contains(instance);
}

absl::Duration HealthHistory::OwnedSince(const std::string& instance) const {
  const auto since = owned_since_.find(instance);
  return since == owned_since_.end() ? absl::ZeroDuration() : since->second;
}

}  // namespace cairn::sim
