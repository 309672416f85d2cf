#include "server/core/node/entry_pacer.h"

#include <algorithm>

namespace cairn::server {
namespace {

// The longest time from one entry to the next, unless the leader's own sync takes longer. A distant quorum
// therefore costs no throughput.
constexpr absl::Duration kLongestEntryInterval = absl::Microseconds(1500);
// So many commands make an entry cheap enough.
constexpr size_t kEnoughCommands = 8;

}  // namespace

bool EntryPacer::Waits(size_t queued) {
  if (raft_.commit() < appended_) {
    overlapped_ = true;
    return log_writer_.persisted() < appended_ || timer_.WaitsUntil(appended_at_ + kLongestEntryInterval);
  }
  if (!overlapped_ || queued >= kEnoughCommands) return false;
  if (!round_) round_ = loop_.Now() - appended_at_;
  return timer_.WaitsUntil(appended_at_ + std::min(2 * *round_, kLongestEntryInterval));
}

void EntryPacer::OnAppended() {
  Reset();
  appended_ = raft_.last_index();
  appended_at_ = loop_.Now();
}

void EntryPacer::Reset() {
  appended_ = raft::LogIndex();
  overlapped_ = false;
  round_.reset();
  timer_.Cancel();
}

}  // namespace cairn::server
