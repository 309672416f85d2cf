// One run of `simulate --member-set`: pods found and mend their cluster while they are killed, cut off,
// upgraded and scaled, and while they lose volumes. The only operator is the command that shrinks the set.

#ifndef CAIRN_TESTS_SIMULATION_PODS_H_
#define CAIRN_TESTS_SIMULATION_PODS_H_

#include "tests/simulation/cluster.h"

namespace cairn::sim {

// Runs a Cluster, or the pods with `options.member_set`.
RunReport Simulate(const RunOptions& options);

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_PODS_H_
