// Writes, on the core loop's side: the log in memory changes at once, the disk by way of the log-sync thread.
#include "storage/disk/rocksdb_log_store.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "rocksdb/convenience.h"
#include "storage/disk/log_record.h"

namespace cairn::storage {

using raft::Entry;
using raft::LogIndex;
using raft::Term;

RocksDbLogStore::RocksDbLogStore(RocksDbLogStoreOptions options, std::unique_ptr<WalEnv> env,
                                 std::unique_ptr<rocksdb::DB> db,
                                 std::vector<rocksdb::ColumnFamilyHandle*> families)
    : options_(std::move(options)),
      env_(std::move(env)),
      db_(std::move(db)),
      meta_(families[0]),
      log_(families[1]) {}

RocksDbLogStore::~RocksDbLogStore() {
  {
    std::lock_guard lock(mutex_);
    stop_ = true;
  }
  submitted_.notify_one();
  env_->EndWaiting();
  if (sync_thread_.joinable()) sync_thread_.join();
}

std::string RocksDbLogStore::FindLostFile() {
  std::string lost = lost_files_.Find();
  if (lost.empty() && !env_->FindLostWal(/*reads_files=*/true).empty()) {
    const std::lock_guard lock(mutex_);
    has_lost_wal_ = true;
    submitted_.notify_one();
  }
  return lost;
}

void RocksDbLogStore::HoldWrites(bool holds) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(holds_writes_, holds) && !holds) submitted_.notify_one();
}

void RocksDbLogStore::Append(LogWrite write, Done done) {
  Submitted submitted;
  submitted.done = std::move(done);
  if (write.copy_confirmed) copied_at_ = LogIndex();
  if (write.reset) ResetTo(*write.reset, &submitted);
  if (const std::vector<Entry>& entries = write.entries; !entries.empty()) {
    const LogIndex first = entries.front().index;
    CAIRN_CHECK(first >= first_index_)
        << "entry " << first << " stands before the log, which begins at " << first_index_;
    CAIRN_CHECK(first >= tail_.first_in_memory() || first > initial_hard_state_.commit)
        << "entry " << first << " would replace a committed one";
    if (first < tail_.first_in_memory()) ForgetLoaded();
    if (!write.reset) {
      submitted.gone_from = entries.back().index + 1;
      submitted.gone_to = LastIndex() + 1;
      ForgetConfChanges(first, LastIndex() + 1, &submitted);
    }
    tail_.Append(entries);
    sizes_.Append(entries);
    for (const Entry& entry : entries) {
      if (entry.type == raft::EntryType::kConfChange) conf_changes_.push_back(entry.index);
    }
    unsynced_.push_back(first);
  }
  submitted.write = std::move(write);
  Submit(std::move(submitted));
}

void RocksDbLogStore::ResetTo(const LogReset& reset, Submitted* submitted) {
  CAIRN_CHECK(reset.index + 1 >= first_index_)
      << "reset to " << reset.index << " before the log, which begins at " << first_index_;
  // Entries up to the new position lie before the log from now on and need no deletion.
  submitted->gone_from = reset.index + 1;
  submitted->gone_to = LastIndex() + 1;
  submitted->first.emplace(reset.index, reset.term);
  ForgetConfChanges(first_index_, LastIndex() + 1, submitted);
  first_index_ = reset.index + 1;
  term_before_first_ = reset.term;
  state_directory_ = reset.state_directory;
  copied_at_ = reset.copied ? reset.index : LogIndex();
  tail_ = LogTail(reset.index, reset.term);
  untrimmed_bytes_ += sizes_.total();
  sizes_.Reset(first_index_);
  ForgetLoaded();
}

