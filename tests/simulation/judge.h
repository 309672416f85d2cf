// A judge scores an automatic decision on both of its errors. It knows the truth of a simulated world, looks
// only at what callers receive, and shares no code with the rules.
#ifndef CAIRN_TESTS_SIMULATION_JUDGE_H_
#define CAIRN_TESTS_SIMULATION_JUDGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "tests/simulation/member.h"

namespace cairn::sim {

struct JudgeRow {
  std::string demand;
  // Draws a world and an event. Returns what went wrong, or nothing.
  std::function<std::string(uint64_t seed)> run;
  uint64_t percent_allowed = 0;  // of misses, where chance can make a good day look bad
  uint64_t spare_misses = 0;     // beyond that share, so that a run of few seeds can have one
  uint64_t least_seeds = 0;      // for a share that fewer seeds cannot measure
};

// When a member gives up history, and when it refuses writes.
std::span<const JudgeRow> RoomRows();
// Which instances the registry lists.
std::span<const JudgeRow> ListingRows();
// Which releases a rollout completes.
std::span<const JudgeRow> RolloutRows();
// Which releases pass a protection.
std::span<const JudgeRow> ProtectionRows();

// Returns the members of a new cluster with default settings. They have not started. Long days cost less with
// slower heartbeats and elections.
std::vector<std::unique_ptr<Member>> MakeFounders(size_t count, Scheduler& scheduler, Network& network,
                                                  Dice& dice, int times_slower = 1);

// A world adds what callers see to the digest of its seed. A change that must keep the behaviour keeps it.
void AddToDigest(uint64_t seen);

// Prints the misses of each row with their seeds. Returns true if no row has too many.
bool RunJudge(std::span<const JudgeRow> rows, uint64_t first_seed, uint64_t asked_seeds, bool prints_digests);

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_JUDGE_H_
