// Opening: what a power cut left of a write is cut off, the rest is checked and read. And what a start
// writes before the first Append.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/held_directory.h"
#include "rocksdb/memtablerep.h"
#include "rocksdb/table.h"
#include "storage/disk/gradual_delete.h"
#include "storage/disk/log_meta.h"
#include "storage/disk/log_record.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/disk/torn_wal.h"
#include "storage/disk/wal_check.h"
#include "storage/ports/coding.h"

namespace cairn::storage {

using raft::Entry;
using raft::HardState;
using raft::LogIndex;
using raft::Term;

namespace {

rocksdb::Options LogDatabaseOptions(const RocksDbLogStoreOptions& options) {
  rocksdb::Options db(CommonDbOptions(options.env), rocksdb::ColumnFamilyOptions());
  db.create_if_missing = options.create;
  db.create_missing_column_families = options.create;
  // The default would open with a synced part of the log missing, silently. CheckWals finds the damage that
  // this mode also overlooks.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  if (options.salvages) db.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // The rarely written meta family must not hold the write-ahead log back. No atomic flush for that: when the
  // next log file cannot be made it leaks references, and closing the database then aborts (tried).
  db.max_total_wal_size = 32 << 20;
  db.avoid_flush_during_shutdown = true;  // the write-ahead log has it all
  db.max_open_files = 64;
  db.max_manifest_file_size = options.most_manifest_bytes;
  return db;
}

rocksdb::BlockBasedTableOptions TableOptions() {
  rocksdb::BlockBasedTableOptions table = CommonTableOptions();
  table.no_block_cache = true;  // read once, in order, into chunks of our own
  table.block_size = 64 << 10;
  return table;
}

rocksdb::ColumnFamilyOptions MetaFamilyOptions() {
  rocksdb::ColumnFamilyOptions family;
  family.compression = rocksdb::kNoCompression;
  family.write_buffer_size = 1 << 20;
  // Both families are rarely read: the hard state only at a start, and new entries come from LogTail. An
  // array that is sorted at the flush therefore costs less than a skip list.
  family.memtable_factory = std::make_shared<rocksdb::VectorRepFactory>();
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(TableOptions()));
  return family;
}

rocksdb::ColumnFamilyOptions LogFamilyOptions() {
  rocksdb::ColumnFamilyOptions family = MetaFamilyOptions();
  // Small memtables keep a steady load cheap. A burst of large entries fills several before writes must wait.
  family.write_buffer_size = 4 << 20;
  family.max_write_buffer_number = 8;
  // Files are moved from level 0 to level 1 and stay there: nothing overlaps, so nothing is rewritten.
  family.target_file_size_base = 64 << 20;
  family.max_bytes_for_level_base = uint64_t{1} << 40;
  return family;
}

// What a power cut left of a write that was never acknowledged goes; the number of its bytes. DATA_LOSS: it
// is something else that `found` is about. FAILED_PRECONDITION: it would go, but for `read_only`.
absl::StatusOr<uint64_t> CutTornEnd(const RocksDbLogStoreOptions& options, rocksdb::Env* env,
                                    const rocksdb::Status& found) {
  absl::StatusOr<std::optional<TornFile>> torn = FindTornWal(env, options.path);
  if (torn.ok() && !torn->has_value()) torn = FindTornManifest(env, options.path);
  if (!torn.ok() && !absl::IsDataLoss(torn.status())) return torn.status();
  if (!torn.ok() || !torn->has_value()) return absl::DataLossError(found.ToString());
  if (options.read_only) {
    return absl::FailedPreconditionError(
        absl::StrCat((*torn)->path, " ends with ", (*torn)->torn_bytes,
                     " bytes of a write that a power cut tore before it was "
                     "acknowledged: start the member once, it cuts them off, also without a quorum"));
  }
  if (absl::Status status = CutTorn(env, **torn); !status.ok()) return status;
  return (*torn)->torn_bytes;
}

// Names the log, and gives damage a next step unless it has one.
absl::Status LogOpeningError(const std::string& path, const absl::Status& cause) {
  const std::string message =
      WithRealPaths(absl::StrCat("opening the Raft log in ", path, ": ", cause.message()));
  if (absl::IsDataLoss(cause) && !absl::StrContains(message, "cairn member replace"))
    return LostData(message);
  return {cause.code(), message};
}

}  // namespace

