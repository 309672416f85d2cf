// Decides whether a rollout's release is bad. docs/rollouts.md explains the rules, and `simulate --judge
// rollout` scores them.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "storage/tables/config/rollout_sum.h"

namespace cairn::server {

// A fleet that scales all day would never satisfy a longer age.
inline constexpr absl::Duration kLongestAgeOfEvidence = absl::Minutes(10);
// How long a run must have been well. Harm that shows after half a step still needs time to be noticed.
inline absl::Duration AgeOfEvidence(uint32_t bake_s) {
  return std::min(absl::Seconds(uint64_t{bake_s} * 2 / 3), kLongestAgeOfEvidence);
}
// A namespace with jobs has had at least so many short runs without the target.
inline constexpr uint32_t kShortRunsOfJobs = 3;

struct RolloutFacts {
  const v1::RolloutGuard& guard;
  uint32_t bake_s = 0;
  uint64_t target = 0;
  bool is_last_step = false;
  std::vector<const internal::ConfigTotals*> totals =
      {};                                  // of the members that count, and the leader's record
  std::optional<uint32_t> step_over = {};  // the step whose `within_s` has just passed
  bool may_lack_clients = false;  // A member was away just now, so its clients may not be counted anywhere.
  bool has_overdue_instances = false;  // The registry delays expiries in the guard's service.
};

struct RolloutVerdict {
  // In rising order.
  enum Kind : uint8_t {
    kWell,
    kLacksEvidence,  // The step must not end.
    kDoubt,          // The step's time begins again.
    kAbort,
  };
  Kind kind = kWell;
  std::string why = {};
  uint64_t group = 0;                                    // that `why` is about; 0: all clients
  std::vector<internal::ConfigGroupMemory> memory = {};  // for the leader's record
};

// The timers in the memory count one second for each call.
RolloutVerdict JudgeRollout(const RolloutFacts& facts);

// The part of JudgeRollout() that applies the limits on reports. Returns the reason for an abort.
std::optional<std::string> JudgeGuard(const v1::RolloutGuard& guard, const storage::RolloutSum& totals,
                                      std::optional<uint32_t> step_over);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_
