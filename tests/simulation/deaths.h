// Runs that end their process in the middle: by a failed check of the code under test (common/check.h), or by
// a signal. What is known of such a run is told all the same; and a process that must go on has them run in a
// child.
//
// Thread safety: none; the only thread.
#ifndef CAIRN_TESTS_SIMULATION_DEATHS_H_
#define CAIRN_TESTS_SIMULATION_DEATHS_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "tests/simulation/cluster.h"

namespace cairn::sim {

// From now on `tell` hears of the run during which this process dies; then the process ends with code 1. It
// runs in the signal's handler, which may go wrong when memory is damaged: the process dies then as it would
// have.
void TellOfDeaths(void (*tell)(const RunOptions& options, const RunReport& report));

struct FailedRun {
  uint64_t seed = 0;
  RunReport report;  // without its counts
};

// The first of `seeds` seeds from options.seed on that fails or dies, all run in a child. `prepare`,
// optional, is called there before.
std::optional<FailedRun> RunInChild(const RunOptions& options, uint64_t seeds,
                                    const std::function<void()>& prepare = nullptr);

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_DEATHS_H_
