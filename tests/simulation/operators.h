// Operators of the simulated cluster: they add, promote, replace and remove members through any member while
// clients and faults go on, lose machines with their disks and put others in their place, and see to it in
// the end that the cluster is whole.
//
// They never do what no cluster could survive: disks are lost only while the others of every configuration
// that could still count are a majority, and nobody is removed while a disk is missing or may have been. They
// change one address at a time, and only of a member that knows where the others are.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_OPERATORS_H_
#define CAIRN_TESTS_SIMULATION_OPERATORS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/machines.h"
#include "tests/simulation/member.h"
#include "tests/simulation/profile.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

struct OperatorCounts {
  uint64_t changes = 0;  // of members, accepted
  uint64_t disks_lost = 0;
};

class Operators {
 public:
  struct World : Machines {
    // A machine with an empty disk, switched off, for a member that is going to be added.
    std::function<Member&(raft::NodeId)> new_machine;
    std::function<void(Member&)> retire;  // never to run again
    std::function<void(std::string)> violate;
  };

  Operators(const Profile& profile, uint64_t seed, World world);

  void Start();
  // From now on they only mend: who is lost is replaced or removed.
  void Mend();
  // From now on they do nothing.
  void Stop() { stopped_ = true; }
  // Machines whose members were removed, or never added, are switched off. Empty: the table of members and
  // the configuration agree, and nobody in them is lost; else what is wrong.
  std::string CheckWhole();

  const OperatorCounts& counts() const { return counts_; }

 private:
  using Change = internal::MemberChange;
  using Answered = std::function<void(std::optional<ClientError>)>;  // nullopt: no answer

  void Next();
  void Act();
  void TryToLoseDisk();
  void LoseDisk(Member& member);
  void MendOne();
  void InsistOnRemoval();
  void ChangeSomething();

  void Add(bool learner);
  void AddObserver();
  void Replace(raft::NodeId old);
  // One that was removed: has to be refused.
  void AddAgain(raft::NodeId id);
  void Remove(raft::NodeId id);
  void Promote(raft::NodeId id);
  // Gives a member another address. Some of these are typing errors.
  void MoveHouse(raft::NodeId id);
  void Update(raft::NodeId id, const std::string& url);
  // Moves a machine to its new address, or corrects the table. Returns false if all addresses are right.
  bool TendAddresses();
  bool KnowsAllAddresses(Member& machine);
  void Ask(Change change, Answered answered);
  // Asks for a change that names a new member, whose machine is switched on meanwhile.
  void AskWithMachine(Change change, bool in_place = false);

  Member* Find(raft::NodeId id);
  // A member that would answer.
  Member* AnyVoter();
  Member* Leader() const { return world_.Leader(); }
  std::vector<internal::MemberRecord> Table();  // as the leader has it; empty: there is no leader
  // No change is under way or may be, and every voter of the table votes.
  bool IsQuiet();
  bool MayLoseAnother();
  std::vector<raft::Configuration> PossibleConfigurations();
  void ForgetWhatIsMended();
  bool KnowsAnyOf(Member& machine);

  const Profile& profile_;
  Dice dice_;
  World world_;
  bool mending_ = false;
  // A member that has moved cannot hear its leader, so the next request goes to another member.
  Member* timed_out_ = nullptr;
  bool stopped_ = false;
  bool updating_ = false;                      // until the table and the machines have the same addresses
  std::map<raft::NodeId, std::string> moves_;  // the addresses to which machines are to move
  int asking_ = 0;                             // changes without an answer
  raft::NodeId next_id_;
  std::set<raft::NodeId> lost_;           // their disks are gone; still members
  std::set<raft::NodeId> replaced_;       // of them; perhaps in vain
  std::set<raft::NodeId> to_be_removed_;  // asked for, and perhaps in somebody's log
  OperatorCounts counts_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_OPERATORS_H_
