// Decides whether a rollout's release is bad. docs/reference/rollouts.md has the rules, and
// `simulate --judge rollout` scores them.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/services/config/catalog.h"
#include "server/services/config/metrics/rules.h"

namespace cairn::server {

// Since when each condition has held, by group. Only the leader has them, so a new one begins again.
enum class RolloutCondition : uint8_t { kCalm, kShort, kEmpty };
using RolloutTimers = std::map<std::pair<uint64_t, RolloutCondition>, absl::Duration>;

struct RolloutFacts {
  const ConfigNamespace& rollout;
  const RolloutTimers& timers;  // of the last verdict
  absl::Duration now;
  absl::Duration step_age = {};
  std::vector<const internal::ConfigTotals*> totals =
      {};                                      // of the members that count, and the leader's record
  std::optional<uint32_t> step_over = {};      // the step whose `within_s` has just passed
  std::set<uint64_t> unreachable_groups = {};  // They are deleted, or no longer inherit the release.
  bool has_fresh_counts = false;  // The members with clients have counted with the present step and canaries.
  bool hears_all_members = false;  // So have the members without clients.
  bool may_lack_clients = false;   // A member was away just now, so its clients may not be counted anywhere.
  bool has_older_members = false;  // Those of b733c23 count no namespaces without a bake.
  bool has_overdue_instances = false;  // The registry delays expiries in a service that the guard watches.
  MetricFacts metrics = {};
};

struct RolloutVerdict {
  // In rising order.
  enum Kind : uint8_t {
    kReady,            // `why` may be a warning.
    kAwaitsDeparture,  // The step ends unless a client that has just left turns out to have crashed.
    kNeedsRestart,     // The step has no deadline, not even the user's.
    kNeedsPerson,
    kLacksProof,
    kHasTrouble,  // The same, and operators should know it before the step's time is over.
    kCompletes,
    kAborts,
  };
  Kind kind = kReady;
  std::string why = {};
  uint64_t group = 0;  // that `why` is about; 0: all clients
  std::vector<internal::ConfigRunMemory> memory = {};
  std::optional<internal::ConfigCanaries> canaries = {};  // to be put into the log
  RolloutTimers timers = {};
  MetricVerdict metrics = {};  // It steers the clock. Its abort is in `kind` too.
};

RolloutVerdict JudgeRollout(const RolloutFacts& facts);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_VERDICT_H_
