// Everything that waits in a member has a limit (docs/internals/architecture.md): each queue with what may be
// in it.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_BOUNDS_H_
#define CAIRN_TESTS_SIMULATION_BOUNDS_H_

#include <cstdint>
#include <string>

#include "server/core/node/node.h"
#include "tests/simulation/member.h"

namespace cairn::sim {

// Of one member's process, beside what it stores: more than all that clients of a simulated cluster can have
// waiting there, and the caches.
inline constexpr uint64_t kProcessBytes = 8 << 20;
// What it stores, for each revision: a log that is never cut, and its index.
inline constexpr uint64_t kRevisionBytes = 1 << 10;

// A queue that is longer than it may be; empty: none. `options`: the member's.
std::string QueueBeyondItsLimit(Member& member, const server::NodeOptions& options);

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_BOUNDS_H_
