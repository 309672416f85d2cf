// Applying: committed entries into the store, and what follows from them.
#include <algorithm>
#include <optional>
#include <utility>

#include "server/core/kernel/system_listener.h"
#include "server/core/node/node.h"

namespace cairn::server {
namespace {

// A turn applies for about so long; the rest waits for the next, so that heartbeats and reads go on.
constexpr absl::Duration kApplySlice = absl::Milliseconds(3);
// One batch of the store: so many entries or bytes.
constexpr size_t kApplyEntries = 64;
constexpr size_t kApplyBytes = 512 << 10;
// How long to leave the engine alone when it refuses a write.
constexpr absl::Duration kEngineRetry = absl::Milliseconds(2);
// An engine that takes nothing for so long is worth telling.
constexpr absl::Duration kStallReported = absl::Seconds(1);
// The store's background work has a fifth of the loop at most: all members do it at the same time, and none
// of it is urgent.
constexpr absl::Duration kBackgroundSlice = absl::Milliseconds(1);
constexpr absl::Duration kBackgroundPause = absl::Milliseconds(4);

}  // namespace

void Node::ApplySome() {
  // What was handed out before Raft took a snapshot is not applied any more: Raft has forgotten it.
  if (engine_refuses_ || installing_.has_value()) return;
  const absl::Duration began = loop_.Now();
  while (!to_apply_.empty() && !stopped_) {
    if (loop_.Now() - began > kApplySlice) {
      apply_again_posted_ = true;
      loop_.Post([this, alive = alive_] {
        if (!*alive || stopped_) return;
        apply_again_posted_ = false;
        ApplySome();
        SendOutbox();
      });
      break;
    }
    const absl::Duration apply_began = loop_.Now();
    // By the entry, and the clock after each: small commands may be many in few bytes.
    size_t entries = 0;
    size_t bytes = 0;
    while (!to_apply_.empty() && entries < kApplyEntries && bytes < kApplyBytes) {
      const raft::Entry entry = std::move(to_apply_.front());
      to_apply_.pop_front();
      bytes += entry.size_bytes();
      ++entries;
      store_->Apply({&entry, 1}, &outcome_);
      if (loop_.Now() - began > kApplySlice) break;
    }
    counted_.apply.Add(loop_.Now() - apply_began);
    if (!CommitStore()) break;
  }
}

bool Node::CommitStore() {
  const absl::Duration began = loop_.Now();
  absl::Status status = store_->Commit();
  if (absl::IsUnavailable(status)) {
    // The engine can't take more just now. Heartbeats, votes and replication go on; apply waits, and behind
    // it, by the core's limit on entries handed out and not applied, everything else.
    engine_refuses_ = true;
    if (!engine_refuses_since_) engine_refuses_since_ = loop_.Now();
    if (!stall_reported_ && loop_.Now() - *engine_refuses_since_ >= kStallReported) {
      stall_reported_ = true;
      observer_.OnApplyStalled(status);
    }
    engine_retry_timer_ = loop_.After(kEngineRetry, [this] {
      if (installing_.has_value()) return;  // the whole state is about to be replaced
      engine_refuses_ = false;
      if (!CommitStore()) return;
      ScheduleDrive();
      RunStoreBackground();
    });
    return false;
  }
  if (!status.ok()) {
    absl::IsDataLoss(status) ? AwaitAnotherState(status) : Fail(status);
    return false;
  }
  counted_.commit.Add(loop_.Now() - began);
  EndStall();
  PublishOutcome();
  return !stopped_;
}

void Node::EndStall() {
  const std::optional<absl::Duration> refused_since = std::exchange(engine_refuses_since_, std::nullopt);
  if (std::exchange(stall_reported_, false)) observer_.OnApplyResumed(loop_.Now() - *refused_since);
}

void Node::PublishOutcome() {
  storage::Outcome outcome = std::exchange(outcome_, storage::Outcome());
  const raft::LogIndex applied = store_->applied_index();
  raft_->Applied(applied);
  read_round_refused_ = false;

  const bool members_changed = outcome.members_changed || outcome.configuration_changed;
  if (members_changed) MembersChanged();
  hashes_.Record(outcome.hashes, outcome.every_hash);
  if (!outcome.events.empty()) {
    for (SystemListener* listener : system_listeners_) listener->OnApplied(outcome.events);
  }
  watches_->OnApplied(std::move(outcome.events));
  if (outcome.compacted) watches_->OnCompacted(outcome.compacted);

  for (const storage::LeaseChange& change : outcome.leases) {
    if (IsInternal(change.id)) continue;  // counted are those of clients
    if (change.kind == storage::LeaseChange::Kind::kGranted) ++counted_.leases_granted;
    if (change.kind == storage::LeaseChange::Kind::kRemoved) ++counted_.leases_removed;
  }
  if (!outcome.leases.empty()) lessor_.OnLeaseChanges(outcome.leases);
  if (is_leader() && store_->applied_term() == raft_->term() && !lessor_.leading()) {
    lessor_.BecomeLeader(raft_->term(), store_->AllLeases(),
                         led_until_ ? loop_.Now() - *led_until_ : absl::InfiniteDuration());
  }

  for (storage::CommandResult& result : outcome.results) {
    if (result.wait_for_physical_compaction <= store_->physically_compacted_revision()) {
      proposals_.Complete(result.request_id, std::move(result.result));
    } else if (physical_compactions_.size() < options_.max_waiting) {  // else its time runs out
      Done done = proposals_.Take(result.request_id);
      if (done == nullptr) continue;
      physical_compactions_.push_back(
          {result.wait_for_physical_compaction, std::move(done), std::move(result.result)});
    }
  }
  const bool first_of_term = store_->applied_term() > newest_applied_term_;
  if (first_of_term) {
    newest_applied_term_ = store_->applied_term();
    proposals_.FailSentBefore(newest_applied_term_);
  }
  if (members_changed) member_changes_.OnConfiguration(store_->configuration());
  if (members_changed || first_of_term) Reconcile();
  ReleaseReads();
  ScheduleDrive();
}

void Node::AnswerPhysicalCompactions() {
  std::vector<PhysicalCompaction> ready;
  std::erase_if(physical_compactions_, [&](PhysicalCompaction& compaction) {
    if (compaction.revision > store_->physically_compacted_revision()) return false;
    ready.push_back(std::move(compaction));
    return true;
  });
  for (PhysicalCompaction& compaction : ready) compaction.done(std::move(compaction.result));
}

void Node::RunStoreBackground() {
  if (background_due_) return;
  background_due_ = true;
  loop_.Post([this, alive = alive_] {
    if (*alive && !stopped_) StoreBackgroundSlice();
  });
}

void Node::StoreBackgroundSlice() {
  background_due_ = false;
  // Never while a batch waits for the engine: what the store does now would go in front of it. Goes on when
  // the engine has taken the batch.
  if (engine_refuses_) return;
  const storage::BackgroundWork left = store_->DoBackgroundWork(kBackgroundSlice);
  if (left == storage::BackgroundWork::kNone) return;
  background_due_ = true;
  const bool refused = left == storage::BackgroundWork::kRefused;
  background_timer_ =
      loop_.After(refused ? kEngineRetry : kBackgroundPause, [this] { StoreBackgroundSlice(); });
}

}  // namespace cairn::server
