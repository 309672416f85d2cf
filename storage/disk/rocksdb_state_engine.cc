#include "storage/disk/rocksdb_state_engine.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <limits>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "common/held_directory.h"
#include "rocksdb/cache.h"
#include "rocksdb/convenience.h"
#include "rocksdb/listener.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/write_batch.h"
#include "storage/disk/gradual_delete.h"
#include "storage/disk/read_ahead.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/disk/steady_rate_limiter.h"
#include "storage/disk/table_choice.h"
#include "storage/disk/torn_wal.h"
#include "storage/ports/coding.h"

#ifdef _GLIBCXX_TSAN
// cmake/CairnFlags.cmake turns off abseil's macros for these functions of ThreadSanitizer.
extern "C" void AnnotateIgnoreWritesBegin(const char* file, int line);
extern "C" void AnnotateIgnoreWritesEnd(const char* file, int line);
#endif

namespace cairn::storage {
namespace {

// Hides the write from ThreadSanitizer. RocksDB orders it before another thread's flush with atomics, which
// the sanitizer cannot see in an uninstrumented library. A suppression would need the write's stack, which
// the sanitizer often has lost.
rocksdb::Status WriteToMemtables(rocksdb::DB& db, const rocksdb::WriteOptions& options,
                                 rocksdb::WriteBatch* batch) {
#ifdef _GLIBCXX_TSAN
  AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
  const absl::Cleanup end = [] { AnnotateIgnoreWritesEnd(__FILE__, __LINE__); };
#endif
  return db.Write(options, batch);
}

constexpr uint32_t kStateDatabaseFormat = 1;
constexpr uint64_t kTableBytes = 32 << 20;
constexpr uint64_t kSmallTableBytes = kTableBytes / 8;  // on average
// Flushed tables stay on level 0 while a compaction is under way, and from 20 there on RocksDB refuses
// writes.
constexpr size_t kManyFlushedTables = 6;
constexpr std::chrono::milliseconds kBusyTablesPause{10};
constexpr size_t kManyKeys = 16;  // of one MultiGet
constexpr std::array<const char*, kFamilyCount> kFamilyNames = {"events", "meta", "lease"};

rocksdb::Options DatabaseOptions(const RocksDbStateEngineOptions& options) {
  rocksdb::Options db(CommonDbOptions(options.env), rocksdb::ColumnFamilyOptions());
  db.create_if_missing = options.create;
  db.create_missing_column_families = options.create;
  db.atomic_flush = true;
  db.db_write_buffer_size = options.memtable_bytes;
  db.max_open_files = options.max_open_files;
  db.max_manifest_file_size = options.most_manifest_bytes;
  db.rate_limiter =
      std::make_shared<SteadyRateLimiter>(static_cast<int64_t>(options.background_bytes_per_second));
  if (options.listener != nullptr) db.listeners.push_back(options.listener);
  return db;
}

rocksdb::ColumnFamilyOptions FamilyOptions(const RocksDbStateEngineOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table = CommonTableOptions();
  table.block_cache = cache;
  table.block_size = 8 << 10;
  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (options.comparator != nullptr) family.comparator = options.comparator;
  family.compression = rocksdb::kNoCompression;
  family.write_buffer_size = options.memtable_bytes;
  family.max_write_buffer_number = 3;
  // Every family always has a memtable that is written to: its first block must not count much against the
  // memory of all.
  family.arena_block_size = options.memtable_bytes / 64;
  // Events come in the order of their keys: a flushed file is moved from level 0 to level 1, once, and
  // rewritten only when CompactRange or deleted history asks for it.
  family.target_file_size_base = kTableBytes;
  family.max_bytes_for_level_base = uint64_t{1} << 40;
  return family;
}

class RocksDbStateBatch : public StateBatch {
 public:
  explicit RocksDbStateBatch(const std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount>& families)
      : families_(families) {}

