// The simulated members as faults and operators have them.
#ifndef CAIRN_TESTS_SIMULATION_MACHINES_H_
#define CAIRN_TESTS_SIMULATION_MACHINES_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

struct Machines {
  Scheduler& scheduler;
  std::vector<std::unique_ptr<Member>>& members;
  std::function<void(Member&)> start;
  std::function<void(Member&, bool silent)> crash;
  std::function<void(std::string)> note;

  // The leader of the highest term, or null.
  Member* Leader() const {
    Member* leader = nullptr;
    for (const auto& member : members) {
      if (member->leads() && (leader == nullptr || member->raft().term() > leader->raft().term()))
        leader = member.get();
    }
    return leader;
  }
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_MACHINES_H_
