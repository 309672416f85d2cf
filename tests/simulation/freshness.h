// Compares what each member says about its data with the truth, after every step of that member. A stale
// answer states the member's age, so this check covers every stale answer that the member could give.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_FRESHNESS_H_
#define CAIRN_TESTS_SIMULATION_FRESHNESS_H_

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/member.h"

namespace cairn::sim {

class Freshness {
 public:
  Freshness(const Scheduler& scheduler, absl::Duration election_timeout,
            std::function<void(std::string)> violate)
      : scheduler_(scheduler), election_timeout_(election_timeout), violate_(std::move(violate)) {}

  // The member starts on an empty disk, or is quarantined. It must serve nothing until it has caught up.
  void ExpectCatchUp(const Member& member);
  void Check(Member& member);

 private:
  void CheckAge(Member& member, absl::Duration true_age);

  const Scheduler& scheduler_;
  const absl::Duration election_timeout_;
  const std::function<void(std::string)> violate_;
  std::vector<absl::Duration> committed_at_;  // by index - 1: when a leader first knew of the commit
  // What was committed before this time, the member must have before it serves.
  std::map<raft::NodeId, absl::Duration> needs_until_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_FRESHNESS_H_
