// The log-sync thread. All that decides whether a write is synced stands here: a test compiles this file so
// that none is.
#include <array>
#include <chrono>
#include <string>
#include <utility>

#include "storage/disk/log_meta.h"
#include "storage/disk/log_record.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/ports/coding.h"

namespace cairn::storage {

using raft::Entry;
using raft::LogIndex;

namespace {

constexpr absl::Duration kBetweenTries = absl::Milliseconds(20);  // of a write that finds no room

#ifdef CAIRN_MUTATE_NO_SYNC
// A planted bug: tests/unit/storage/disk proves that its crash test finds it.
constexpr bool kSync = false;
#else
constexpr bool kSync = true;
#endif

// Nothing of the write was taken, and the database will take writes again.
bool FoundNoRoom(const rocksdb::Status& status) {
  return status.IsNoSpace() && status.severity() < rocksdb::Status::kFatalError;
}

}  // namespace

rocksdb::WriteOptions RocksDbLogStore::SyncedWrite() {
  rocksdb::WriteOptions options;
  options.sync = kSync;
  return options;
}

void RocksDbLogStore::RunSyncs() {
  SkipPerfCounters();
  absl::Status failed;
  rocksdb::WriteBatch batch;
  for (;;) {
    std::vector<Submitted> writes;
    {
      std::unique_lock lock(mutex_);
      submitted_.wait(lock, [this] { return stop_ || has_lost_wal_ || (!queue_.empty() && !holds_writes_); });
      if (stop_) break;
      has_lost_wal_ = false;
      if (!holds_writes_) writes.swap(queue_);
    }
    if (writes.empty()) {
      if (failed.ok()) failed = FromRocksDb(ReplaceLostWals(), "replacing a lost file of the Raft log");
      continue;
    }
    SyncResult result;
    if (failed.ok()) {
      result = WriteAndSync(writes, &batch);
      failed = result.status;
    } else {
      // Never tried again: after a failed sync nobody knows what of the earlier data is on the disk.
      result.status = failed;
    }
    options_.post([this, alive = std::weak_ptr<bool>(alive_), writes = std::move(writes), result]() mutable {
      if (!alive.expired()) OnSynced(std::move(writes), result);
    });
  }
  if (failed.ok() && options_.on_wal_replaced && !env_->FindLostWal(/*reads_files=*/true).empty())
    ReplaceLostWals().PermitUncheckedError();
}

bool RocksDbLogStore::PauseBeforeRetry() {
  std::unique_lock lock(mutex_);
  return !submitted_.wait_for(lock, absl::ToChronoMilliseconds(kBetweenTries), [this] { return stop_; });
}

// A directory that was moved away and copied back therefore has every acknowledged write.
rocksdb::Status RocksDbLogStore::WaitWhileDisplaced() {
  while (options_.is_displaced()) {
    if (!PauseBeforeRetry()) return rocksdb::Status::ShutdownInProgress();
  }
  return rocksdb::Status::OK();
}

rocksdb::Status RocksDbLogStore::ReplaceLostWals() {
  for (std::string lost; !(lost = env_->FindLostWal(/*reads_files=*/false)).empty();) {
    // A flush into a folder that is gone would end the member, and with it the last copy of the data.
    const bool can_flush = lost_files_.Find().empty();
    rocksdb::Status status = can_flush ? LeaveWals() : rocksdb::Status::PathNotFound(lost);
    if (status.ok()) {
      env_->ForgetWal(lost);
      options_.post([this, alive = std::weak_ptr<bool>(alive_), lost] {
        if (!alive.expired()) options_.on_wal_replaced(lost);
      });
      continue;
    }
    if (can_flush && !FoundNoRoom(status)) return status;
    if (!PauseBeforeRetry()) return status;
  }
  return rocksdb::Status::OK();
}

// The memtables have all that the write-ahead logs had. A flush stores them in tables, and begins a new log.
rocksdb::Status RocksDbLogStore::LeaveWals() {
  rocksdb::Status status = rocksdb::Status::OK();
  for (rocksdb::ColumnFamilyHandle* family : {log_.get(), meta_.get()}) {
    rocksdb::WriteBatch batch;
    batch.Delete(meta_.get(), "unused");  // RocksDB flushes no empty family, and leaves no empty log.
    status = db_->Write(rocksdb::WriteOptions(), &batch);
    if (FoundNoRoom(status) && options_.on_full) status = WriteWhenThereIsRoom(status, &batch);
    if (status.ok() && kSync) status = db_->SyncWAL();
    if (status.ok()) status = db_->Flush(rocksdb::FlushOptions(), family);
    if (!status.ok()) break;
  }
  return status;
}

RocksDbLogStore::SyncResult RocksDbLogStore::WriteAndSync(const std::vector<Submitted>& writes,
                                                          rocksdb::WriteBatch* batch) {
  auto start = std::chrono::steady_clock::now();
  SyncResult result;
  batch->Clear();
  for (const Submitted& submitted : writes) {
    AddToBatch(submitted, batch);
    result.entries += submitted.write.entries.size();
  }
  result.bytes = batch->GetDataSize();
  rocksdb::Status status = db_->Write(rocksdb::WriteOptions(), batch);
  if (FoundNoRoom(status) && options_.on_full) status = WriteWhenThereIsRoom(status, batch);
  if (found_disk_full_.exchange(false))
    start = std::chrono::steady_clock::now();  // a full disk is not a slow one
  // On its own, so that its error is told from a write's: it may have lost what others rest on.
  if (status.ok() && kSync) status = db_->SyncWAL();
  result.took = absl::FromChrono(std::chrono::steady_clock::now() - start);
  if (status.ok() && options_.is_displaced) status = WaitWhileDisplaced();
  if (status.ok() && options_.on_wal_replaced) status = ReplaceLostWals();
  result.status = FromRocksDb(status, "writing the Raft log");
  return result;
}

void RocksDbLogStore::TellOfFullDisk(const rocksdb::Status& refused) {
  found_disk_full_ = true;
  options_.post(
      [this, alive = std::weak_ptr<bool>(alive_), why = FromRocksDb(refused, "writing the Raft log")] {
        if (!alive.expired()) options_.on_full(why);
      });
}

// This is no second try over a failed sync: RocksDB recovers by writing all that it had taken to tables,
// which it syncs, and goes on in a new log file. What the old one has of the refused write is cut short, and
// no start reads it.
rocksdb::Status RocksDbLogStore::WriteWhenThereIsRoom(rocksdb::Status refused, rocksdb::WriteBatch* batch) {
  TellOfFullDisk(refused);
  while (FoundNoRoom(refused) && PauseBeforeRetry()) {
    refused = LeaveSomethingToFlush();
    if (refused.ok()) refused = db_->Write(rocksdb::WriteOptions(), batch);
  }
  return refused;
}

// With nothing in memory RocksDB would not leave a log file that has refused a write. So a key goes that is
// never there, past the log.
rocksdb::Status RocksDbLogStore::LeaveSomethingToFlush() {
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  return db_->Delete(unlogged, meta_.get(), "");
}

void RocksDbLogStore::AddToBatch(const Submitted& submitted, rocksdb::WriteBatch* batch) const {
  const LogWrite& write = submitted.write;
  // A batch in memory refuses nothing: the statuses below are always OK.
  if (write.hard_state) batch->Put(meta_.get(), ToSlice(kHardStateKey), EncodeHardState(*write.hard_state));
  if (submitted.first) {
    batch->Put(meta_.get(), ToSlice(kFirstKey), EncodeFirst(submitted.first->first, submitted.first->second));
  }
  if (write.reset) {
    batch->Put(meta_.get(), ToSlice(kStateDirectoryKey), ToSlice(write.reset->state_directory));
  }
  if (write.reset && write.reset->copied) {
    char copied_at[8];
    StoreLittle64(copied_at, write.reset->index.value());
    batch->Put(meta_.get(), ToSlice(kCopiedAtKey), rocksdb::Slice(copied_at, sizeof copied_at));
  } else if (write.reset || write.copy_confirmed) {
    batch->Delete(meta_.get(), ToSlice(kCopiedAtKey));
  }
  if (write.stamp && write.stamp->level > Level::kFirstRelease) {
    batch->Put(meta_.get(), ToSlice(kFormatKey), std::to_string(kStampedLogFormat));
    batch->Put(meta_.get(), ToSlice(kLevelStampKey), EncodeLevelStamp(*write.stamp));
  } else if (write.stamp) {
    batch->Put(meta_.get(), ToSlice(kFormatKey), std::to_string(kFirstLogFormat));
    batch->Delete(meta_.get(), ToSlice(kLevelStampKey));
  }
  for (LogIndex gone : submitted.gone_conf_changes) batch->Delete(meta_.get(), ConfChangeKey(gone));
  for (LogIndex gone = submitted.gone_from; gone < submitted.gone_to; ++gone) {
    const LogKey key = EncodeLogKey(gone);
    batch->Delete(log_.get(), rocksdb::Slice(key.data(), key.size()));
  }
  for (const Entry& entry : write.entries) {
    const LogKey key = EncodeLogKey(entry.index);
    const LogHeader header = EncodeLogHeader(entry);
    const rocksdb::Slice key_part(key.data(), key.size());
    const std::array<rocksdb::Slice, 2> value_parts = {
        rocksdb::Slice(header.data(), header.size()),
        entry.data == nullptr ? rocksdb::Slice() : rocksdb::Slice(*entry.data)};
    batch->Put(log_.get(), rocksdb::SliceParts(&key_part, 1), rocksdb::SliceParts(value_parts.data(), 2));
    if (entry.type == raft::EntryType::kConfChange) {
      batch->Put(meta_.get(), ConfChangeKey(entry.index), rocksdb::Slice());
    }
  }
}

}  // namespace cairn::storage
