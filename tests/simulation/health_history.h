// What members' health checks made of a service's instances, and whether they may. What members apply to the
// registry's tables gives the order, as one log; each answer of a target has a note of its own, so that it is
// known whose question brought what is recorded.
//
// Rules (a broken one is reported with the instance):
//   - all members apply the same at the same revision, and plans follow each other;
//   - a result counts only if the member that asked has had the instance since before it asked, by the plans;
//     and it is recorded as the target answered;
//   - below feature level 3, a check is shown to change at most once a minute, apart from its first result;
//   - from level 3 on, it is shown to change at most four times in each of a series of minutes, and its
//     first four changes are never held;
//   - from level 15 on, that limits only its recoveries beside a good instance, to two. Nothing else is held;
//   - under a plan without `last_resort`, no instance comes to be shown as failed while too few of the
//   service
//     would be left;
//   - under a plan with `last_resort`, an instance is held only while none of at least three is good, and
//   never
//     with a closed port. The failure of the last good instance holds all that failed within the last minute.
//     Nothing else begins a hold, and a hold does not end before its time without a reason;
//   - once all faults have stopped, each target is asked by its owner, and what is known of it is right.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_SIMULATION_HEALTH_HISTORY_H_
#define CAIRN_TESTS_SIMULATION_HEALTH_HISTORY_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace cairn::sim {

enum class Health : uint8_t { kStarting, kGood, kBad };

// What a check has come to, and the answer that it rests on.
struct CheckState {
  Health health = Health::kStarting;
  std::string note;
  bool port_closed = false;
  bool operator==(const CheckState&) const = default;
};

// One instance as it is recorded; it has one check.
struct CheckedInstance {
  int64_t create_revision = 0;
  CheckState check;
  bool held = false;  // shown as good all the same, because so many fail
  bool operator==(const CheckedInstance&) const = default;
};

struct HealthPlanState {
  uint64_t epoch = 0;                      // 0: there is none
  std::map<std::string, uint64_t> owners;  // member, by instance
  bool last_resort = false;
  bool operator==(const HealthPlanState&) const = default;
};

// Of one revision; nullopt: it is gone.
struct HealthChanges {
  std::optional<HealthPlanState> plan;
  std::map<std::string, std::optional<CheckedInstance>> instances;
  // What checks have come to and is not shown yet.
  std::map<std::string, std::optional<CheckState>> kept_back;
  bool empty() const { return !plan.has_value() && instances.empty() && kept_back.empty(); }
  bool operator==(const HealthChanges&) const = default;
};

class HealthHistory {
 public:
  struct Terms {
    double clock_error = 0;  // no clock is wrong by a larger part
    uint32_t floor_percent = 0;
  };
  explicit HealthHistory(const Terms& terms) : terms_(terms) {}

  // A member starts, and stands at `revision`: what nobody has told of until then is not known.
  void OnMemberStart(int64_t revision);
  // A member has applied a revision; `changes` may be empty.
  void OnApplied(int64_t revision, const HealthChanges& changes, absl::Duration now);
  // A member has reached feature level 3. Revisions that are reported at this instant may be of either level.
  void OnFlapsAreCounted(absl::Duration now) { counted_since_ = std::min(counted_since_, now); }
  // The same for level 15.
  void OnOnlyRecoveriesWait(absl::Duration now) { recoveries_since_ = std::min(recoveries_since_, now); }
  // A target answers; the note is unique.
  void Answers(const std::string& note, const std::string& instance, uint64_t member, Health health,
               absl::Duration asked, bool port_closed = false);

  void Violate(std::string what) {
    if (violation_.empty() && !incomplete_) violation_ = std::move(what);
  }
  const std::string& violation() const { return violation_; }
  bool incomplete() const { return incomplete_; }
  const HealthPlanState& plan() const { return plan_; }
  const std::map<std::string, CheckedInstance>& instances() const { return instances_; }
  // What the check has come to, whether it is shown or not.
  Health Known(const std::string& instance) const;
  // True if the instance is a last resort, and no flap damping or quiet time can delay its results.
  bool IsHeldUndamped(const std::string& instance) const;
  // Since when the instance has had its owner.
  absl::Duration OwnedSince(const std::string& instance) const;
  uint64_t results() const { return results_; }
  uint64_t held() const { return held_; }

 private:
  struct Answer {
    std::string instance;
    uint64_t member = 0;
    Health health = Health::kStarting;
    absl::Duration asked;
    bool port_closed = false;
  };
  // An instance that has turned from good to bad, and is still bad.
  struct Failure {
    absl::Duration failed_at;
    std::optional<absl::Duration> first_held_at;
  };
  using Instances = std::map<std::string, CheckedInstance>;
  void OnPlan(const HealthPlanState& plan, absl::Duration now);
  void OnResult(const std::string& id, const CheckState& result);
  void OnInstance(const std::string& id, const std::optional<CheckedInstance>& instance, absl::Duration now);
  void OnShownChange(const std::string& id, absl::Duration now);
  void JudgeRecoveries(const Instances& before, absl::Duration now);
  void OnKeptBack(const std::string& id, const CheckState& check);
  // Healthy instances would be too few if those that are held were shown as they are.
  bool IsBelowTheFloor() const;
  void JudgeFloor(const Instances& before, int64_t revision);
  // Returns true if an instance has turned from good to bad.
  bool TrackFailures(const Instances& before, absl::Duration now);
  void JudgeLastResort(const Instances& before, int64_t revision, absl::Duration now);
  // True if a failure's lease cannot have expired yet.
  bool MustBeRemembered(const Failure& failure, absl::Duration now) const;
  size_t CountOf(Health health) const;

  const Terms terms_;
  std::string violation_;
  int64_t applied_ = 0;      // the highest revision applied by any member
  bool incomplete_ = false;  // something was applied that nobody told of: nothing is judged any more
  std::map<int64_t, HealthChanges> log_;
  HealthPlanState plan_;
  std::map<std::string, CheckedInstance> instances_;
  std::map<std::string, CheckState> kept_back_;
  std::map<std::string, absl::Duration> owned_since_;
  std::map<std::string, Answer> answers_;                          // by note
  std::set<std::string> recorded_;                                 // notes
  std::map<std::string, std::vector<absl::Duration>> changed_at_;  // as shown, after the first result
  std::map<std::string, Failure> failures_;                        // under the plans with `last_resort`
  absl::Duration counted_since_ = absl::InfiniteDuration();
  absl::Duration recoveries_since_ = absl::InfiniteDuration();
  std::map<std::string, size_t> recoveries_;  // as shown beside a good instance
  uint64_t results_ = 0;
  uint64_t held_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_HEALTH_HISTORY_H_
