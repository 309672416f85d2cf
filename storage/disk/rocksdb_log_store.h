// The replicated log and the hard state in a RocksDB of their own (docs/formats.md, "raft/").
//
// Thread safety: as LogStore. One thread of the store's own writes and syncs: all writes that wait while a
//                sync runs share one write batch and the next sync. A second one, started when first needed,
//                reads entries that are no longer in memory.
// Ownership:     after destruction nothing is called back. The destructor finishes the write that is running
//                and drops those that wait: their callers were told nothing.
// Survives a crash: every write whose `done` ran with OK; of later ones a prefix.
//
// Split by concern over several files:
//   rocksdb_log_opening.cc  opening, recovery         rocksdb_log_store.cc  writes, on the core loop's side
//   rocksdb_log_reads.cc    reads, the check at rest  rocksdb_log_sync.cc   the log-sync thread
#ifndef CAIRN_STORAGE_DISK_ROCKSDB_LOG_STORE_H_
#define CAIRN_STORAGE_DISK_ROCKSDB_LOG_STORE_H_

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/worker_pool.h"
#include "rocksdb/db.h"
#include "rocksdb/write_batch.h"
#include "storage/disk/log_sizes.h"
#include "storage/disk/log_tail.h"
#include "storage/disk/lost_files.h"
#include "storage/disk/wal_env.h"
#include "storage/ports/log_store.h"

namespace cairn::storage {

// Since opening.
struct LogStats {
  uint64_t syncs = 0;
  uint64_t writes = 0;  // calls of Append; writes / syncs = how many shared one
  uint64_t entries = 0;
  uint64_t bytes = 0;       // of write batches
  uint64_t torn_bytes = 0;  // cut off at the opening: what a power cut left of a write never acknowledged
  absl::Duration sync_time;
  absl::Duration longest_sync;
};

struct RocksDbLogStoreOptions {
  std::string path;
  bool create = false;          // make a new one if there is none; false: refuse
  bool read_only = false;       // to look at one that nobody has open: nothing may be appended or cut
  rocksdb::Env* env = nullptr;  // nullptr: the operating system's
  PostFn post;

  size_t tail_bytes = 32 << 20;    // newest entries kept in memory, once durable
  size_t loaded_bytes = 16 << 20;  // older ones, read for slow followers and kept for a while
  // A sync evicts entries that are older than this, at most once in this time. The newest
  // `lasting_tail_bytes` stay.
  absl::Duration tail_time = absl::Seconds(2);
  size_t lasting_tail_bytes = 1 << 20;

  // Space of cut entries is given back when there are so many, or so many bytes of them.
  uint64_t cut_entries = 64 << 10;
  uint64_t cut_bytes = 32 << 20;

  // RocksDB replaces a larger MANIFEST by a new one, which names each table in about 100 bytes.
  uint64_t most_manifest_bytes = 1 << 20;

  absl::Duration slow_sync = absl::Milliseconds(100);
  std::function<void(absl::Duration)> on_slow_sync;  // optional, on the core loop: a sync took longer
  std::function<void(absl::Duration)> on_sync;       // optional, on the core loop: how long each took
  // On the core loop: a write found the disk full, and waits until there is room. Empty: it fails, and with
  // it all that follow.
  std::function<void(const absl::Status&)> on_full;
  // On the core loop: another program has removed this write-ahead log, and the store has saved its content
  // again. Empty: the store does not look for such losses.
  std::function<void(const std::string& path)> on_wal_replaced;
  LostFiles::FindOther find_other_loss;
  // On the log-sync thread: true while the next start would open another directory than `path`. No write
  // ends meanwhile. Empty: the store does not ask.
  std::function<bool()> is_displaced;
  // Opens whatever is left of a log that has lost data. No member may run on such a log.
  bool salvages = false;
};

class RocksDbLogStore : public LogStore {
 public:
  // Reads and verifies the newest entries, up to tail_bytes of them. Blocks.
  static absl::StatusOr<std::unique_ptr<RocksDbLogStore>> Open(RocksDbLogStoreOptions options);
  ~RocksDbLogStore() override;

