// Reads: from memory, from the disk for slow followers, and of all that is at rest, to check it.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/disk/log_record.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_util.h"

namespace cairn::storage {

using raft::Entry;
using raft::LogIndex;
using raft::Term;

namespace {

// Read ahead for a follower that asks for less: it will come back for what follows.
constexpr size_t kMinLoadBytes = 1 << 20;
constexpr size_t kMaxWaitedForBytes = 64 << 20;  // of one read that the caller waits for

absl::Status OutOfRange(LogIndex begin, LogIndex end, LogIndex first, LogIndex last) {
  return absl::OutOfRangeError(absl::StrCat("entries [", begin.value(), ", ", end.value(),
                                            ") are not in the log [", first.value(), ", ", last.value(),
                                            "]"));
}

}  // namespace

absl::StatusOr<Term> RocksDbLogStore::TermAt(LogIndex index) const {
  if (index + 1 == first_index_) return term_before_first_;
  if (index < first_index_ || index > LastIndex())
    return OutOfRange(index, index + 1, first_index_, LastIndex());
  if (std::optional<Term> term = tail_.TermAt(index)) return *term;
  if (const Chunk* chunk = FindChunk(index)) return chunk->entries[index - chunk->begin()].term;
  absl::StatusOr<Chunk> chunk = ReadChunk(index, index + 1, 1);
  if (!chunk.ok()) return chunk.status();
  return chunk->entries.front().term;
}

absl::StatusOr<std::vector<Entry>> RocksDbLogStore::Entries(LogIndex begin, LogIndex end, size_t max_bytes) {
  if (begin < first_index_ || end > LastIndex() + 1 || begin >= end) {
    return OutOfRange(begin, end, first_index_, LastIndex());
  }
  if (begin >= tail_.first_in_memory()) return tail_.Entries(begin, end, max_bytes);
  if (auto failed = failed_loads_.extract(begin)) return std::move(failed.mapped());
  if (const Chunk* chunk = FindChunk(begin)) {
    std::vector<Entry> entries;
    size_t bytes = 0;
    for (auto at = chunk->entries.begin() + (begin - chunk->begin());
         at != chunk->entries.end() && at->index < end && (entries.empty() || bytes < max_bytes); ++at) {
      bytes += at->size_bytes();
      entries.push_back(*at);
    }
    return entries;
  }
  const LogIndex load_end = std::min(end, tail_.first_in_memory());
  if (max_bytes == SIZE_MAX) {
    absl::StatusOr<Chunk> chunk = ReadChunk(begin, load_end, kMaxWaitedForBytes);
    if (!chunk.ok()) return chunk.status();
    return std::move(chunk->entries);
  }
  StartLoad(begin, load_end, max_bytes);
  return absl::UnavailableError(absl::StrCat("entry ", begin.value(), " is being read from the disk"));
}

const RocksDbLogStore::Chunk* RocksDbLogStore::FindChunk(LogIndex index) const {
  for (const Chunk& chunk : chunks_) {
    if (chunk.begin() <= index && index < chunk.end()) return &chunk;
  }
  return nullptr;
}

void RocksDbLogStore::ForgetLoaded() {
  ++generation_;
  chunks_.clear();
  failed_loads_.clear();
}

void RocksDbLogStore::StartLoad(LogIndex begin, LogIndex end, size_t max_bytes) {
  if (std::find(loading_.begin(), loading_.end(), begin) != loading_.end()) return;
  loading_.push_back(begin);
  const size_t bytes = std::min(std::max(max_bytes, kMinLoadBytes), options_.loaded_bytes);
  reader_.Post([this, alive = std::weak_ptr<bool>(alive_), generation = generation_, begin, end, bytes] {
    options_.post([this, alive, generation, begin, chunk = ReadChunk(begin, end, bytes)]() mutable {
      if (!alive.expired()) OnLoaded(begin, generation, std::move(chunk));
    });
  });
}

void RocksDbLogStore::OnLoaded(LogIndex begin, uint64_t generation, absl::StatusOr<Chunk> chunk) {
  std::erase(loading_, begin);
  if (generation == generation_ && begin >= first_index_) {
    if (chunk.ok()) {
      chunks_.push_front(*std::move(chunk));
      size_t bytes = 0;
      for (const Chunk& kept : chunks_) bytes += kept.bytes;
      while (chunks_.size() > 1 && bytes > options_.loaded_bytes) {
        bytes -= chunks_.back().bytes;
        chunks_.pop_back();
      }
    } else {
      failed_loads_.insert_or_assign(begin, chunk.status());
    }
  }
  if (on_loaded_) on_loaded_();
}

absl::StatusOr<RocksDbLogStore::Chunk> RocksDbLogStore::ReadChunk(LogIndex begin, LogIndex end,
                                                                  size_t max_bytes) const {
  Chunk chunk;
  const LogKey from = EncodeLogKey(begin);
  const LogKey to = EncodeLogKey(end);
  const rocksdb::Slice upper(to.data(), to.size());
  rocksdb::ReadOptions read = ScanOptions();
  read.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(read, log_.get()));
  LogIndex expected = begin;
  for (at->Seek(rocksdb::Slice(from.data(), from.size())); at->Valid() && chunk.bytes < max_bytes;
       at->Next()) {
    absl::StatusOr<Entry> entry = DecodeLogRecord(ToView(at->key()), ToView(at->value()));
    if (!entry.ok() && chunk.entries.empty()) return entry.status();
    if (!entry.ok() || entry->index != expected) break;
    ++expected;
    chunk.bytes += entry->size_bytes() + sizeof(Entry);
    chunk.entries.push_back(*std::move(entry));
  }
  if (!chunk.entries.empty()) return chunk;
  if (!at->status().ok()) return FromRocksDb(at->status(), "reading the Raft log");
  return absl::DataLossError(absl::StrCat("entry ", begin.value(), " is missing in the Raft log"));
}