  // A batch in memory without a size limit refuses nothing: the statuses are always OK.
  void Put(Family family, std::string_view key, std::string_view value) override {
    batch_.Put(Touch(family), ToSlice(key), ToSlice(value));
    if (family == Family::kEvents && key > newest_event_) newest_event_ = key;
  }
  void Delete(Family family, std::string_view key) override { batch_.Delete(Touch(family), ToSlice(key)); }
  void Clear() override {
    batch_.Clear();
    touched_ = {};
    newest_event_.clear();
  }
  size_t size_bytes() const override { return batch_.GetDataSize(); }

  rocksdb::WriteBatch* batch() { return &batch_; }
  bool touches(Family family) const { return touched_[static_cast<size_t>(family)]; }
  std::string_view newest_event() const { return newest_event_; }  // the greatest key put there, or empty

 private:
  rocksdb::ColumnFamilyHandle* Touch(Family family) {
    touched_[static_cast<size_t>(family)] = true;
    return families_[static_cast<size_t>(family)];
  }

  const std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount> families_;
  rocksdb::WriteBatch batch_;
  std::array<bool, kFamilyCount> touched_{};
  std::string newest_event_;
};

class RocksDbStateIterator : public StateIterator {
 public:
  RocksDbStateIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, std::string_view begin,
                       std::string_view end)
      : end_(end), end_slice_(end_) {
    rocksdb::ReadOptions read = ScanOptions();
    read.fill_cache = false;  // a long scan would push out what is read again and again
    if (!end_.empty()) read.iterate_upper_bound = &end_slice_;
    at_.reset(db->NewIterator(read, family));
    at_->Seek(ToSlice(begin));
  }

  bool Valid() const override { return at_->Valid(); }
  void Next() override { at_->Next(); }
  std::string_view key() const override { return ToView(at_->key()); }
  std::string_view value() const override { return ToView(at_->value()); }
  absl::Status status() const override { return FromRocksDb(at_->status(), "scanning the state"); }

 private:
  const std::string end_;
  const rocksdb::Slice end_slice_;
  std::unique_ptr<rocksdb::Iterator> at_;
};

rocksdb::ReadOptions ReadOptionsFor(ReadTier tier) {
  rocksdb::ReadOptions read;
  if (tier == ReadTier::kMemoryOnly) read.read_tier = rocksdb::kBlockCacheTier;
  read.fill_cache = tier != ReadTier::kOnce;
  return read;
}

// Reads ascending keys with one iterator while they lie close together, as keys that were written together
// do. A step of the iterator costs far less than a lookup. Returns how many of the first keys it has read.
size_t ReadNeighbours(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, ReadTier tier,
                      std::span<const std::string_view> keys, std::string* values) {
  constexpr int kMostSteps = 8;
  constexpr size_t kFreeSeeks = 2;
  rocksdb::ReadOptions read = ReadOptionsFor(tier);
  read.ignore_range_deletions = true;
  read.max_skippable_internal_keys = 64;  // Compacted history can be a long run of deletions.
  const std::unique_ptr<rocksdb::Iterator> at(db.NewIterator(read, family));
  size_t done = 0;
  for (size_t seeks = 0; done < keys.size(); ++done) {
    const rocksdb::Slice key = ToSlice(keys[done]);
    for (int steps = 0; steps < kMostSteps && at->Valid() && at->key().compare(key) < 0; ++steps) at->Next();
    if (!at->Valid() || at->key() != key) {
      if (++seeks > kFreeSeeks + done / 2) break;  // Lookups are cheaper for scattered keys.
      at->Seek(key);
      if (!at->Valid() || at->key() != key) break;
    }
    values[done].assign(at->value().data(), at->value().size());
  }
  return done;
}

absl::Status ReadStatus(const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  if (status.IsNotFound()) return absl::NotFoundError("no such key");
  if (status.IsIncomplete()) return absl::UnavailableError("not in memory");
  return FromRocksDb(status, "reading the state");
}

// Cuts the list of files before its first torn or damaged record, if the state from before that record will
// do. Opening for writing removes the tables that the list does not name, so that state is first opened
// read-only.
absl::Status CutDamagedManifest(const RocksDbStateEngineOptions& options, rocksdb::Env* env,
                                const TornFile& damaged) {
  const std::string& path = damaged.path;
  if (options.read_only) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " is damaged in its last ", damaged.torn_bytes,
                     " bytes: start the member once, it goes on from before them, also without a quorum"));
  }
  const std::string aside = path + ".damaged";
  env->DeleteFile(aside).PermitUncheckedError();  // of a start that a crash ended
  absl::Status status = FromRocksDb(env->LinkFile(path, aside), absl::StrCat("keeping ", path, " aside"));
  if (status.ok()) status = CutTorn(env, damaged);
  if (!status.ok()) return status;
  RocksDbStateEngineOptions look = options;
  look.read_only = true;
  look.create = false;
  const absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> earlier = RocksDbStateEngine::Open(look);
  status = earlier.status();
  if (status.ok() && options.accept_earlier) status = options.accept_earlier(**earlier);
  if (status.ok()) {
    env->DeleteFile(aside).PermitUncheckedError();
  } else {
    absl::Status back = FromRocksDb(env->RenameFile(aside, path), absl::StrCat("putting ", path, " back"));
    if (!back.ok()) return back;
    return {status.code(),
            absl::StrCat(path, " is damaged from byte ", damaged.whole_bytes, " on: ", status.message())};
  }
  return status;
}

}  // namespace

