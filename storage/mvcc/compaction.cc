// Removal of history below the compact revision: found through the index, slice by slice, then deleted from
// the event log in small batches. A crash loses nothing of the work's plan: removals become durable in the
// order they were written, and the index that comes back (checkpoint or full scan) knows all that may still
// be there.
#include <algorithm>
#include <utility>

#include "storage/mvcc/checkpointing.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {

namespace {
constexpr size_t kPruneSlice = 64;
constexpr size_t kRemovalOps = 256;
constexpr size_t kManyRemovals = 1000;
constexpr uint64_t kMuchSpace = 16 << 20;
}  // namespace

// History that a read under way may still ask for stays.
int64_t StoreImpl::PruneThreshold() const {
  const int64_t oldest_pin = pins_.empty() ? committed_.compact_revision : *pins_.begin();
  return std::min(committed_.compact_revision, oldest_pin);
}

// Moves what nobody can read any more from the index to `dead_`. False: the budget was not enough.
bool StoreImpl::FindDead(int64_t bound, WorkBudget* budget) {
  const int64_t compact = committed_.compact_revision;
  if (compact != held_compact_ || bound != held_bound_) {
    // What was put aside may be due now.
    held_compact_ = compact;
    held_bound_ = bound;
    for (auto [held, dead] :
         {std::pair(&held_.puts, &dead_.puts), std::pair(&held_.tombstones, &dead_.tombstones)}) {
      if (dead->empty()) dead->swap(*held);  // there may be millions
      dead->insert(dead->end(), held->begin(), held->end());
      held->clear();
    }
  }
  // A checkpoint under way relies on the index to know every dead revision that the engine may still have.
  while (checkpointing_ == nullptr && !keys_.Pruned(PruneThreshold())) {
    if (budget->spent()) return false;
    const size_t forgotten = keys_.Prune(PruneThreshold(), kPruneSlice, &dead_);
    budget->Spend(static_cast<int64_t>(forgotten) * kForgetNs);
  }
  return true;
}

// Puts the next deletions into `removal_`, and after the last one the word that all is removed.
void StoreImpl::FillRemoval(int64_t bound, WorkBudget* budget) {
  const int64_t compact = committed_.compact_revision;
  // Puts before tombstones: a tombstone that goes first would let its key come back.
  // At least so many, or a checkpoint under way could leave it no time at all.
  for (size_t looked = 0; announced_ == 0 && removal_ops_ < kRemovalOps && !dead_.empty(); ++looked) {
    if (looked >= kRemovalOps && budget->spent()) return;
    const bool is_put = !dead_.puts.empty();
    auto& queue = is_put ? dead_.puts : dead_.tombstones;
    const EventPosition position = queue.front();
    queue.pop_front();
    const int64_t main = position.main.value();
    if (main >= compact) {
      (is_put ? held_.puts : held_.tombstones).push_back(position);  // watchers may still ask for it
    } else if (!is_put && main > bound) {
      held_.tombstones.push_back(position);  // an older checkpoint has the key alive
    } else {
      removal_->Delete(Family::kEvents, View(EncodeEventKey(position)));
      (is_put ? removed_since_commit_.puts : removed_since_commit_.tombstones).push_back(position);
      ++removal_ops_;
      removed_from_ = removed_ == 0 ? main : std::min(removed_from_, main);
      ++removed_;
    }
    budget->Spend(kWriteOpNs);
  }
  if (announced_ == 0 && keys_.Pruned(compact) && dead_.empty() && physical_ < compact) {
    announced_ = compact;
    StateRecord physical;
    physical.compact_revision = compact;
    removal_->Put(Family::kMeta, kPhysicalKey, EncodeStateRecord(physical));
  }
}

BackgroundWork StoreImpl::CompactionSlice(WorkBudget* budget) {
  const int64_t bound = TombstoneBound();
  if (!FindDead(bound, budget)) return BackgroundWork::kMore;
  // Deletions that share a memtable with new events make a file that spans all between the two, and whoever
  // compacts it rewrites every live event there. So what is in memory is flushed before many deletions, and
  // CompactRange flushes again behind them.
  if (before_removal_ == BeforeRemoval::kNothing && dead_.size() >= kManyRemovals) {
    if (flushing_) return BackgroundWork::kRefused;
    before_removal_ = BeforeRemoval::kFlushing;
    StartFlush([this] {
      before_removal_ = BeforeRemoval::kFlushed;
      WakeBackground();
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
    const absl::Status status = engine_->Write(*removal_, 0);
    if (absl::IsUnavailable(status)) return BackgroundWork::kRefused;
    if (!status.ok()) {
      fatal_ = status;
      return BackgroundWork::kNone;
    }
    removal_->Clear();
    removal_ops_ = 0;
    if (announced_ != 0) {
      physical_ = std::exchange(announced_, 0);
      before_removal_ = BeforeRemoval::kNothing;
      reclaim_failed_ = false;
      StartSpaceReclaim();
      if (on_physically_compacted_) on_physically_compacted_();
    }
    if (budget->spent()) return BackgroundWork::kMore;
  }
}

// While puts are refused there may be nothing more to compact, and so nothing else that asks for the space.
bool StoreImpl::ReclaimDue() const {
  return cluster_.no_space() && (removed_ > 0 || left_by_last_process_) && !reclaiming_ && !reclaim_failed_ &&
         physical_ > 0 && physical_ == committed_.compact_revision;
}

bool StoreImpl::FreeSpace() {
  if (physical_ < committed_.compact_revision) return fatal_.ok();
  if (removed_ > 0 && !reclaim_failed_) StartSpaceReclaim(/*however_little=*/true);
  return reclaiming_;
}

// Rewrites the events among which many were removed, or large ones. For a few it would not be worth the
// writing, unless puts are refused for want of space.
void StoreImpl::StartSpaceReclaim(bool however_little) {
  const bool many = removed_ >= std::max<uint64_t>(kManyRemovals, keys_.live_keys() / 16);
  const bool large = removed_ > 0 && engine_->disk_bytes() > 2 * keys_.live_bytes() + kMuchSpace;
  const bool needed = cluster_.no_space() && (removed_ > 0 || left_by_last_process_);
  if (reclaiming_ || !(many || large || needed || however_little)) return;
  reclaiming_ = true;
  if (cluster_.no_space() && std::exchange(left_by_last_process_, false)) removed_from_ = 0;
  const EventKey begin = EncodeEventKey({Revision(removed_from_), 0});
  const EventKey end = EncodeEventKey({Revision(physical_), 0});
  engine_->CompactRange(Family::kEvents, View(begin), View(end),
                        [this, alive = std::weak_ptr<int>(alive_), removed = std::exchange(removed_, 0),
                         from = removed_from_](const absl::Status& status) {
                          if (alive.expired()) return;
                          reclaiming_ = false;
                          if (status.ok()) return StartSpaceReclaim();
                          // Most likely there was no room for the new files beside the old ones. The next
                          // compaction tries again; the state is right either way.
                          removed_from_ = removed_ == 0 ? from : std::min(removed_from_, from);
                          removed_ += std::max<uint64_t>(removed, 1);
                          reclaim_failed_ = true;
                        });
}

}  // namespace cairn::storage
