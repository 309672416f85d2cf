// Demands progress from a cluster in which nothing fails except what a drill stops or slows down.
//
// Under random faults, any call may time out, and a restart of all members hides a majority that cannot find
// itself. The drills therefore run after the faults.
//
// Thread safety: none; the simulator's thread. The calls run the scheduler until they are done.
#ifndef CAIRN_TESTS_SIMULATION_DRILLS_H_
#define CAIRN_TESTS_SIMULATION_DRILLS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/machines.h"

namespace cairn::sim {

class Drills {
 public:
  struct World : Machines {
    std::function<bool(absl::Duration)> run_for;  // false: a check has failed
    std::function<void(std::string)> violate;
    std::function<Member&()> new_machine;
    std::function<void(Member&)> retire;
    std::function<std::string()> check_whole;  // as Operators::CheckWhole
    Network& network;
    std::function<void(size_t bytes)> count_large;  // The members' memory may grow by a command of this size.
  };

  Drills(uint64_t seed, absl::Duration election_timeout, World world)
      : dice_(seed), election_timeout_(election_timeout), world_(std::move(world)) {}

  // Stops a minority, preferably of `were_down`, demands a write from the others, and starts it again.
  void KeepMinorityDown(std::vector<Member*> were_down);
  // Makes one change of members in a whole cluster, perhaps with one member down and a crash right after it.
  // The change must be refused or confirmed. Every running majority must then take writes.
  void ChangeMembers();
  // Starts one lasting fault in a whole cluster: slow disks and a lost leader, a hung disk, stalled states or
  // a thin link. The fault may outlast the drill, so this drill comes last.
  void EndureSlowness();

  uint64_t changes() const { return changes_; }

 private:
  enum class Kind : uint8_t { kAdd, kRemove, kReplace, kReplaceInPlace, kMove, kMistype, kCount };

  // Returns false if the change was refused.
  bool Perform(Kind kind, Member& target, Member& via);
  // Returns true for a confirmation. A call that ends with an unknown outcome is a violation.
  bool Ask(Member& via, const internal::MemberChange& change);
  // Returns the members that it has stopped.
  std::vector<Member*> CrashSome(Member& target, Member* down);
  void DemandWholeCluster();

  // slow_drills.cc
  void FailOverOnSlowDisks();
  void HangOneDisk();
  void StallAllStates();
  void ThinOneLink();
  void BoundElections(raft::Term before, uint64_t most, const std::string& cause);
  raft::Term HighestTerm() const;
  // The running voters. There must be a leader.
  std::vector<Member*> Voters() const;

  // Returns false if the running members are no majority. A majority that takes no write is a violation.
  bool DemandWrite();
  // Sets `*written` if the command succeeds.
  static void ProposeEmptyDelete(Member& via, size_t key_bytes, std::shared_ptr<bool> written);
  bool HasMajority(const std::vector<Member*>& without = {}) const;
  bool Await(const std::function<bool()>& reached, absl::Duration limit);
  void Pass(absl::Duration time) {
    Await([] { return false; }, time);
  }
  void Violate(std::string what);
  void StartAll(const std::vector<Member*>& members) const;

  std::vector<Member*> Running() const;
  Member* Leader() const { return world_.Leader(); }
  void Shuffle(std::vector<Member*>* members);

  Dice dice_;
  const absl::Duration election_timeout_;
  World world_;
  bool failed_ = false;
  uint64_t changes_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_DRILLS_H_
