// Tracks the feature level that a program must know to run on this member's data directory.
//
// That level counts every raise in the log, committed or not: an older build would crash on the entry. The
// level therefore falls again if a new leader replaces an uncommitted raise.
//
// Thread safety: none; belongs to the core loop.
// Survives a crash: the log store writes each change in the same batch as the entries that cause it.
#ifndef CAIRN_SERVER_CORE_NODE_DIRECTORY_LEVEL_H_
#define CAIRN_SERVER_CORE_NODE_DIRECTORY_LEVEL_H_

#include <map>
#include <optional>
#include <span>
#include <string>

#include "raft/types.h"
#include "storage/ports/level.h"

namespace cairn::server {

// Returns the context of a configuration change that raises the level.
std::string EncodeRaise(storage::Level level);
// Returns the level to which the entry raises the cluster, if the entry is a raise.
std::optional<storage::Level> RaiseIn(const raft::Entry& entry);

class DirectoryLevel {
 public:
  DirectoryLevel(storage::Level of_state, std::span<const raft::Entry> conf_changes);

  // Follows one write of the log. `of_snapshot` is set if the write first replaces the state and empties the
  // log. Returns true if the level has changed.
  bool OnWrite(std::optional<storage::Level> of_snapshot, std::span<const raft::Entry> entries);

  storage::Level level() const { return level_; }

 private:
  storage::Level of_state_;  // when the state was opened or received
  std::map<raft::LogIndex, storage::Level> raises_;
  storage::Level level_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_DIRECTORY_LEVEL_H_
