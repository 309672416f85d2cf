// One member's storage on a disk that fails, and what it has promised so far: after a crash at any operation
// it must open again and have kept every promise.
//
// The log's entries are the same for everybody: what entry i does depends on i alone. So one table of state
// hashes, made once in memory, says what the state must be at each index, whoever applied it.
#ifndef CAIRN_TESTS_UNIT_STORAGE_DISK_CRASH_WORLD_H_
#define CAIRN_TESTS_UNIT_STORAGE_DISK_CRASH_WORLD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/member_storage.h"
#include "tests/unit/storage/disk/fault_fs.h"
#include "tests/unit/storage/disk/manual_loop.h"

namespace cairn::storage {

inline constexpr uint64_t kHistoryEnd = 400;  // entries of the common history

raft::Entry HistoryEntry(uint64_t index);
// The state's hash after each index, from 0.
const std::vector<uint64_t>& HistoryHashes();

// A snapshot of the common history at an index, in a directory of its own.
class PreparedSnapshot {
 public:
  PreparedSnapshot(const std::string& directory, uint64_t index);
  const std::shared_ptr<SnapshotSource>& source() const { return source_; }

 private:
  std::shared_ptr<SnapshotSource> source_;
};

struct Promises {
  uint64_t acknowledged = 0;  // last index that is durable, as far as Raft was told
  uint64_t voted = 0;         // newest term voted in
  uint64_t flushed = 0;       // index that the state must have kept
  uint64_t cut = 0;           // nothing above it may be missing
  bool replaced = false;      // entries of another leader may be the newest
};

// Every step answers false when the disk failed it: the run is over then.
class CrashWorld {
 public:
  CrashWorld(std::string directory, const std::map<uint64_t, PreparedSnapshot>& snapshots,
             Promises promises = {});
  ~CrashWorld();

  FaultFs& fs() { return *fs_; }
  // From the next opening on the log waits for room on a full disk, as a member's does.
  void WaitForRoom() { waits_for_room_ = true; }
  const Promises& promises() const { return promises_; }

  bool Open();
  void Close();
  bool Restart();  // in order

  bool Append(uint64_t count);  // of the history; waits until durable
  bool AppendUnawaited(uint64_t count);
  // Entries of another leader from `index` on, then the history's again (Raft §5.3). None was applied.
  bool ReplaceFrom(uint64_t index);
  bool Vote(uint64_t term);
  bool Apply(uint64_t to);
  bool Flush();
  bool Cut(uint64_t last);
  bool RemoveHistory();  // what compaction left
  bool TakeSnapshot();
  bool WriteCheckpoint();  // of the index; restarts
  bool ReceiveHalf(uint64_t snapshot);
  bool Install(uint64_t snapshot);      // receives what is missing, loads, resets the log, switches
  bool LoadAndDrop(uint64_t snapshot);  // up to the load

  // After a crash and Open(): what was broken, or nothing. Then goes on a little: what cannot be gone on from
  // is broken too.
  std::optional<std::string> Check();

  // What Open() said.
  const absl::Status& open_status() const { return open_status_; }

 private:
  bool Submit(LogWrite write, bool wait);
  bool Receive(uint64_t snapshot, std::shared_ptr<SnapshotSink>* sink);
  bool Load(uint64_t snapshot, std::string* directory);
  uint64_t last() const { return storage_.log->LastIndex().value(); }

  const std::string directory_;
  const std::map<uint64_t, PreparedSnapshot>& snapshots_;
  const std::shared_ptr<FaultFs> fs_;
  const std::unique_ptr<rocksdb::Env> env_;
  ManualLoop loop_;
  MemberStorage storage_;
  absl::Status open_status_;
  bool waits_for_room_ = false;
  uint64_t snapshot_ids_ = 0;
  uint64_t checkpoint_min_events_ = 1 << 30;  // none unless the run asks for it

  Promises promises_;
};

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_DISK_CRASH_WORLD_H_
