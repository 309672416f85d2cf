// Who watches over the members' space and data: the production guard of each (quota, disk, automatic
// compaction, verification at rest), on volumes that fill and have room again by themselves.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_GUARDS_H_
#define CAIRN_TESTS_SIMULATION_GUARDS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "server/core/guard/guard.h"
#include "server/telemetry/log.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

class Guards {
 public:
  // `violate` hears when data that are whole are called damaged.
  Guards(uint64_t seed, uint64_t quota_bytes, Scheduler& scheduler, std::function<void(std::string)> violate);

  // The member's process has begun; is about to end.
  void OnStart(Member& member);
  void OnEnd(Member& member);
  // All volumes have room from now on.
  void Stop();

  uint64_t scans() const { return scans_; }  // of all that a member has stored

 private:
  class SimVolume;

  Dice dice_;
  Scheduler& scheduler_;
  const std::function<void(std::string)> violate_;
  NullLogger log_;
  server::GuardOptions options_;
  std::map<raft::NodeId, std::shared_ptr<SimVolume>> volumes_;  // outlive the processes
  std::map<raft::NodeId, std::unique_ptr<server::Guard>> guards_;
  uint64_t scans_ = 0;
  bool stopped_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_GUARDS_H_
