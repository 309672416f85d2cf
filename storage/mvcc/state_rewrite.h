// The state as a whole, read or rewritten without a store: for snapshots, and for a backup that begins a new
// cluster.
//
// Thread safety: free functions; the engine must not be in use by a store meanwhile when it is rewritten.
#ifndef CAIRN_STORAGE_MVCC_STATE_REWRITE_H_
#define CAIRN_STORAGE_MVCC_STATE_REWRITE_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/internal/command.pb.h"
#include "raft/types.h"
#include "storage/ports/level.h"
#include "storage/ports/state_engine.h"
#include "storage/ports/types.h"

namespace cairn::storage {

// What stands in the state of an engine; all zero in an empty one.
struct StateMeta {
  raft::LogIndex index;  // applied
  raft::Term term;       // of the entry at `index`
  raft::Configuration configuration;
  uint64_t cluster_id = 0;
  uint64_t state_hash = 0;
  Revision revision;
  Revision compact_revision;  // 0 = never compacted
  Level level = Level::kFirstRelease;
};
absl::StatusOr<StateMeta> ReadSnapshotMeta(const StateEngine& engine);

// What becomes of a copy of the state that is to begin a new cluster. The same copy and the same changes give
// the same state, so every member of the new cluster can make its own.
struct RestoreChanges {
  uint64_t cluster_id = 0;
  raft::Configuration configuration;
  std::vector<cairn::internal::MemberRecord> members;  // in place of all that were, removed ones included
  // Revisions go on from `least_revision`, or from `revision_bump` above the copy's where that is there
  // already: past what clients of any earlier cluster can have seen after the copy was made.
  int64_t least_revision = 0;
  int64_t revision_bump = 0;
  // History before the new revision counts as compacted: a watch from any revision of the old cluster is
  // cancelled rather than left waiting for events that never come.
  bool mark_compacted = true;
  // Session tokens are always removed. False also removes users and roles, and turns authentication off.
  bool keep_auth = true;
};
// One batch: all of it or nothing. Keys and leases, with the time they have left, stay; alarms and events
// above the revision go; applied index and term stay. INVALID_ARGUMENT; else what the engine says of the
// write. The caller flushes.
absl::Status RewriteForRestore(const RestoreChanges& changes, StateEngine* engine);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_STATE_REWRITE_H_