  raft::HardState initial_hard_state() const override { return initial_hard_state_; }
  std::vector<raft::Entry> initial_conf_changes() const override { return initial_conf_changes_; }
  void Append(LogWrite write, absl::AnyInvocable<void(absl::Status)> done) override;
  // Whole files of cut entries go in steps (cut_entries, cut_bytes); what lies in a file with entries that
  // are kept stays until that one goes too, unread.
  void Cut(raft::LogIndex last) override;
  uint64_t kept_bytes() const override { return sizes_.total(); }
  void SetOnEntriesLoaded(std::function<void()> callback) override { on_loaded_ = std::move(callback); }

  raft::LogIndex FirstIndex() const override { return first_index_; }
  raft::LogIndex LastIndex() const override { return tail_.last_index(); }
  // Of an entry older than all read since opening: one read of the disk.
  absl::StatusOr<raft::Term> TermAt(raft::LogIndex index) const override;
  // With max_bytes SIZE_MAX, as a rebuild of the state asks, it blocks on the disk instead of answering
  // UNAVAILABLE, for some 64 MiB in one answer: all of them may be more than is kept in memory, and would
  // never be there together.
  // An entry that cannot be read is told once as an error; who asks for it again has it read again.
  absl::StatusOr<std::vector<raft::Entry>> Entries(raft::LogIndex begin, raft::LogIndex end,
                                                   size_t max_bytes) override;

  void CheckEntries(raft::LogIndex from, raft::LogIndex to, size_t bytes,
                    absl::AnyInvocable<void(CheckedEntries)> done) override;

  const std::string& state_directory() const override { return state_directory_; }
  raft::LogIndex copied_at() const override { return copied_at_; }
  // The feature level in the stamp at opening.
  Level initial_level() const { return initial_level_; }
  // Durable on return. Blocks: only before the first Append.
  absl::Status SetStateDirectory(std::string_view name);
  // Raises the number of starts; durable on return. Blocks: only before the first Append.
  absl::StatusOr<DirectoryStart> BeginStart(uint64_t token);

  // Has a lost write-ahead log replaced soon. Returns the path of any other lost file, or nothing. Any
  // thread; blocks.
  std::string FindLostFile();
  // While this is set, writes wait as on a full disk.
  void HoldWrites(bool holds);

  const LogStats& stats() const { return stats_; }

  // Reads every entry kept from the disk, in order; what cannot be decoded comes as the error. Blocks: only
  // before the first Append.
  absl::Status Scan(const std::function<void(const absl::StatusOr<raft::Entry>&)>& visit) const;

 private:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  struct Submitted {
    LogWrite write;
    // What goes with the write, beside what stands in it.
    std::optional<std::pair<raft::LogIndex, raft::Term>> first;  // the log begins behind this position
    raft::LogIndex gone_from;                                    // entries [gone_from, gone_to) are deleted
    raft::LogIndex gone_to;
    std::vector<raft::LogIndex> gone_conf_changes;
    Done done;
  };
  // Older entries that a read has brought in.
  struct Chunk {
    raft::LogIndex begin() const { return entries.front().index; }
    raft::LogIndex end() const { return entries.back().index + 1; }
    std::vector<raft::Entry> entries;
    size_t bytes = 0;
  };
  struct SyncResult {
    absl::Status status;
    uint64_t entries = 0;
    uint64_t bytes = 0;
    absl::Duration took;
  };

  RocksDbLogStore(RocksDbLogStoreOptions options, std::unique_ptr<WalEnv> env,
                  std::unique_ptr<rocksdb::DB> db, std::vector<rocksdb::ColumnFamilyHandle*> families);

  // --- Opening (rocksdb_log_opening.cc) ---
  absl::Status Load();
  absl::Status LoadMeta();
  absl::Status LoadLevelStamp();
  absl::Status LoadTail();
  raft::LogIndex TailBegin() const;
  uint64_t StoredBytes(raft::LogIndex begin, raft::LogIndex end) const;  // of tables, by their indexes
  absl::Status LoadConfChanges();

