// One run of the simulator: members, clients and faults from one seed, the invariants after every step, and
// the verdict.
//
// One thread, and no system call: everything that runs has its time, its network, its disks and its chance
// from here (`simulate --no-system-calls` proves it).
#ifndef CAIRN_TESTS_SIMULATION_CLUSTER_H_
#define CAIRN_TESTS_SIMULATION_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/bad_memory.h"
#include "tests/simulation/build_changes.h"
#include "tests/simulation/client.h"
#include "tests/simulation/drills.h"
#include "tests/simulation/failed_syncs.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/freshness.h"
#include "tests/simulation/guards.h"
#include "tests/simulation/history.h"
#include "tests/simulation/invariants.h"
#include "tests/simulation/machines.h"
#include "tests/simulation/member.h"
#include "tests/simulation/network.h"
#include "tests/simulation/old_copies.h"
#include "tests/simulation/operators.h"
#include "tests/simulation/profile.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_clients.h"
#include "tests/simulation/watcher.h"

namespace cairn::sim {

// What found a violation.
enum class Checker : uint8_t {
  kNone,
  kCrash,      // the code's own checks, or a signal, ended the process (deaths.h)
  kInvariant,  // after a step
  kHistory,    // in what clients saw
  kLiveness,   // something did not happen in time after all faults had stopped
};
const char* NameOf(Checker checker);

struct RunReport {
  std::string violation;  // empty: all is well
  Checker checker = Checker::kNone;
  std::string profile;
  int members = 0;
  int clients = 0;
  std::vector<std::string> last_events;
  absl::Duration simulated;
  uint64_t steps = 0;
  uint64_t operations = 0;
  uint64_t acknowledged = 0;
  uint64_t elections = 0;
  FaultCounts faults;
  OperatorCounts operators;
  OldCopyCounts old_copies;
  BadMemoryCounts bad_memory;
  BuildCounts builds;
  uint64_t snapshots = 0;  // installed
  uint64_t full = 0;       // times that NOSPACE was raised
  uint64_t scans = 0;      // of all that a member has stored
  uint64_t failed_syncs = 0;
  uint64_t process_bytes = 0;  // the most that a member's process had taken at its end
  ServiceCounts services;
  int64_t revisions = 0;
  uint64_t digest = 0;  // of everything that happened: equal for equal seeds
};

class Cluster {
 public:
  explicit Cluster(const RunOptions& options);
  ~Cluster();

  RunReport Run();
  // What is known by now, but for the counts. Looks at no member: one may be in the middle of its turn.
  RunReport SoFar() const;
  const RunOptions& options() const { return options_; }
  Invariants& invariants() { return invariants_; }
  // The one that there is; null: none.
  static const Cluster* current();

 private:
  Member& AddMember(raft::NodeId id, bool founds);
  // For whoever starts and ends members.
  Machines AllMachines();
  void Note(std::string event);
  void Violate(Checker checker, std::string what);

  void StartMember(Member& member);
  void StartProcess(Member& member);
  // A watch of everything there.
  void Observe(Member& member);
  void StopWatching(Member& member);
  // Those whom only some seeds have.
  void MakeLateFaults();
  void MakeServiceClients();
  void MakeDrills();
  // Ends the faults, demands progress from a majority, and then starts all members.
  void Heal();
  // Deletes and compacts until there is space again.
  void MakeSpace();
  // For whom NOSPACE stands; 0: for nobody.
  raft::NodeId WithoutSpace();
  void CrashMember(Member& member, bool silent);
  void EndMembers();
  void CheckBounds();
  // What its process had taken.
  void CheckFreed(const Member& member, uint64_t bytes);
  void RetireMember(Member& member);
  // A member that was added asks the others, until one knows of it, who they are.
  void Join(Member& member);
  void OnRemoved(Member& member, raft::NodeId by);
  // Those that have not been removed or lost.
  std::vector<Member*> Active();
  void TendWatchers();
  int64_t StartOfWatch(Member& member);
  Member* PickRunning();

  bool RunUntil(absl::Duration time);
  // After the healing time. New members that still receive the state first have the time for it.
  void AwaitStates();
  void CheckLiveness();
  void CheckEqualState();
  void CheckHistory();
  // `shown`: the revision that all watches could have seen for a while.
  void CollectWatches(int64_t shown);

  const RunOptions options_;
  Scheduler scheduler_;
  Dice dice_;
  const Profile profile_;
  uint64_t large_bytes_ = 0;  // of values that faults had written
  absl::Duration awaited_;    // more than the healing time, for states on their way
  Network network_;
  History history_;
  Invariants invariants_;
  Freshness freshness_{scheduler_, profile_.election_timeout,
                       [this](std::string what) { Violate(Checker::kInvariant, std::move(what)); }};
  server::NodeOptions node_options_;              // what all members have in common
  std::vector<std::unique_ptr<Member>> members_;  // by id, from 1 on
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Watcher>> watchers_;   // move between members
  std::vector<std::unique_ptr<Watcher>> observers_;  // one a member, sees all it delivers
  std::unique_ptr<FaultInjector> faults_;
  std::unique_ptr<Operators> operators_;
  std::unique_ptr<Drills> drills_;
  std::unique_ptr<OldCopies> old_copies_;      // kOldCopy
  std::unique_ptr<BadMemory> bad_memory_;      // kBadMemory
  std::unique_ptr<ServiceClients> services_;   // optional
  std::unique_ptr<Guards> guards_;             // kQuota
  std::unique_ptr<FailedSyncs> failed_syncs_;  // kFailedSync
  std::unique_ptr<BuildChanges> builds_;       // kBuilds
  std::set<raft::NodeId> joining_;
  bool healing_ = false;         // all faults have stopped
  absl::Duration healed_at_;     // when the last member was started again
  absl::Duration last_removal_;  // when a member last learnt of its removal
  absl::Duration had_space_;     // when NOSPACE last stood for nobody, as MakeSpace saw it

  std::deque<std::string> last_events_;
  RunReport report_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_CLUSTER_H_
