#include "storage/mvcc/compactor.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {
namespace {
constexpr size_t kPruneSlice = 64;
constexpr size_t kRemovalOps = 64;
constexpr size_t kManyRemovals = 1000;
constexpr uint64_t kMuchSpace = 16 << 20;
}  // namespace

Pin::~Pin() {
  compactor_.pins_.erase(at_);
  const StoreState& state = compactor_.state_;
  if (compactor_.physical_ >= state.committed.compact_revision) return;
  if (!state.keys.Pruned(compactor_.PruneThreshold())) state.WakeBackground();
}

Compactor::~Compactor() { CAIRN_CHECK(pins_.empty()) << "a read outlives its store"; }

DeadRevisions Compactor::Unremoved() const {
  DeadRevisions all = dead_;
  all.Append(held_);
  all.Append(removed_since_commit_);
  return all;
}

int64_t Compactor::PruneThreshold() const {
  const int64_t oldest_pin = pins_.empty() ? state_.committed.compact_revision : *pins_.begin();
  return std::min(state_.committed.compact_revision, oldest_pin);
}

// Moves unreadable revisions from the index to dead_. Returns false if the budget ran out.
bool Compactor::FindDead(int64_t bound, bool checkpointing, WorkBudget* budget) {
  const int64_t compact = state_.committed.compact_revision;
  if (compact != held_compact_ || bound != held_bound_) {
    // Held revisions may be due now.
    held_compact_ = compact;
    held_bound_ = bound;
    for (auto [held, dead] :
         {std::pair(&held_.puts, &dead_.puts), std::pair(&held_.tombstones, &dead_.tombstones)}) {
      if (dead->empty()) dead->swap(*held);  // There may be millions.
      dead->insert(dead->end(), held->begin(), held->end());
      held->clear();
    }
  }
  // A running checkpoint needs the index to know every dead revision that the engine may still have.
  while (!checkpointing && !state_.keys.Pruned(PruneThreshold())) {
    if (budget->spent()) return false;
    const size_t forgotten = state_.keys.Prune(PruneThreshold(), kPruneSlice, &dead_);
    budget->Spend(static_cast<int64_t>(forgotten) * kForgetNs);
  }
  return true;
}

// Adds the next deletions to removal_. The last batch also records that the compaction is complete.
void Compactor::FillRemoval(int64_t bound, WorkBudget* budget) {
  const int64_t compact = state_.committed.compact_revision;
  // Puts are removed before tombstones, or a deleted key could return. The first kRemovalOps revisions ignore
  // the budget, which a checkpoint may have used up.
  for (size_t looked = 0; announced_ == 0 && removal_ops_ < kRemovalOps && !dead_.empty(); ++looked) {
    if (looked >= kRemovalOps && budget->spent()) return;
    const bool is_put = !dead_.puts.empty();
    auto& queue = is_put ? dead_.puts : dead_.tombstones;
    const EventPosition position = queue.front();
    queue.pop_front();
    const int64_t main = position.main.value();
    if (main >= compact) {
      (is_put ? held_.puts : held_.tombstones).push_back(position);  // Watchers may still ask for it.
    } else if (!is_put && main > bound) {
      held_.tombstones.push_back(position);  // The key is live in an older checkpoint.
    } else {
      removal_->Delete(Family::kEvents, View(EncodeEventKey(position)));
      (is_put ? removed_since_commit_.puts : removed_since_commit_.tombstones).push_back(position);
      ++removal_ops_;
      removed_from_ = removed_ == 0 ? main : std::min(removed_from_, main);
      ++removed_;
    }
    budget->Spend(kWriteOpNs);
  }
  if (announced_ == 0 && state_.keys.Pruned(compact) && dead_.empty() && physical_ < compact) {
    announced_ = compact;
    StateRecord physical;
    physical.compact_revision = compact;
    removal_->Put(Family::kMeta, kPhysicalKey, EncodeStateRecord(physical));
  }
}

BackgroundWork Compactor::Slice(int64_t bound, bool checkpointing, WorkBudget* budget) {
  if (!FindDead(bound, checkpointing, budget)) return BackgroundWork::kMore;
  // A file with both old deletions and new events spans all live events, and RocksDB would rewrite them all.
  // A flush therefore precedes many deletions, and CompactRange() flushes again afterwards.
  if (before_removal_ == BeforeRemoval::kNothing && dead_.size() >= kManyRemovals) {
    if (flusher_.flushing()) return BackgroundWork::kRefused;
    before_removal_ = BeforeRemoval::kFlushing;
    flusher_.Start([this] {
      before_removal_ = BeforeRemoval::kFlushed;
      state_.WakeBackground();
    });
  }
  if (before_removal_ == BeforeRemoval::kFlushing) return BackgroundWork::kNone;
  for (;;) {
    FillRemoval(bound, budget);
    if (removal_ops_ == 0 && announced_ == 0) {
      if (!dead_.empty()) return BackgroundWork::kMore;
      if (ReclaimDue()) StartSpaceReclaim();
      return BackgroundWork::kNone;
    }
    const absl::Status status = state_.engine.Write(*removal_);
    if (absl::IsUnavailable(status)) return BackgroundWork::kRefused;
    if (!status.ok()) {
      state_.fatal = status;
      return BackgroundWork::kNone;
    }
    removal_->Clear();
    removal_ops_ = 0;
    if (announced_ != 0) {
      physical_ = std::exchange(announced_, 0);
      before_removal_ = BeforeRemoval::kNothing;
      reclaim_failed_ = false;
      StartSpaceReclaim();
      if (on_compacted_) on_compacted_();
    }
    if (budget->spent()) return BackgroundWork::kMore;
  }
}

bool Compactor::ReclaimDue() const {
  return state_.cluster.no_space() && (removed_ > 0 || left_by_last_process_) && !reclaiming_ &&
         !reclaim_failed_ && physical_ > 0 && physical_ == state_.committed.compact_revision;
}

bool Compactor::FreeSpace() {
  if (physical_ < state_.committed.compact_revision) return state_.fatal.ok();
  if (removed_ > 0 && !reclaim_failed_) StartSpaceReclaim(/*however_little=*/true);
  return reclaiming_;
}

// Rewrites the files of removed events if the gain is worth the writing, or if puts are refused.
void Compactor::StartSpaceReclaim(bool however_little) {
  const bool many = removed_ >= std::max<uint64_t>(kManyRemovals, state_.keys.live_keys() / 16);
  const bool large = removed_ > 0 && state_.engine.disk_bytes() > 2 * state_.keys.live_bytes() + kMuchSpace;
  const bool needed = state_.cluster.no_space() && (removed_ > 0 || left_by_last_process_);
  if (reclaiming_ || !(many || large || needed || however_little)) return;
  reclaiming_ = true;
  if (state_.cluster.no_space() && std::exchange(left_by_last_process_, false)) removed_from_ = 0;
  const EventKey begin = EncodeEventKey({Revision(removed_from_), 0});
  const EventKey end = EncodeEventKey({Revision(physical_), 0});
  state_.engine.CompactRange(Family::kEvents, View(begin), View(end),
                             lifetime_.Guard([this, removed = std::exchange(removed_, 0),
                                              from = removed_from_](const absl::Status& status) {
                               reclaiming_ = false;
                               if (status.ok()) return StartSpaceReclaim();
                               // The disk probably had no room for the new files. The state is still correct.
                               removed_from_ = removed_ == 0 ? from : std::min(removed_from_, from);
                               removed_ += std::max<uint64_t>(removed, 1);
                               reclaim_failed_ = true;
                             }));
}

}  // namespace cairn::storage
