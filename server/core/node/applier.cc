#include "server/core/node/applier.h"

#include <algorithm>
#include <utility>

namespace cairn::server {
namespace {

// A turn of the loop applies for about this long, so that heartbeats and reads continue.
constexpr absl::Duration kApplySlice = absl::Milliseconds(3);
// The limits of one batch for the engine.
constexpr size_t kApplyEntries = 64;
constexpr size_t kApplyBytes = 512 << 10;
constexpr absl::Duration kEngineRetry = absl::Milliseconds(2);
constexpr absl::Duration kStallReported = absl::Seconds(1);
// Background work gets a small share of the loop, because all members do it at the same time. Short slices
// delay calls the least. Where the loop's turns are long, the slices grow, so that the work still keeps up
// with writes.
constexpr int kBackgroundShare = 7;  // one part in so many
constexpr absl::Duration kShortestSlice = absl::Microseconds(200);
constexpr absl::Duration kLongestSlice = absl::Milliseconds(1);
constexpr absl::Duration kLongestUrgentSlice = absl::Milliseconds(20);
constexpr absl::Duration kBackgroundPause = absl::Microseconds(1400);

}  // namespace

void Applier::Add(std::vector<raft::Entry> committed) {
  for (raft::Entry& entry : committed) entries_.push_back(std::move(entry));
}

bool Applier::ApplySome() {
  if (blocked_ || paused_) return true;
  const absl::Duration began = loop_.Now();
  while (!entries_.empty() && !context_.stopped) {
    if (loop_.Now() - began > kApplySlice) return false;
    const absl::Duration batch_began = loop_.Now();
    for (size_t count = 0, bytes = 0; !entries_.empty() && count < kApplyEntries && bytes < kApplyBytes;
         ++count) {
      const raft::Entry entry = std::move(entries_.front());
      entries_.pop_front();
      bytes += entry.size_bytes();
      store().Apply({&entry, 1}, &outcome_);
      // A small entry can hold many commands, so only the clock shows its cost.
      if (loop_.Now() - began > kApplySlice) break;
    }
    batch_time_ = loop_.Now() - batch_began;
    apply_times_.Add(batch_time_);
    if (!Commit()) break;
  }
  return true;
}

bool Applier::Commit() {
  const absl::Duration began = loop_.Now();
  const absl::Status status = store().Commit();
  blocked_ = !status.ok();
  if (blocked_ && storage::IsCommitUnderWay(status)) {
    commits_in_parts_ = true;
    EndStall();
    CommitAfter(absl::ZeroDuration());
  } else if (absl::IsUnavailable(status)) {
    RetryLater(status);
  } else if (absl::IsDataLoss(status)) {
    callbacks_.on_damage(status);
  } else if (!status.ok()) {
    context_.Fail(status);
  } else {
    commits_in_parts_ = false;
    committed_at_ = loop_.Now();
    commit_times_.Add(committed_at_ - began);
    EndStall();
    operations_.Add(outcome_.operations);
    callbacks_.on_applied(std::exchange(outcome_, storage::Outcome()));
  }
  return status.ok() && !context_.stopped;
}

// Heartbeats, votes and replication continue meanwhile. Raft's limit on unapplied entries holds back the
// rest.
void Applier::RetryLater(const absl::Status& refusal) {
  if (!refused_since_) refused_since_ = loop_.Now();
  if (!stall_reported_ && Stalls(kStallReported, loop_.Now())) {
    stall_reported_ = true;
    observer_.OnApplyStalled(refusal);
  }
  CommitAfter(kEngineRetry);
}

void Applier::CommitAfter(absl::Duration pause) {
  retry_timer_ = loop_.After(pause, [this] {
    if (paused_ || !Commit()) return;
    context_.ScheduleDrive();
    RunBackground();
  });
}

void Applier::EndStall() {
  const std::optional<absl::Duration> since = std::exchange(refused_since_, std::nullopt);
  if (since && std::exchange(stall_reported_, false)) observer_.OnApplyResumed(loop_.Now() - *since);
}

void Applier::DropEntries() {
  entries_.clear();
  outcome_ = storage::Outcome();
  retry_timer_.reset();
  blocked_ = commits_in_parts_ = false;
  EndStall();
}

void Applier::RunBackground() {
  if (!std::exchange(background_due_, true)) loop_.Post(context_.WhileRunning([this] { BackgroundSlice(); }));
}

void Applier::BackgroundSlice() {
  background_due_ = false;
  if (blocked_) return;  // Background writes must not overtake the refused batch.
  const absl::Duration since = loop_.Now() - slice_ended_;
  const absl::Duration slice = background_is_urgent_
                                   ? std::clamp(since, kShortestSlice, kLongestUrgentSlice)
                                   : std::clamp(since / kBackgroundShare, kShortestSlice, kLongestSlice);
  const storage::BackgroundWork left = store().DoBackgroundWork(slice);
  slice_ended_ = loop_.Now();
  if (left == storage::BackgroundWork::kNone) return;
  background_due_ = true;
  const absl::Duration pause = left == storage::BackgroundWork::kRefused ? kEngineRetry : kBackgroundPause;
  background_timer_ = loop_.After(pause, [this] { BackgroundSlice(); });
}

void Applier::Stop() {
  retry_timer_.reset();
  background_timer_.reset();
}

void Applier::AddTo(KernelStats* stats) const {
  stats->entries_to_apply = entries_.size();
  stats->apply = apply_times_;
  stats->commit = commit_times_;
  stats->operations = operations_;
  stats->engine_refuses = refused_since_.has_value();
}

}  // namespace cairn::server