// Tells of errors in the background after which the database can no longer be trusted to write. From a full
// disk it recovers by itself.
class RocksDbStateEngine::BackgroundWatch : public rocksdb::EventListener {
 public:
  BackgroundWatch(PostFn post, std::function<void(absl::Status)> on_fatal, std::weak_ptr<bool> alive,
                  std::shared_ptr<SteadyRateLimiter> limiter)
      : post_(std::move(post)),
        on_fatal_(std::move(on_fatal)),
        alive_(std::move(alive)),
        limiter_(std::move(limiter)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status* error) override {
    // A compaction that finds no room must leave no error. RocksDB 7.8 would fail the next flush with it, and
    // never take a write again (its pull request 11872). The price is that the compaction retries every
    // second, also while it still cannot fit.
    if (error->IsNoSpace() && error->severity() < rocksdb::Status::kHardError) {
      *error = rocksdb::Status::OK();
      return;
    }
    SetError(*error);
    // Once it has met damage it takes no write, and says so: the member can be rebuilt.
    if (error->IsNoSpace() || error->IsCorruption() || !on_fatal_) return;
    post_([alive = alive_, on_fatal = on_fatal_, status = FromRocksDb(*error, "writing the state")] {
      if (!alive.expired()) on_fatal(status);
    });
  }
  void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) override {
    if (info.new_bg_error.ok()) SetError(rocksdb::Status::OK());
  }
  // A memtable that is full before the previous one is flushed shows that writers will soon have to wait.
  void OnMemTableSealed(const rocksdb::MemTableInfo& info) override {
    if (info.cf_name != kFamilyNames[0]) return;
    const std::lock_guard lock(mutex_);
    limiter_->HurryFlushes(std::exchange(sealed_from_, info.first_seqno) > flushed_);
  }
  // RocksDB calls this on the thread that flushes.
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override {
    SkipPerfCounters();
  }
  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) override {
    SetFlushed(info.largest_seqno);
    if (info.cf_name == kFamilyNames[0]) SetFlushedTables(flushed_tables_ + 1);
  }
  // Of events, on level 0: as counted now and then, and what has been flushed since.
  void SetFlushedTables(size_t tables) {
    flushed_tables_ = tables;
    limiter_->HurryCompactions(tables >= kManyFlushedTables);
  }

  // All families are flushed at once: one of them tells for all.
  void SetFlushed(rocksdb::SequenceNumber last) {
    const std::lock_guard lock(mutex_);
    flushed_ = std::max(flushed_, last);
    changed_.notify_all();
  }
  // Nobody is to wait any more.
  void End() {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    changed_.notify_all();
  }

  // Why nothing is flushed at present, or OK.
  rocksdb::Status error() const {
    const std::lock_guard lock(mutex_);
    return error_;
  }
  // Until everything up to `last` is flushed, or cannot be.
  rocksdb::Status AwaitFlushed(rocksdb::SequenceNumber last) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return flushed_ >= last || !error_.ok() || ended_; });
    if (flushed_ >= last) return rocksdb::Status::OK();
    return error_.ok() ? rocksdb::Status::ShutdownInProgress() : error_;
  }

 private:
  void SetError(const rocksdb::Status& error) {
    const std::lock_guard lock(mutex_);
    error_ = error;
    changed_.notify_all();
  }

  const PostFn post_;
  const std::function<void(absl::Status)> on_fatal_;
  const std::weak_ptr<bool> alive_;
  const std::shared_ptr<SteadyRateLimiter> limiter_;
  std::atomic<size_t> flushed_tables_{0};
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  rocksdb::Status error_;                    // guarded by mutex_, as all below
  rocksdb::SequenceNumber flushed_ = 0;      // of the newest write that is in a table
  rocksdb::SequenceNumber sealed_from_ = 0;  // the first write of the newest full memtable
  bool ended_ = false;
};

absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> RocksDbStateEngine::Open(
    RocksDbStateEngineOptions options) {
  SkipPerfCounters();
  auto alive = std::make_shared<bool>(true);
  const std::shared_ptr<rocksdb::Cache> cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> families = {
      {rocksdb::kDefaultColumnFamilyName, FamilyOptions(options, cache)}};
  for (const char* name : kFamilyNames) families.emplace_back(name, FamilyOptions(options, cache));
  // Every commit rewrites the rows `state` and `families`. A hint for each saves a search of the memtable.
  families[1 + static_cast<size_t>(Family::kMeta)].options.memtable_insert_with_hint_prefix_extractor.reset(
      rocksdb::NewFixedPrefixTransform(2));
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  rocksdb::Options db_options = DatabaseOptions(options);
  const auto watch =
      std::make_shared<BackgroundWatch>(options.post, options.on_fatal, alive,
                                        std::static_pointer_cast<SteadyRateLimiter>(db_options.rate_limiter));
  db_options.listeners.push_back(watch);
  const auto open = [&] {
    return options.read_only ? rocksdb::DB::OpenForReadOnly(db_options, options.path, families, &handles, &db)
                             : rocksdb::DB::Open(db_options, options.path, families, &handles, &db);
  };
  const absl::StatusOr<std::optional<TornFile>> found = FindDamagedManifest(db_options.env, options.path);
  if (!found.ok() && !options.create) return WithRealPaths(found.status());
  const std::optional<TornFile> damaged = found.value_or(std::nullopt);
  // RocksDB overlooks some damage. It would then remove tables, or skip records and use later ones.
  const bool cut_first = damaged && !options.create && (!options.read_only || damaged->SpansBlocks());
  rocksdb::Status opened = cut_first ? rocksdb::Status::Corruption() : open();
  if (damaged && opened.IsCorruption()) {
    if (absl::Status cut = CutDamagedManifest(options, db_options.env, *damaged); !cut.ok())
      return WithRealPaths(cut);
    opened = open();
  }
  if (!opened.ok()) return FromFailedOpen(opened, absl::StrCat("opening the state in ", options.path));
  std::unique_ptr<RocksDbStateEngine> engine(
      new RocksDbStateEngine(options, std::move(alive), watch, db, handles));
  if (absl::Status status = engine->Prepare(options); !status.ok()) return status;
  return engine;
}

RocksDbStateEngine::RocksDbStateEngine(const RocksDbStateEngineOptions& options, std::shared_ptr<bool> alive,
                                       std::shared_ptr<BackgroundWatch> watch, rocksdb::DB* db,
                                       const std::vector<rocksdb::ColumnFamilyHandle*>& handles)
    : post_(options.post),
      alive_(std::move(alive)),
      watch_(std::move(watch)),
      db_(db),
      lost_files_(*db_, options.find_other_loss),
      default_family_(handles[0]),
      most_small_tables_(options.most_small_tables) {
  for (int i = 0; i < kFamilyCount; ++i) families_[i] = handles[i + 1];
  watch_->SetFlushed(db_->GetLatestSequenceNumber());
}