absl::StatusOr<std::unique_ptr<RocksDbLogStore>> RocksDbLogStore::Open(RocksDbLogStoreOptions options) {
  const std::vector<rocksdb::ColumnFamilyDescriptor> families = {
      {rocksdb::kDefaultColumnFamilyName, MetaFamilyOptions()}, {"log", LogFamilyOptions()}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  rocksdb::Options db_options = LogDatabaseOptions(options);
  auto env = std::make_unique<WalEnv>(db_options.env);
  db_options.env = env.get();
  // RocksDB removes the WALs when it opens the database, so the check comes first. A database that is still
  // being created has acknowledged nothing.
  const absl::StatusOr<uint64_t> unfinished = options.create || options.salvages
                                                  ? absl::StatusOr<uint64_t>(0)
                                                  : CheckWals(db_options.env, options.path);
  if (!unfinished.ok()) return LogOpeningError(options.path, unfinished.status());
  const auto open = [&] {
    return options.read_only ? rocksdb::DB::OpenForReadOnly(db_options, options.path, families, &handles, &db)
                             : rocksdb::DB::Open(db_options, options.path, families, &handles, &db);
  };
  rocksdb::Status opened = open();
  uint64_t torn_bytes = 0;
  // The list of files may be torn, and the write-ahead log too. What is cut once is whole.
  while (opened.IsCorruption()) {
    absl::StatusOr<uint64_t> cut = CutTornEnd(options, db_options.env, opened);
    if (!cut.ok()) return LogOpeningError(options.path, cut.status());
    torn_bytes += *cut;
    opened = open();
  }
  if (!opened.ok()) return LogOpeningError(options.path, FromFailedOpen(opened, "RocksDB"));
  std::unique_ptr<RocksDbLogStore> store(new RocksDbLogStore(
      std::move(options), std::move(env), std::unique_ptr<rocksdb::DB>(db), std::move(handles)));
  store->stats_.torn_bytes = std::max(torn_bytes, *unfinished);
  if (absl::Status status = store->Load(); !status.ok()) return LogOpeningError(store->options_.path, status);
  if (store->options_.read_only) return store;
  store->sync_thread_ = std::thread([raw = store.get()] { raw->RunSyncs(); });
  return store;
}

absl::Status RocksDbLogStore::Load() {
  if (absl::Status status = LoadMeta(); !status.ok()) return status;
  if (absl::Status status = LoadTail(); !status.ok()) return status;
  if (initial_hard_state_.commit > LastIndex() && !options_.salvages) {
    return LostData(absl::StrCat("the log ends at entry ", LastIndex().value(), " but entries up to ",
                                 initial_hard_state_.commit.value(), " were known committed"));
  }
  return LoadConfChanges();
}

absl::Status RocksDbLogStore::LoadMeta() {
  rocksdb::PinnableSlice value;
  rocksdb::Status found = db_->Get({}, meta_.get(), ToSlice(kHardStateKey), &value);
  if (found.ok()) {
    absl::StatusOr<HardState> hard_state = DecodeHardState(ToView(value));
    if (!hard_state.ok()) return hard_state.status();
    initial_hard_state_ = *hard_state;
  } else if (!found.IsNotFound()) {
    return FromRocksDb(found, "reading the hard state");
  } else if (options_.create) {
    // A new database, or one whose making a crash cut short.
    if (absl::Status status = StampFormat(db_.get(), SyncedWrite(), kFirstLogFormat); !status.ok())
      return status;
  }
  // The level comes first, because its error names the build that can open the directory.
  if (absl::Status status = LoadLevelStamp(); !status.ok()) return status;
  if (absl::Status status = CheckFormat(db_.get(), options_.path, kStampedLogFormat); !status.ok())
    return status;

  value.Reset();
  found = db_->Get({}, meta_.get(), ToSlice(kFirstKey), &value);
  if (found.ok()) {
    if (value.size() != 16) return LostData("the stored first index of the log has a wrong length");
    first_index_ = LogIndex(LoadLittle64(value.data()));
    term_before_first_ = Term(LoadLittle64(value.data() + 8));
  } else if (!found.IsNotFound()) {
    return FromRocksDb(found, "reading the first index");
  }
  found = db_->Get({}, meta_.get(), ToSlice(kStateDirectoryKey), &state_directory_);
  if (!found.ok() && !found.IsNotFound())
    return FromRocksDb(found, "reading the name of the state directory");
  value.Reset();
  found = db_->Get({}, meta_.get(), ToSlice(kCopiedAtKey), &value);
  if (!found.ok() && !found.IsNotFound()) return FromRocksDb(found, "reading where the state was copied");
  if (found.ok()) {
    if (value.size() != 8) return LostData("the position of the copied state has a wrong length");
    copied_at_ = LogIndex(LoadLittle64(value.data()));
  }
  return absl::OkStatus();
}

absl::Status RocksDbLogStore::LoadLevelStamp() {
  std::string text;
  const rocksdb::Status found = db_->Get({}, meta_.get(), ToSlice(kLevelStampKey), &text);
  if (found.IsNotFound()) return absl::OkStatus();
  if (!found.ok()) return FromRocksDb(found, "reading the feature level");
  const absl::StatusOr<LevelStamp> stamp = DecodeLevelStamp(text);
  if (!stamp.ok()) return stamp.status();
  initial_level_ = stamp->level;
  return CheckLevelIsKnown("the data directory", *stamp);
}

uint64_t RocksDbLogStore::StoredBytes(LogIndex begin, LogIndex end) const {
  const LogKey from = EncodeLogKey(begin);
  const LogKey to = EncodeLogKey(end);
  const rocksdb::Range range(rocksdb::Slice(from.data(), from.size()), rocksdb::Slice(to.data(), to.size()));
  uint64_t bytes = 0;
  db_->GetApproximateSizes(log_.get(), &range, 1, &bytes);
  return bytes;
}

// Such that about tail_bytes, not less, follow from there on.
LogIndex RocksDbLogStore::TailBegin() const {
  constexpr LogIndex kEnd(UINT64_MAX);
  if (StoredBytes(first_index_, kEnd) <= options_.tail_bytes) return first_index_;
  const auto first_with_at_most = [&](uint64_t bytes) {
    LogIndex begin = first_index_;
    for (uint64_t count = kEnd - begin; count > 0;) {
      const uint64_t half = count / 2;
      if (StoredBytes(begin + half, kEnd) <= bytes) {
        count = half;
      } else {
        begin = begin + half + 1;
        count -= half + 1;
      }
    }
    return begin;
  };
  const LogIndex after = first_with_at_most(options_.tail_bytes);
  return first_with_at_most(StoredBytes(after - 1, kEnd));  // a block more
}

// Forwards throughout: on its way back RocksDB reads what stands before the first entry, too, and that may
// have been cut because it had rotted.
absl::Status RocksDbLogStore::LoadTail() {
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(ScanOptions(), log_.get()));
  const auto seek = [&at](LogIndex index) {
    const LogKey key = EncodeLogKey(index);
    at->Seek(rocksdb::Slice(key.data(), key.size()));
    return at->Valid() && at->key() == rocksdb::Slice(key.data(), key.size());
  };
  if (!seek(first_index_) && at->Valid()) {
    return LostData(absl::StrCat("the log begins behind entry ", first_index_.value(), ", its first"));
  }
  LogIndex begin = TailBegin();
  // The tables still have what was replaced, so that may lie behind the end.
  while (begin > first_index_ && !seek(begin - 1)) begin = first_index_ + (begin - first_index_) / 2;
  Term term_before = term_before_first_;
  if (begin > first_index_) {
    const absl::StatusOr<Entry> before = DecodeLogRecord(ToView(at->key()), ToView(at->value()));
    if (!before.ok()) return before.status();
    term_before = before->term;
  }
  std::vector<Entry> newest;
  for (seek(begin); at->Valid(); at->Next()) {
    absl::StatusOr<Entry> entry = DecodeLogRecord(ToView(at->key()), ToView(at->value()));
    if (!entry.ok()) return entry.status();
    if (const LogIndex expected = begin + newest.size(); entry->index != expected) {
      return LostData(absl::StrCat("entries from ", expected.value(), " to ", entry->index.value() - 1,
                                   " of the log are missing"));
    }
    if (const Term before = newest.empty() ? term_before : newest.back().term; entry->term < before) {
      return LostData(
          absl::StrCat("entry ", entry->index.value(), " of the log is older than the one before it"));
    }
    newest.push_back(*std::move(entry));
  }
  if (!at->status().ok()) return FromRocksDb(at->status(), "reading the newest entries");
  tail_ = LogTail(begin - 1, term_before);
  tail_.Append(newest);
  const uint64_t not_read = begin - first_index_;
  sizes_.Reset(first_index_, not_read, not_read == 0 ? 0 : StoredBytes(first_index_, begin) / not_read);
  sizes_.Append(newest);
  return absl::OkStatus();
}

