#include "tests/engines/memory_log_store.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::storage {

using raft::Entry;
using raft::LogIndex;
using raft::Term;

namespace {

LogIndex CopiedAfter(const LogWrite& write, LogIndex before) {
  if (write.reset) return write.reset->copied ? write.reset->index : LogIndex();
  return write.copy_confirmed ? LogIndex() : before;
}

}  // namespace

void MemoryLogDisk::Crash(size_t keep) {
  ApplyFirst(std::min(keep, pending_.size()));
  pending_.clear();
}

void MemoryLogDisk::ApplyFirst(size_t count) {
  for (; count > 0; --count) {
    const Step& step = pending_.front();
    if (step.write.hard_state) hard_state_ = *step.write.hard_state;
    if (step.write.reset) {
      durable_ = LogTail(step.write.reset->index, step.write.reset->term);
      state_directory_ = step.write.reset->state_directory;
    }
    copied_at_ = CopiedAfter(step.write, copied_at_);
    if (step.write.stamp) level_ = step.write.stamp->level;
    durable_.Append(step.write.entries);
    durable_.Cut(step.cut);
    pending_.pop_front();
  }
}

MemoryLogStore::MemoryLogStore(MemoryLogDisk* disk, MemoryLogStoreOptions options)
    : disk_(disk),
      options_(std::move(options)),
      initial_hard_state_(disk->hard_state_),
      state_directory_(disk->state_directory_),
      copied_at_(disk->copied_at_),
      tail_(disk->durable_) {
  CAIRN_CHECK(disk->pending_.empty()) << "the store before this one was not ended by Crash()";
  if (FirstIndex() > LastIndex()) return;
  for (Entry& entry : tail_.Entries(FirstIndex(), LastIndex() + 1, std::numeric_limits<size_t>::max())) {
    if (entry.type == raft::EntryType::kConfChange) initial_conf_changes_.push_back(std::move(entry));
  }
}

void MemoryLogStore::Append(LogWrite write, Done done) {
  if (const std::optional<LogReset>& reset = write.reset) {
    CAIRN_CHECK(reset->index + 1 >= FirstIndex())
        << "reset to " << reset->index << " before the log, which begins at " << FirstIndex();
    tail_ = LogTail(reset->index, reset->term);
    state_directory_ = reset->state_directory;
  }
  copied_at_ = CopiedAfter(write, copied_at_);
  CAIRN_CHECK(write.entries.empty() || write.entries.front().index >= FirstIndex())
      << "entry " << write.entries.front().index << " stands before the log, which begins at "
      << FirstIndex();
  tail_.Append(write.entries);
  Submit({std::move(write), LogIndex(0)}, std::move(done));
}

void MemoryLogStore::Cut(LogIndex last) {
  if (last < FirstIndex()) return;
  tail_.Cut(last);
  Submit({LogWrite(), last}, [](const absl::Status&) {});
}

void MemoryLogStore::Submit(MemoryLogDisk::Step step, Done done) {
  disk_->pending_.push_back(std::move(step));
  waiting_.push_back(std::move(done));
  if (!syncing_) StartSync();
}

void MemoryLogStore::StartSync() {
  syncing_ = true;
  options_.schedule([this, alive = std::weak_ptr<bool>(alive_), count = waiting_.size()] {
    if (!alive.expired()) FinishSync(count);
  });
}

void MemoryLogStore::FinishSync(size_t count) {
  if (failed_.ok() && options_.fault) failed_ = options_.fault();
  ++disk_->syncs_;
  if (failed_.ok()) disk_->ApplyFirst(count);
  std::weak_ptr<bool> alive = alive_;
  for (; count > 0; --count) {
    Done done = std::move(waiting_.front());
    waiting_.pop_front();
    done(failed_);
    if (alive.expired()) return;  // `done` ended the member
  }
  syncing_ = false;
  if (!waiting_.empty()) StartSync();
}

absl::StatusOr<Term> MemoryLogStore::TermAt(LogIndex index) const {
  if (std::optional<Term> term = tail_.TermAt(index)) return *term;
  return absl::OutOfRangeError(absl::StrCat("no entry ", index.value(), " in the log [", FirstIndex().value(),
                                            ", ", LastIndex().value(), "]"));
}

absl::StatusOr<std::vector<Entry>> MemoryLogStore::Entries(LogIndex begin, LogIndex end, size_t max_bytes) {
  if (begin < FirstIndex() || end > LastIndex() + 1 || begin >= end) {
    return absl::OutOfRangeError(absl::StrCat("entries [", begin.value(), ", ", end.value(),
                                              ") are not in the log [", FirstIndex().value(), ", ",
                                              LastIndex().value(), "]"));
  }
  if (options_.cold && options_.cold(begin)) {
    if (!loading_) {
      loading_ = true;
      options_.schedule([this, alive = std::weak_ptr<bool>(alive_)] {
        if (alive.expired()) return;
        loading_ = false;
        if (on_loaded_) on_loaded_();
      });
    }
    return absl::UnavailableError("the entries are being loaded");
  }
  return tail_.Entries(begin, end, max_bytes);
}

void MemoryLogStore::CheckEntries(LogIndex from, LogIndex to, size_t bytes,
                                  absl::AnyInvocable<void(CheckedEntries)> done) {
  options_.schedule(
      [this, alive = std::weak_ptr<bool>(alive_), from, to, bytes, done = std::move(done)]() mutable {
        if (alive.expired()) return;
        CheckedEntries found;
        found.next = std::max(from, FirstIndex());
        if (found.next < to) {
          const absl::StatusOr<std::vector<Entry>> entries = Entries(found.next, to, bytes);
          if (!absl::IsUnavailable(entries.status())) found.status = entries.status();
          for (size_t i = 0; entries.ok() && i < entries->size(); ++i, ++found.next, ++found.entries) {
            found.bytes += (*entries)[i].size_bytes();
          }
        }
        found.end = found.next >= to;
        done(std::move(found));
      });
}

}  // namespace cairn::storage