RocksDbStateEngine::~RocksDbStateEngine() {
  // The workers use the database: they end first. Then the handles, then (as a member) the database.
  watch_->End();
  flusher_.Stop();
  cancel_compaction_ = true;
  // Flushes what is in memory, then ends the compaction: after an error in the background nothing else would
  // (tried: it is tried again every second, for ever).
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/false);
  compactor_.Stop();
  db_->DestroyColumnFamilyHandle(default_family_);
  for (rocksdb::ColumnFamilyHandle* family : families_) db_->DestroyColumnFamilyHandle(family);
}

absl::Status RocksDbStateEngine::Prepare(const RocksDbStateEngineOptions& options) {
  if (options.create && db_->GetLatestSequenceNumber() == 0) {
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    if (absl::Status status = StampFormat(db_.get(), write, kStateDatabaseFormat); !status.ok())
      return status;
    std::vector<rocksdb::ColumnFamilyHandle*> all(families_.begin(), families_.end());
    all.push_back(default_family_);
    absl::Status flushed = FromRocksDb(db_->Flush(rocksdb::FlushOptions(), all), "making the state database");
    if (!flushed.ok()) return flushed;
  }
  const std::unique_ptr<rocksdb::Iterator> events(db_->NewIterator(ScanOptions(), handle(Family::kEvents)));
  events->SeekToLast();
  if (events->Valid()) newest_event_ = events->key().ToString();
  if (absl::Status status = FromRocksDb(events->status(), "looking for the newest event"); !status.ok())
    return status;
  return CheckFormat(db_.get(), options.path, kStateDatabaseFormat);
}

std::unique_ptr<StateBatch> RocksDbStateEngine::NewBatch() {
  return std::make_unique<RocksDbStateBatch>(families_);
}

// RocksDB before 8.1 (its pull request 11148) leaves a family out of an atomic flush that was empty when the
// flush was asked for, also if it has been written to by the time the flush begins: after a crash that family
// alone would lack what the others have. So none is ever empty beside others: a write deletes a key that is
// never there in each family it leaves alone.
void RocksDbStateEngine::TouchAllFamilies(StateBatch* batch) const {
  auto& writes = static_cast<RocksDbStateBatch&>(*batch);
  for (Family family : {Family::kMeta, Family::kLease}) {
    if (!writes.touches(family)) writes.Delete(family, "");
  }
  if (writes.touches(Family::kEvents)) return;
  // Behind the newest event, so that tables still follow one another without overlap and are moved, not
  // rewritten; another key every few thousand writes, so that neighbours rarely share one.
  std::array<char, sizeof(uint64_t)> serial;
  StoreBig64(serial.data(), db_->GetLatestSequenceNumber() >> 12);
  writes.Delete(Family::kEvents, newest_event_ + std::string(serial.data(), serial.size()));
}

absl::Status RocksDbStateEngine::Write(StateBatch& batch) {
  rocksdb::WriteOptions write;
  write.disableWAL = true;
  write.no_slowdown = true;
  auto& writes = static_cast<RocksDbStateBatch&>(batch);
  TouchAllFamilies(&batch);
  const rocksdb::Status status = WriteToMemtables(*db_, write, writes.batch());
  if (status.ok()) {
    if (writes.newest_event() > newest_event_) newest_event_ = writes.newest_event();
    return absl::OkStatus();
  }
  if (status.IsNoSpace())
    return absl::UnavailableError(absl::StrCat("the disk is full: ", status.ToString()));
  return FromRocksDb(status, "writing the state");
}

absl::Status RocksDbStateEngine::Get(Family family, std::string_view key, ReadTier tier,
                                     std::string* value) const {
  if (tier == ReadTier::kMemoryOnly) {
    // Get() answers OK without a value where the table itself is not open (tried); this says so.
    bool found = false;
    if (!db_->KeyMayExist(ReadOptionsFor(tier), handle(family), ToSlice(key), value, &found)) {
      return absl::NotFoundError("no such key");
    }
    return found ? absl::OkStatus() : absl::UnavailableError("not in memory");
  }
  rocksdb::PinnableSlice pinned(value);
  const rocksdb::Status status = db_->Get(ReadOptionsFor(tier), handle(family), ToSlice(key), &pinned);
  if (status.ok() && pinned.IsPinned()) value->assign(pinned.data(), pinned.size());
  return ReadStatus(status);
}

