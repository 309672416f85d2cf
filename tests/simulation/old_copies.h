// Somebody who puts older copies of disks in the place of the disks themselves, one at a time, while clients
// and other faults go on: a machine restored from a backup, or two images mixed up.
//
// A copy is used only where the server promises to detect it (server/core/node/peer_starts.h). The disk must
// have been started after the copy was made, and all other members must have that start in their logs. The
// member gets its own disk back when it exits, whether it was refused or not.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_OLD_COPIES_H_
#define CAIRN_TESTS_SIMULATION_OLD_COPIES_H_

#include <cstdint>
#include <utility>

#include "tests/engines/memory_log_store.h"
#include "tests/simulation/machines.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

struct OldCopyCounts {
  uint64_t started = 0;
  uint64_t refused = 0;
};

class OldCopies {
 public:
  OldCopies(uint64_t seed, Machines machines) : dice_(seed), machines_(std::move(machines)) {}

  void Start() { Next(); }
  // Every disk is in its place from now on.
  void Stop();
  // Another member has refused this one, in the middle of its turn. False: it runs on its own disk.
  bool OnRefused(Member& member);
  // Its process has ended, for whatever reason.
  void OnCrashed(Member& member);

  const OldCopyCounts& counts() const { return counts_; }

 private:
  void Next();
  void Act();
  void MakeCopy();
  bool AllKnowItsStart();
  void StartCopy();

  Dice dice_;
  Machines machines_;
  bool stopped_ = false;
  Member* member_ = nullptr;     // of which there is a copy
  uint64_t next_life_ = 0;       // of it, the first one after the copy
  storage::MemoryLogDisk copy_;  // older than …
  storage::MemoryLogDisk own_;   // … this one, which is not in its place
  OldCopyCounts counts_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_OLD_COPIES_H_
