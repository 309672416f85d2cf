// Keeps the state of this member: the store with its engine and checkpoints, the snapshots taken of it, and
// the one being received that will take its place.
//
//   TakeSnapshot ─▶ SnapshotSource ······ network ······ SnapshotSink ─▶ Load ─▶ (LogReset durable) ─▶ Switch
//
// In two forms: directories with RocksDB (rocksdb_state_keeper.h) and memory (memory_state_keeper.h).
//
// Thread safety: all calls and callbacks on the core loop's thread; the work runs off it.
// Survives a crash: the state as Store says; which state is current is written in the log store (LogReset),
//                   so a crash leaves the old or the new one whole. Received files stay until a switch, until
//                   another snapshot is received or until they are dropped; snapshots taken do not survive.
#ifndef CAIRN_STORAGE_MVCC_STATE_KEEPER_H_
#define CAIRN_STORAGE_MVCC_STATE_KEEPER_H_

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/store.h"
#include "storage/ports/snapshot.h"

namespace cairn::storage {

// The directory of a member's first state.
inline constexpr const char* kFirstState = "state.1";

class StateKeeper {
 public:
  virtual ~StateKeeper() = default;

  // The current one. Another after Switch().
  virtual Store& store() = 0;

  // A copy of the state, not older than the call: flush, then checkpoint. Writers go on. Callers that ask
  // while one is being taken share the next.
  using Taken = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<SnapshotSource>>)>;
  virtual void TakeSnapshot(Taken done) = 0;

  // Makes ready to receive, dropping files of an earlier snapshot that do not occur in this one.
  using Began = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<SnapshotSink>>)>;
  virtual void Receive(const SnapshotManifest& manifest, Began done) = 0;

  // Opens what was received, after Finish(), next to the current state, and builds its index. Gives the name
  // for LogReset.
  using Loaded = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  virtual void Load(std::shared_ptr<SnapshotSink> sink, Loaded done) = 0;

  // The LogReset is durable: what was loaded is the state. Nothing may use the former store any more but
  // reads that were told to end; it is closed and removed in the background.
  virtual void Switch() = 0;
  // Forgets what was loaded.
  virtual void DropLoaded() = 0;
  // Removes what was received and not switched to. Sinks are of no more use.
  virtual void DropReceived() = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_STATE_KEEPER_H_