absl::Status RocksDbLogStore::LoadConfChanges() {
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(ScanOptions(), meta_.get()));
  for (at->Seek(ToSlice(kConfChangePrefix)); at->Valid() && at->key().starts_with(ToSlice(kConfChangePrefix));
       at->Next()) {
    rocksdb::Slice key = at->key();
    key.remove_prefix(kConfChangePrefix.size());
    rocksdb::PinnableSlice value;
    if (rocksdb::Status found = db_->Get({}, log_.get(), key, &value); !found.ok()) {
      return LostData(
          absl::StrCat("a change of the configuration in the log cannot be read: ", found.ToString()));
    }
    absl::StatusOr<Entry> entry = DecodeLogRecord(ToView(key), ToView(value));
    if (!entry.ok()) return entry.status();
    conf_changes_.push_back(entry->index);
    initial_conf_changes_.push_back(*std::move(entry));
  }
  return FromRocksDb(at->status(), "reading the changes of the configuration");
}

absl::Status RocksDbLogStore::SetStateDirectory(std::string_view name) {
  CAIRN_CHECK(stats_.writes == 0) << "the log-sync thread owns the database by now";
  rocksdb::Status status = db_->Put(SyncedWrite(), meta_.get(), ToSlice(kStateDirectoryKey), ToSlice(name));
  if (status.ok()) state_directory_ = name;
  return FromRocksDb(status, "storing the name of the state directory");
}

absl::StatusOr<DirectoryStart> RocksDbLogStore::BeginStart(uint64_t token) {
  CAIRN_CHECK(stats_.writes == 0) << "the log-sync thread owns the database by now";
  DirectoryStart start{1, token};
  std::string record;
  rocksdb::Status status = db_->Get({}, meta_.get(), ToSlice(kStartKey), &record);
  if (status.ok()) {
    if (record.size() != kStartBytes ||
        record != EncodeStart(LoadLittle64(record.data()), LoadLittle64(record.data() + 8))) {
      return LostData("the number of its starts is damaged");
    }
    start.number = LoadLittle64(record.data()) + 1;
  } else if (!status.IsNotFound()) {
    return FromRocksDb(status, "reading the number of starts");
  }
  status = db_->Put(SyncedWrite(), meta_.get(), ToSlice(kStartKey), EncodeStart(start.number, start.token));
  if (!status.ok()) return FromRocksDb(status, "storing the number of starts");
  return start;
}

}  // namespace cairn::storage