void RocksDbLogStore::Cut(LogIndex last) {
  if (last < first_index_) return;
  const absl::StatusOr<Term> term = TermAt(last);
  if (!term.ok()) return;  // it cannot be read from the disk: kept, for whoever looks at the damage
  Submitted submitted;
  submitted.first.emplace(last, *term);
  ForgetConfChanges(first_index_, last + 1, &submitted);
  first_index_ = last + 1;
  term_before_first_ = *term;
  tail_.Cut(last);
  const uint64_t before = sizes_.total();
  sizes_.Cut(last);
  std::erase_if(chunks_, [&](const Chunk& chunk) { return chunk.end() <= first_index_; });
  failed_loads_.erase(failed_loads_.begin(), failed_loads_.lower_bound(first_index_));
  // Only when the new beginning is durable may the entries before it go.
  submitted.done = [this, last, bytes = before - sizes_.total()](const absl::Status& status) {
    if (status.ok()) OnCutDurable(last, bytes);
  };
  Submit(std::move(submitted));
}

void RocksDbLogStore::OnCutDurable(LogIndex last, uint64_t bytes) {
  untrimmed_bytes_ += bytes;
  if (last - trimmed_to_ < options_.cut_entries && untrimmed_bytes_ < options_.cut_bytes) return;
  trimmed_to_ = last;
  untrimmed_bytes_ = 0;
  // Behind the reads that were begun before the cut.
  reader_.Post([this, last] {
    const LogKey to = EncodeLogKey(last + 1);
    const rocksdb::Slice end(to.data(), to.size());
    // Takes whole files away: no tombstones that reads would have to skip, nothing rewritten. When it fails
    // the database says so at the next write.
    rocksdb::DeleteFilesInRange(db_.get(), log_.get(), nullptr, &end, /*include_end=*/false)
        .PermitUncheckedError();
  });
}

void RocksDbLogStore::ForgetConfChanges(LogIndex begin, LogIndex end, Submitted* submitted) {
  std::erase_if(conf_changes_, [&](LogIndex index) {
    if (index < begin || index >= end) return false;
    submitted->gone_conf_changes.push_back(index);
    return true;
  });
}

void RocksDbLogStore::Submit(Submitted submitted) {
  CAIRN_CHECK(!options_.read_only) << "the log was opened to be looked at";
  // A start writes before the loop runs, and must fail instead of waiting.
  if (++stats_.writes == 1 && options_.on_full)
    env_->BeginWaiting([this](const rocksdb::Status& refused) { TellOfFullDisk(refused); });
  {
    std::lock_guard lock(mutex_);
    queue_.push_back(std::move(submitted));
  }
  submitted_.notify_one();
}

void RocksDbLogStore::OnSynced(std::vector<Submitted> writes, const SyncResult& result) {
  ++stats_.syncs;
  stats_.entries += result.entries;
  stats_.bytes += result.bytes;
  stats_.sync_time += result.took;
  stats_.longest_sync = std::max(stats_.longest_sync, result.took);
  if (result.status.ok()) {
    for (const Submitted& submitted : writes) {
      if (!submitted.write.entries.empty()) unsynced_.pop_front();
    }
    EvictDurable();
  }
  std::weak_ptr<bool> alive = alive_;
  if (options_.on_sync) options_.on_sync(result.took);
  if (result.took > options_.slow_sync && options_.on_slow_sync) options_.on_slow_sync(result.took);
  for (Submitted& submitted : writes) {
    if (alive.expired()) return;  // the call before ended the member
    submitted.done(result.status);
  }
}

void RocksDbLogStore::EvictDurable() {
  if (tail_.memory_bytes() <= std::min(options_.tail_bytes, options_.lasting_tail_bytes)) return;
  // What is not durable must stay: it cannot be read back yet.
  LogIndex durable = tail_.last_index();
  for (LogIndex first : unsynced_) durable = std::min(durable, LogIndex(first.value() - 1));
  tail_.Evict(options_.tail_bytes, durable);
  const auto now = std::chrono::steady_clock::now();
  if (absl::FromChrono(now - aging_since_) < options_.tail_time) return;
  tail_.Evict(options_.lasting_tail_bytes, std::min(aging_, durable));
  aging_ = durable;
  aging_since_ = now;
}

}  // namespace cairn::storage
