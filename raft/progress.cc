#include "raft/progress.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace cairn::raft {

Progress::Progress(LogIndex next, uint64_t now, Inflights window)
    : next_(next), heard_tick_(now), nudge_tick_(now), window_(std::move(window)) {
  CAIRN_CHECK(next > LogIndex(0)) << "there is no entry 0";
}

void Progress::Sent(uint64_t count, size_t bytes, LogIndex commit) {
  CAIRN_CHECK(MaySend()) << "sent though the follower at " << match_ << " is to be left alone";
  nudged_ = false;
  told_commit_ = std::max(told_commit_, commit);
  if (!replicating()) {
    // `next` stays: a probe that is refused or lost is repeated from the same place.
    probe_sent_ = probed_ = true;
    return;
  }
  if (count == 0) return;
  next_ += count;
  window_.Add(next_ - 1, bytes);
}

bool Progress::Accepted(LogIndex index) {
  const bool news = index > match_;
  if (news) match_ = index;
  if (replicating()) {
    next_ = std::max(next_, match_ + 1);
    window_.FreeTo(index);
    return news;
  }
  if (needs_snapshot()) {
    next_ = std::max(next_, match_ + 1);
    return news;
  }
  // An old acknowledgement below `match` says nothing about the probe that is under way.
  if (index < match_) return false;
  state_ = State::kReplicate;
  probe_sent_ = false;
  next_ = match_ + 1;
  window_.Clear();
  return news;
}

bool Progress::Refused(LogIndex refused, LogIndex retry) {
  if (needs_snapshot()) return false;
  if (replicating()) {
    // What it has durably it cannot lack: the answer is older than an acknowledgement.
    if (refused <= match_ || refused >= next_) return false;
    BecomeProbe(match_ + 1);
    return true;
  }
  if (refused != next_ - 1) return false;
  next_ = std::max(std::min(refused, retry + 1), match_ + 1);
  probe_sent_ = probed_ = false;
  return true;
}

void Progress::HeartbeatAnswered(LogIndex last, uint64_t now) {
  if (now == nudge_tick_) return;
  nudge_tick_ = now;
  if (needs_snapshot()) return;
  probe_sent_ = false;
  if (match_ < last) nudged_ = true;
}

void Progress::Lost() {
  if (needs_snapshot()) return;
  // A probe is repeated from the same place: before its first acknowledgement to a new leader nothing is
  // known of what a follower has, and from the log's beginning on it would often need a snapshot.
  BecomeProbe(replicating() ? match_ + 1 : next_);
  // Not at once: while the connection is down, every attempt would be lost and come back here.
  probe_sent_ = true;
}

void Progress::BecomeSnapshot() {
  state_ = State::kSnapshot;
  nudged_ = false;
  window_.Clear();
}

void Progress::SnapshotSent(LogIndex index) {
  if (!needs_snapshot()) return;
  BecomeProbe(std::max(match_, index) + 1);
  // Even if there is nothing after it: the follower has to say that it has it.
  nudged_ = true;
}

void Progress::SnapshotFailed() {
  if (!needs_snapshot()) return;
  BecomeProbe(match_ + 1);
  probe_sent_ = true;
}

void Progress::BecomeProbe(LogIndex next) {
  state_ = State::kProbe;
  probe_sent_ = probed_ = false;
  next_ = next;
  told_commit_ = LogIndex(0);
  window_.Clear();
}

}  // namespace cairn::raft
