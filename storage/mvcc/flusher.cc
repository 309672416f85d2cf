#include "storage/mvcc/flusher.h"

#include <utility>

namespace cairn::storage {

void Flusher::OnCommitted() {
  committed_ = applied_;
  StartIfDue();
}

void Flusher::StartIfDue() {
  if (committed_.steps - flushed_.steps >= state_.options.flush_work ||
      committed_.bytes - flushed_.bytes >= state_.options.flush_bytes)
    Start();
}

void Flusher::Start(std::function<void()> then) {
  if (std::exchange(flushing_, true)) return;
  state_.engine.Flush(lifetime_.Guard([this, index = state_.committed.applied_index, work = committed_,
                                       then = std::move(then)](absl::Status status) {
    flushing_ = false;
    if (status.ok()) {
      flushed_index_ = index;
      flushed_ = work;
      StartIfDue();
    } else if (!absl::IsResourceExhausted(status) && !absl::IsUnavailable(status)) {
      // A full disk is not fatal. The log keeps the entries, and the next commit tries again.
      state_.fatal = std::move(status);
      return;
    }
    if (then) then();
  }));
}

}  // namespace cairn::storage