  // --- The log-sync thread (rocksdb_log_sync.cc) ---
  void RunSyncs();
  SyncResult WriteAndSync(const std::vector<Submitted>& writes, rocksdb::WriteBatch* batch);
  rocksdb::Status WriteWhenThereIsRoom(rocksdb::Status refused, rocksdb::WriteBatch* batch);
  rocksdb::Status WaitWhileDisplaced();
  rocksdb::Status ReplaceLostWals();
  rocksdb::Status LeaveWals();
  // Returns false if the store is closing.
  bool PauseBeforeRetry();
  void AddToBatch(const Submitted& submitted, rocksdb::WriteBatch* batch) const;
  // Any thread.
  void TellOfFullDisk(const rocksdb::Status& refused);
  rocksdb::Status LeaveSomethingToFlush();
  static rocksdb::WriteOptions SyncedWrite();

  // --- Writes, on the core loop (rocksdb_log_store.cc) ---
  void Submit(Submitted submitted);
  void ResetTo(const LogReset& reset, Submitted* submitted);
  void ForgetConfChanges(raft::LogIndex begin, raft::LogIndex end, Submitted* submitted);
  void OnCutDurable(raft::LogIndex last, uint64_t bytes);
  void OnSynced(std::vector<Submitted> writes, const SyncResult& result);
  void EvictDurable();

  // --- Reads, on the core loop (rocksdb_log_reads.cc) ---
  const Chunk* FindChunk(raft::LogIndex index) const;
  void ForgetLoaded();  // entries older than the tail are replaced or emptied
  void StartLoad(raft::LogIndex begin, raft::LogIndex end, size_t max_bytes);
  void OnLoaded(raft::LogIndex begin, uint64_t generation, absl::StatusOr<Chunk> chunk);

  // Any thread. Ends before an entry that cannot be read; an error if that is the first one.
  absl::StatusOr<Chunk> ReadChunk(raft::LogIndex begin, raft::LogIndex end, size_t max_bytes) const;
  CheckedEntries Check(raft::LogIndex from, raft::LogIndex to, size_t bytes) const;

  const RocksDbLogStoreOptions options_;
  const std::unique_ptr<WalEnv> env_;
  const std::unique_ptr<rocksdb::DB> db_;
  LostFiles lost_files_{*db_, options_.find_other_loss};
  const std::unique_ptr<rocksdb::ColumnFamilyHandle> meta_;
  const std::unique_ptr<rocksdb::ColumnFamilyHandle> log_;

  // Set by Load, constant afterwards.
  raft::HardState initial_hard_state_;
  std::vector<raft::Entry> initial_conf_changes_;

  // The core loop's.
  raft::LogIndex first_index_{1};
  raft::Term term_before_first_;
  std::string state_directory_;
  raft::LogIndex copied_at_;
  Level initial_level_ = Level::kFirstRelease;
  std::vector<raft::LogIndex> conf_changes_;  // where the entries of that type are; ascending
  LogTail tail_;
  raft::LogIndex aging_;  // the last durable index at `aging_since_`
  std::chrono::steady_clock::time_point aging_since_;
  LogSizes sizes_;
  raft::LogIndex trimmed_to_;            // space was given back up to here
  uint64_t untrimmed_bytes_ = 0;         // cut since then
  std::deque<raft::LogIndex> unsynced_;  // first index of each write with entries that is not durable yet
  std::list<Chunk> chunks_;              // the newest read first
  std::vector<raft::LogIndex> loading_;  // where the reads under way begin
  uint64_t generation_ = 0;              // grows when entries older than the tail are replaced or emptied
  std::map<raft::LogIndex, absl::Status> failed_loads_;  // by the first entry; until somebody is told
  std::function<void()> on_loaded_;
  LogStats stats_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // what is posted may come after the end

  // Between the core loop and the log-sync thread.
  std::mutex mutex_;
  std::condition_variable submitted_;
  std::vector<Submitted> queue_;  // guarded by mutex_
  bool stop_ = false;             // guarded by mutex_
  bool holds_writes_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_lost_wal_ ABSL_GUARDED_BY(mutex_) = false;
  std::atomic<bool> found_disk_full_ = false;  // since the last write ended

  std::thread sync_thread_;
  WorkerPool reader_;  // last: its work uses the rest
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_ROCKSDB_LOG_STORE_H_
