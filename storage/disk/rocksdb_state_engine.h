// The replicated state's engine on RocksDB (docs/formats.md, "state.N/db/"): no write-ahead log, atomic
// flushes.
//
// Thread safety: as StateEngine. Flushes and compactions run on threads of the engine's own, started when
//                first needed; RocksDB has its own.
// Ownership:     after destruction nothing is called back. Iterators and batches must be gone before. A clean
//                end flushes what is in memory.
// Survives a crash: everything written before the last completed flush, possibly more; always whole writes, a
//                   prefix of them.
#ifndef CAIRN_STORAGE_DISK_ROCKSDB_STATE_ENGINE_H_
#define CAIRN_STORAGE_DISK_ROCKSDB_STATE_ENGINE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/worker_pool.h"
#include "rocksdb/db.h"
#include "storage/disk/lost_files.h"
#include "storage/ports/post.h"
#include "storage/ports/state_engine.h"

namespace cairn::storage {

struct RocksDbStateEngineOptions {
  std::string path;
  bool create = false;          // make a new one; false: refuse if there is none
  bool read_only = false;       // look at one that nobody has open, or at a copy: nothing in it changes
  rocksdb::Env* env = nullptr;  // nullptr: the operating system's
  PostFn post;

  // On the core loop: an error in the background that writing again cannot mend. The member must end. A full
  // disk is none: writes answer UNAVAILABLE until there is room. Nor is damage that a compaction meets: from
  // then on writes answer DATA_LOSS.
  std::function<void(absl::Status)> on_fatal;

  // Where the end of the list of files is damaged, the state from before that may do as well: asked of it,
  // opened for reading, while everything is still there. An error refuses the start and changes nothing.
  // Empty: it will do.
  std::function<absl::Status(const StateEngine& earlier)> accept_earlier;

  LostFiles::FindOther find_other_loss;

  size_t block_cache_bytes = 64 << 20;
  size_t memtable_bytes = 16 << 20;  // of all families; a flush starts by itself when they are full
  uint64_t background_bytes_per_second = 64 << 20;  // of flushes; compactions have a quarter beside
  int max_open_files = 256;
  // Of the list of files, which is part of every snapshot and read through at each start. It grows with each
  // flush until it is written anew; rarely, since RocksDB 7.8 may lose it where that fails (its pull
  // request 12865).
  size_t most_manifest_bytes = 64 << 20;
  // From so many small tables on those of the events are merged.
  size_t most_small_tables = 1000;

  // Tests observe flushes and pause writes through these. The comparator must order keys bytewise.
  std::shared_ptr<rocksdb::EventListener> listener;
  const rocksdb::Comparator* comparator = nullptr;
};

class RocksDbStateEngine : public StateEngine {
 public:
  // Blocks.
  static absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> Open(RocksDbStateEngineOptions options);
  ~RocksDbStateEngine() override;

  std::unique_ptr<StateBatch> NewBatch() override;
  absl::Status Write(StateBatch& batch) override;
  absl::Status Get(Family family, std::string_view key, ReadTier tier, std::string* value) const override;
  std::vector<absl::Status> MultiGet(Family family, std::span<const std::string_view> keys, ReadTier tier,
                                     std::vector<std::string>* values) const override;
  std::unique_ptr<StateIterator> Scan(Family family, std::string_view begin,
                                      std::string_view end) const override;
  std::unique_ptr<StateIterator> LongScan(Family family, std::string_view begin,
                                          std::string_view end) const override;
  void Flush(absl::AnyInvocable<void(absl::Status)> done) override;
  void CompactRange(Family family, std::string_view begin, std::string_view end,
                    absl::AnyInvocable<void(absl::Status)> done) override;
  uint64_t disk_bytes() const override;

  // Makes `directory` a copy of what was written before the call: flushed first, hard links for the most
  // part. From any thread; blocks; writers go on.
  absl::Status CopyTo(const std::string& directory) const;
  // Nothing is called back any more. After it the engine may be destroyed on another thread.
  void Detach() { alive_.reset(); }
  // As LostFiles::Find(). From the first call on, flushes are UNAVAILABLE while a file is lost.
  std::string FindLostFile() const;
  // Reads every block of every table. Blocks.
  absl::Status VerifyChecksums() const;

 private:
  class BackgroundWatch;
  using Families = std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount>;

  RocksDbStateEngine(const RocksDbStateEngineOptions& options, std::shared_ptr<bool> alive,
                     std::shared_ptr<BackgroundWatch> watch, rocksdb::DB* db,
                     const std::vector<rocksdb::ColumnFamilyHandle*>& handles);

  absl::Status Prepare(const RocksDbStateEngineOptions& options);
  void TouchAllFamilies(StateBatch* batch) const;
  rocksdb::Status FlushAll() const;  // atomically; blocks
  void TendTables() const;
  bool CanReadEvents() const;  // reads all of them; blocks
  rocksdb::Status CompactTables(Family family, std::string_view begin, std::string_view end) const;  // blocks
  rocksdb::ColumnFamilyHandle* handle(Family family) const { return families_[static_cast<size_t>(family)]; }

  const PostFn post_;
  std::shared_ptr<bool> alive_;  // what is posted may come after the end
  const std::shared_ptr<BackgroundWatch> watch_;
  const std::unique_ptr<rocksdb::DB> db_;
  mutable LostFiles lost_files_;
  mutable std::atomic<bool> is_watched_ = false;       // FindLostFile() has been called.
  rocksdb::ColumnFamilyHandle* const default_family_;  // destroyed by the destructor, like families_
  Families families_{};
  const size_t most_small_tables_;
  mutable std::atomic<bool> cancel_compaction_{false};
  mutable std::atomic<bool> merging_{false};
  std::string newest_event_;  // the greatest key ever put there, or that of the newest one found at opening

  mutable std::mutex flushing_;  // held while the engine's threads flush; never on the loop
  // Two, so that a flush never waits behind a compaction.
  WorkerPool flusher_;
  mutable WorkerPool compactor_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_ROCKSDB_STATE_ENGINE_H_