std::vector<absl::Status> RocksDbStateEngine::MultiGet(Family family, std::span<const std::string_view> keys,
                                                       ReadTier tier,
                                                       std::vector<std::string>* values) const {
  values->resize(keys.size());
  const bool many = keys.size() >= kManyKeys;
  const size_t first = many ? ReadNeighbours(*db_, handle(family), tier, keys, values->data()) : 0;
  std::vector<absl::Status> statuses(first);
  statuses.reserve(keys.size());
  if (tier == ReadTier::kMemoryOnly) {
    // RocksDB's MultiGet reads blocks from the disk whatever the tier says (tried).
    for (size_t i = first; i < keys.size(); ++i) {
      // After one miss, the caller reads from the disk anyway, and another thread can do the rest.
      const bool missed = many && i > 0 && absl::IsUnavailable(statuses.back());
      statuses.push_back(missed ? statuses.back() : Get(family, keys[i], tier, &(*values)[i]));
    }
    return statuses;
  }
  std::vector<rocksdb::Slice> slices;
  for (std::string_view key : keys.subspan(first)) slices.push_back(ToSlice(key));
  std::vector<rocksdb::PinnableSlice> pinned(slices.size());
  std::vector<rocksdb::Status> found(slices.size());
  db_->MultiGet(ReadOptionsFor(tier), handle(family), slices.size(), slices.data(), pinned.data(),
                found.data(),
                /*sorted_input=*/true);
  for (size_t i = 0; i < slices.size(); ++i) {
    statuses.push_back(ReadStatus(found[i]));
    if (found[i].ok()) (*values)[first + i].assign(pinned[i].data(), pinned[i].size());
  }
  return statuses;
}

std::unique_ptr<StateIterator> RocksDbStateEngine::Scan(Family family, std::string_view begin,
                                                        std::string_view end) const {
  return std::make_unique<RocksDbStateIterator>(db_.get(), handle(family), begin, end);
}

std::unique_ptr<StateIterator> RocksDbStateEngine::LongScan(Family family, std::string_view begin,
                                                            std::string_view end) const {
  return ReadAhead(Scan(family, begin, end));
}

rocksdb::Status RocksDbStateEngine::FlushAll() const {
  // A flush that is asked for after another has failed, and before the database has recovered, keeps it from
  // recovering for ever (RocksDB's pull request 11872).
  const std::lock_guard one_at_a_time(flushing_);
  rocksdb::Status status = watch_->error();
  if (!status.ok()) return status;
  // A failed flush would end the member, which may hold the last readable copy of the data.
  if (const std::string lost = is_watched_ ? lost_files_.Find() : ""; !lost.empty())
    return rocksdb::Status::TryAgain(lost + " is missing or was replaced");
  const rocksdb::SequenceNumber last = db_->GetLatestSequenceNumber();
  status = db_->Flush(rocksdb::FlushOptions(), {default_family_, families_[0], families_[1], families_[2]});
  // RocksDB before 8.9 (its pull request 11991) only begins it once it has recovered from a full disk.
  if (status.ok()) status = watch_->AwaitFlushed(last);
  if (status.ok()) TendTables();
  return status;
}

// Many that wait on level 0 make compactions hurry. Behind that the tables of events, which follow one
// another, are moved down, never merged: each backup flushes what little there is, and in the end there would
// be more of them than a snapshot may have.
void RocksDbStateEngine::TendTables() const {
  rocksdb::ColumnFamilyMetaData events;
  db_->GetColumnFamilyMetaData(handle(Family::kEvents), &events);
  watch_->SetFlushedTables(events.levels[0].files.size());
  const bool many =
      events.file_count > most_small_tables_ && events.size / events.file_count < kSmallTableBytes;
  if (!many || merging_.exchange(true)) return;
  compactor_.Post([this] {
    // What a compaction cannot read ends all writing, and nobody needs this one. merging_ stays: it is not
    // tried again before the next start.
    if (!CanReadEvents()) return;
    // An error is told to writers, and the next flush looks again.
    CompactTables(Family::kEvents, {}, {}).PermitUncheckedError();
    merging_ = false;
  });
}

