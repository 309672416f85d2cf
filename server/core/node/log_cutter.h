// Decides how much of the front of the log to discard. Cuts are large, so that each cut removes whole files.
// Entries that a member still needs are kept, up to max_held_bytes.
#ifndef CAIRN_SERVER_CORE_NODE_LOG_CUTTER_H_
#define CAIRN_SERVER_CORE_NODE_LOG_CUTTER_H_

#include <cstdint>
#include <optional>

#include "raft/types.h"

namespace cairn::server {

struct LogCutOptions {
  // A cut is due when so many entries, or so many bytes of them, could go. An entry holds all commands that
  // waited at the time.
  uint64_t entries = 65'536;
  uint64_t bytes = 32 << 20;
  // Kept behind what could go, for members that are a little behind: so many entries, at most so many bytes.
  uint64_t keep_entries = 5'000;  // etcd's
  uint64_t keep_bytes = 16 << 20;
  // Of entries kept for a member that is further behind or receives a snapshot. Beyond it the log is cut
  // nevertheless, and that member needs another snapshot.
  uint64_t max_held_bytes = 1 << 30;
};

struct LogExtent {
  raft::LogIndex first;    // in the log
  raft::LogIndex last;     // in the log
  raft::LogIndex flushed;  // what a crash leaves of the state
  uint64_t log_bytes = 0;  // from first to last
  // The last index that nobody needs any more, if somebody needs those behind it: a follower that is
  // replicated to, or one that a snapshot is on its way to.
  std::optional<raft::LogIndex> held;
};

// The last entry to let go, if a cut is due.
std::optional<raft::LogIndex> NextLogCut(const LogExtent& view, const LogCutOptions& options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LOG_CUTTER_H_
