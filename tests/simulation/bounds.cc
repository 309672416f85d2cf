#include "tests/simulation/bounds.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/options.h"

namespace cairn::sim {
namespace {

// Payload of what the core has handed out and the store has not applied, but for the newest entry: it hands
// out one at least, of any size. All of it is durable.
uint64_t BytesToApply(Member& member, uint64_t entries) {
  const storage::LogTail& log = member.log_disk().durable();
  const raft::LogIndex begin = std::max(member.store().applied_index() + 1, log.first_in_memory());
  const raft::LogIndex end = std::min(begin + entries, log.last_index() + 1);
  if (begin >= end) return 0;
  const std::vector<raft::Entry> waiting = log.Entries(begin, end, std::numeric_limits<size_t>::max());
  uint64_t bytes = 0;
  for (const raft::Entry& entry : waiting) bytes += entry.size_bytes();
  return bytes - waiting.back().size_bytes();
}

}  // namespace

std::string QueueBeyondItsLimit(Member& member, const server::NodeOptions& options) {
  const server::KernelStats stats = member.node().GetStats();
  const raft::Options raft;
  const struct {
    const char* what;
    uint64_t waiting;
    uint64_t most;
  } queues[] = {
      {"commands without an answer", stats.commands_waiting, options.max_waiting},
      {"reads without an answer", stats.reads_waiting, 2 * options.max_waiting},
      {"calls about leases without an answer", stats.lease_calls_waiting, 2 * options.max_waiting},
      {"bytes of entries handed out and not applied", BytesToApply(member, stats.entries_to_apply),
       raft.max_apply_bytes},
      // A follower takes what its leader may have under way; a change of term writes beside it.
      {"writes of the log under way", member.log_disk().pending_writes(),
       2 * static_cast<uint64_t>(raft.max_inflight_appends)},
      {"bytes of events for watchers", member.node().watches().stats().ring_bytes, options.watch.ring_bytes},
  };
  for (const auto& queue : queues) {
    if (queue.waiting <= queue.most) continue;
    return absl::StrCat("member ", member.id().value(), " has ", queue.waiting, " ", queue.what,
                        ", more than ", queue.most);
  }
  return "";
}

}  // namespace cairn::sim
