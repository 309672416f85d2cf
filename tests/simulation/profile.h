// What one seed is like: how large the cluster, which kinds of faults and how strong ("swarm testing": each
// seed draws a random part of all, since a run with everything at once never gets deep into anything), how
// the disks, the network, the clocks and the clients behave.
#ifndef CAIRN_TESTS_SIMULATION_PROFILE_H_
#define CAIRN_TESTS_SIMULATION_PROFILE_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "tests/simulation/client.h"
#include "tests/simulation/member.h"
#include "tests/simulation/network.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

// What happens now and then (IsEvent), and what is there all the time.
enum class FaultKind : uint8_t {
  kKill,        // one process ends between two turns; comes back soon, later or at the end
  kCrashPoint,  // a process ends between any two operations of a turn, alone or with others
  kPowerLoss,   // of all, or of most, at once
  kSwizzle,     // some go down one after the other and come back in another order
  kPause,       // 1 ms to 60 s
  kCut,         // a partition: whole, one-way or of single links
  kBreak,       // a connection
  kStall,       // a disk completes nothing, up to 60 s
  kRefuse,      // the state takes no writes (a full disk)
  kMoveLeader,  //
  kWitness,     // entries that reached a minority only, and a leader that loses its unsynced tail
  kFigure8,     // leaders that die behind each other with entries of their own (Raft paper, figure 8)
  kLag,         // a member hears the others ever later, then they do not hear it any more
  kLoss,        // messages get lost
  kSlowNet,     // heavy-tailed delays, links that clog for up to 30 s
  kSlowDisk,    // disks of different speed, slow syncs
  kColdReads,   // values that are not in memory
  kClockRate,   // clocks wrong by up to 5 %
  kLogCut,      // the log is cut close behind its end: who was away for a moment needs a snapshot
  kMembers,     // members come and go: added, promoted, replaced, removed
  kLostDisks,   // with kMembers: machines are lost with their disks, or come back with an empty one
  kRepeat,      // Raft's messages come twice, the second time much later
  kHeir,        // who applies late becomes the leader
  kStuck,       // a leader whose disk stands still stops altogether, and comes back deposed
  kOldCopy,     // an older copy of a disk takes the disk's place
  kBadMemory,   // the state of a member comes to differ from what the log says
  kQuota,       // the state has a quota that is soon reached, and the disk fills at times
  kFailedSync,  // syncs of the Raft log fail
  kBuilds,      // members run an old and a new build in turn while the feature level rises
  kCount
};
inline constexpr size_t kFaultKinds = static_cast<size_t>(FaultKind::kCount);
// Those from here on are drawn apart, so that a new one leaves the other seeds as they are.
inline constexpr size_t kFirstDrawnApart = static_cast<size_t>(FaultKind::kLogCut);
// Happens now and then, not all the time.
constexpr bool IsEvent(FaultKind kind) {
  return kind < FaultKind::kLoss || kind == FaultKind::kHeir || kind == FaultKind::kStuck;
}
const char* NameOf(FaultKind kind);
std::optional<FaultKind> FaultKindOf(std::string_view name);

struct RunOptions {
  uint64_t seed = 1;
  int members = 0;  // 0: drawn from the seed, as are the next two
  int clients = 0;
  int watchers = 4;
  absl::Duration faulty_time = absl::Seconds(20);   // how long faults go on
  absl::Duration healing_time = absl::Seconds(12);  // then everything must be well within this
  std::vector<FaultKind> without;                   // kinds that are left out
  bool wrong_states = false;                        // kBadMemory may be drawn
  bool levels = false;                              // every seed has kBuilds
  bool baking = false;                              // every seed has rollouts that advance by themselves
  bool short_memory = false;                        // Small deletions and indexes count as large ones.
  bool zookeeper = false;                           // every seed has ZooKeeper's clients
  bool observers = false;                           // every seed adds observers, and clients use them
  bool member_set = false;  // simulates pods that join by themselves (pods.h), instead of a Cluster
  storage::Level newest_level = storage::kNewestLevel;  // if lower, all members run that older build
  size_t kept_events = 40;                              // for the report
  uint64_t dies_at_step = 0;            // a check fails then, to see what is told of it; 0: never
  uint64_t (*taken_bytes)() = nullptr;  // memory.h; null: nobody counts
};

struct Profile {
  Profile(const RunOptions& options, Dice& dice);

  int members = 3;
  int clients = 5;
  std::array<bool, kFaultKinds> enabled{};
  absl::Duration fault_every;  // mean time between two faults
  absl::Duration longest;      // fault
  absl::Duration election_timeout;
  NetworkFaults network;
  std::vector<DiskFaults> disks;    // by member
  std::vector<double> clock_rates;  // by member
  double clock_error = 0;           // no clock is wrong by a larger part
  absl::Duration change_every;      // kMembers: mean time between two changes
  server::LogCutOptions log_cut;    // kLogCut: these three
  server::SnapshotSender::Limits snapshot_sending;
  server::SnapshotReceiver::Limits snapshot_receiving;
  Client::Workload workload;
  absl::Duration finish_upgrades_after;  // kBuilds
  uint64_t quota_bytes = 0;              // kQuota
  size_t max_waiting = 0;                // calls of each kind at a member; 0: as usual
  size_t write_window = 0;               // 0: as usual
  bool registry = false;                 // services register, and somebody looks for them
  uint32_t registry_remove_after_s = 0;
  bool config = false;                  // operators publish configurations, and services follow them
  size_t config_large_value_bytes = 0;  // of some values; 0: all are small
  bool health = false;                  // members check the instances of a service
  bool locks = false;                   // owners of sessions want the same locks
  bool baking = false;                  // with `config`: its rollouts advance by themselves
  bool zookeeper = false;               // ZooKeeper's clients use the members
  bool users = false;                   // users have rights, quotas and limits
  bool observers = false;               // most learners are observers
  bool renew_at_moves = false;          // clients keep their leases alive just when a leader hands over
  bool certificates = false;            // each member's certificate fits only its current address
  bool slow_moves = false;              // leaders hand over slowly, to one that some do not hear

  void DrawApart(const RunOptions& options);

  bool has(FaultKind kind) const { return enabled[static_cast<size_t>(kind)]; }
  std::string Describe() const;

 private:
  // A part of the seeds is about one thing (theme.cc).
  void DrawTheme(const RunOptions& options);
  void DrawLate(const RunOptions& options);
  void DrawServices(const RunOptions& options);
  void DrawLimits(const RunOptions& options);
  void DrawBuilds(const RunOptions& options);
  void DrawConnections(const RunOptions& options);
  void OnlyEvents(const std::vector<FaultKind>& kinds);
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_PROFILE_H_