void RocksDbLogStore::CheckEntries(LogIndex from, LogIndex to, size_t bytes,
                                   absl::AnyInvocable<void(CheckedEntries)> done) {
  const bool begins = from <= first_index_;
  from = std::max(from, first_index_);
  reader_.Post([this, alive = std::weak_ptr<bool>(alive_), generation = generation_, begins, from, to, bytes,
                done = std::move(done)]() mutable {
    // So that nothing rests for long on the write-ahead log, which nobody reads until the next start. If it
    // fails, the database says so at the next write, which may also find no room while the entries are being
    // flushed: something else has to be in memory by then.
    if (begins) {
      db_->Flush(rocksdb::FlushOptions(), meta_.get()).PermitUncheckedError();
      LeaveSomethingToFlush().PermitUncheckedError();
      db_->Flush(rocksdb::FlushOptions(), log_.get()).PermitUncheckedError();
    }
    options_.post(
        [this, alive, generation, found = Check(from, to, bytes), done = std::move(done)]() mutable {
          if (alive.expired()) return;
          if (found.next < first_index_ || generation != generation_) found.status = absl::OkStatus();
          done(std::move(found));
        });
  });
}

CheckedEntries RocksDbLogStore::Check(LogIndex from, LogIndex to, size_t bytes) const {
  CheckedEntries found;
  found.next = from;
  const LogKey begin = EncodeLogKey(from);
  const LogKey end = EncodeLogKey(to);
  const rocksdb::Slice upper(end.data(), end.size());
  rocksdb::ReadOptions read = ScanOptions();
  read.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(read, log_.get()));
  Term term;
  for (at->Seek(rocksdb::Slice(begin.data(), begin.size())); at->Valid() && found.bytes < bytes; at->Next()) {
    const absl::StatusOr<Entry> entry = DecodeLogRecord(ToView(at->key()), ToView(at->value()));
    found.status = entry.status();
    if (!entry.ok() || entry->index != found.next || entry->term < term) break;
    term = entry->term;
    ++found.next;
    ++found.entries;
    found.bytes += at->key().size() + at->value().size();
  }
  found.end = found.next >= to;
  if (found.status.ok()) found.status = FromRocksDb(at->status(), "reading the Raft log");
  if (found.status.ok() && !found.end && found.bytes < bytes) {
    found.status = absl::DataLossError(
        absl::StrCat("entry ", found.next.value(), " of the Raft log is missing, or an older one is there"));
  }
  return found;
}

absl::Status RocksDbLogStore::Scan(
    const std::function<void(const absl::StatusOr<raft::Entry>&)>& visit) const {
  const LogKey from = EncodeLogKey(first_index_);
  const std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(ScanOptions(), log_.get()));
  for (at->Seek(rocksdb::Slice(from.data(), from.size())); at->Valid(); at->Next()) {
    visit(DecodeLogRecord(ToView(at->key()), ToView(at->value())));
  }
  return FromRocksDb(at->status(), "reading the Raft log");
}

}  // namespace cairn::storage
