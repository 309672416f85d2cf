// The replicated log on disk, with the hard state, behind one interface in two forms: RocksDB
// (rocksdb_log_store.h) and memory for simulation (memory_log_store.h).
//
// Thread safety: all calls on the core loop's thread. The disk work of the RocksDB form runs on one thread
//                of its own; completions come back through the PostFn given at opening.
// Survives a crash: everything for which `done` ran with OK. Nothing else is promised; what was submitted
//                later may survive only as a prefix, in order.
#ifndef CAIRN_STORAGE_PORTS_LOG_STORE_H_
#define CAIRN_STORAGE_PORTS_LOG_STORE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "raft/log_reader.h"
#include "raft/types.h"
#include "storage/ports/level.h"
#include "storage/ports/post.h"

namespace cairn::storage {

// Which start of a data directory this is. Durable before anything is told to anybody, so that a directory
// and an older copy of it, both started, never show the same.
struct DirectoryStart {
  uint64_t number = 0;  // one more at each start; 0: not known
  uint64_t token = 0;   // drawn at each start

  bool operator==(const DirectoryStart&) const = default;
};

// The state of another member took the place of this one's (Raft §7): the log is emptied and begins after the
// position, and from now on goes with the state in `state_directory`.
struct LogReset {
  raft::LogIndex index;
  raft::Term term;
  std::string state_directory;
  // Nothing says yet that the state was right: remembered until a write says so.
  bool copied = false;
};

// All of it takes effect together.
struct LogWrite {
  std::optional<raft::HardState> hard_state;
  std::optional<LogReset> reset;  // before `entries`
  // The state that came with the last reset was right.
  bool copy_confirmed = false;
  // Contiguous. Entries from the first one's index on that the log already has are replaced (Raft §5.3).
  std::vector<raft::Entry> entries;
  // Set if this write changes the feature level that a program must know to open the data directory.
  std::optional<LevelStamp> stamp;
};

// What a look at stored entries found.
struct CheckedEntries {
  absl::Status status;   // not OK: the entry at `next` cannot be read, or is missing
  raft::LogIndex next;   // where to go on
  bool end = false;      // there are no more
  uint64_t entries = 0;  // looked at
  uint64_t bytes = 0;
};

class LogStore : public raft::LogReader {
 public:
  // What was on disk at opening.
  virtual raft::HardState initial_hard_state() const = 0;
  // Every entry of type kConfChange, in order.
  virtual std::vector<raft::Entry> initial_conf_changes() const = 0;

  // Submits a write; visible to the readers at once. `done` runs on the core loop when it is durable, in the
  // order of submission; all writes waiting while a sync runs share the next one. A failed sync is never
  // retried: `done` gets the error, every later one too, and the member must end.
  virtual void Append(LogWrite write, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Lets entries up to and including `last` go, none of which the state could need again after a crash.
  // Behind what was submitted before, off this thread; a crash may bring some of them back. Reads of them
  // answer OUT_OF_RANGE at once. At most LastIndex(); nothing happens when they are gone already.
  virtual void Cut(raft::LogIndex last) = 0;
  // Payload bytes of the entries kept; of those that were not read since opening an estimate.
  virtual uint64_t kept_bytes() const = 0;

  // Of the newest write submitted, durable or not: the directory of the state that this log goes with. Empty
  // in a new log.
  virtual const std::string& state_directory() const = 0;

  // Of the newest write submitted, durable or not: the position of the last reset, if the state was copied
  // then and has not been confirmed since; else 0.
  virtual raft::LogIndex copied_at() const = 0;

  // Reads entries of [from, to) as they lie on the disk, about `bytes` of them, and verifies each; all of
  // them durable, and never to be replaced. What is cut meanwhile is not missed. Off the loop; `done` is
  // called on it.
  virtual void CheckEntries(raft::LogIndex from, raft::LogIndex to, size_t bytes,
                            absl::AnyInvocable<void(CheckedEntries)> done) = 0;

  // Called on the core loop after a read that answered UNAVAILABLE has been loaded.
  virtual void SetOnEntriesLoaded(std::function<void()> callback) = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_LOG_STORE_H_