bool RocksDbStateEngine::CanReadEvents() const {
  rocksdb::ReadOptions read = ScanOptions();
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(read, handle(Family::kEvents)));
  at->SeekToFirst();
  while (at->Valid() && !cancel_compaction_) at->Next();
  return at->status().ok();
}

// Uses CompactFiles, which never flushes. DB::CompactRange may flush, and before RocksDB 8.1 it chooses the
// families without waiting for a running write. That flush stores half of the write.
rocksdb::Status RocksDbStateEngine::CompactTables(Family family, std::string_view begin,
                                                  std::string_view end) const {
  SkipPerfCounters();
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  options.output_file_size_limit = kTableBytes;
  rocksdb::ColumnFamilyMetaData tables;
  db_->GetColumnFamilyMetaData(handle(family), &tables);
  const TableRange range{begin, end, NewestTable(tables)};
  TableChoice choice = ChooseTables(tables, range);
  while (!choice.names.empty()) {
    if (cancel_compaction_) return rocksdb::Status::ShutdownInProgress();
    if (rocksdb::Status error = watch_->error(); !error.ok()) return error;
    rocksdb::Status status = db_->CompactFiles(options, handle(family), choice.names, choice.output_level);
    if (status.IsAborted()) std::this_thread::sleep_for(kBusyTablesPause);  // Another compaction has a table.
    db_->GetColumnFamilyMetaData(handle(family), &tables);
    const TableChoice tried = std::exchange(choice, ChooseTables(tables, range));
    const bool was_outdated = status.IsInvalidArgument() && choice != tried;  // A table has moved or is gone.
    if (!status.ok() && !status.IsAborted() && !was_outdated) return status;
  }
  return rocksdb::Status::OK();
}

void RocksDbStateEngine::Flush(absl::AnyInvocable<void(absl::Status)> done) {
  flusher_.Post([this, alive = std::weak_ptr<bool>(alive_), done = std::move(done)]() mutable {
    absl::Status status = FromRocksDb(FlushAll(), "flushing the state");
    post_([alive, done = std::move(done), status = std::move(status)]() mutable {
      if (!alive.expired()) done(std::move(status));
    });
  });
}

void RocksDbStateEngine::CompactRange(Family family, std::string_view begin, std::string_view end,
                                      absl::AnyInvocable<void(absl::Status)> done) {
  compactor_.Post([this, alive = std::weak_ptr<bool>(alive_), family, begin = std::string(begin),
                   end = std::string(end), done = std::move(done)]() mutable {
    rocksdb::Status status = FlushAll();  // Only deletions in tables give space back.
    if (status.ok()) status = CompactTables(family, begin, end);
    post_([alive, done = std::move(done), status = FromRocksDb(status, "compacting the state")]() mutable {
      if (!alive.expired()) done(status);
    });
  });
}

absl::Status RocksDbStateEngine::CopyTo(const std::string& directory) const {
  rocksdb::Checkpoint* raw = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(db_.get(), &raw);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(raw);
  // What is not flushed is left out, for there is no write-ahead log. The checkpoint's own flush may begin in
  // the middle of a write.
  if (status.ok()) status = FlushAll();
  if (status.ok()) status = checkpoint->CreateCheckpoint(directory, std::numeric_limits<uint64_t>::max());
  return FromRocksDb(status, "copying the state");
}

std::string RocksDbStateEngine::FindLostFile() const {
  is_watched_ = true;
  return lost_files_.Find();
}

absl::Status RocksDbStateEngine::VerifyChecksums() const {
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  return FromRocksDb(db_->VerifyChecksum(read), "verifying the state's tables");
}

// A flush or a read keeps replaced tables for a moment. Counting those would raise the alarm after a
// compaction.
uint64_t RocksDbStateEngine::disk_bytes() const {
  uint64_t bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
  return bytes;
}

}  // namespace cairn::storage
