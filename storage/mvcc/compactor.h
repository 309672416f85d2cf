// Removes history below the compact revision. The index finds the dead revisions in slices, and the engine
// deletes them in small batches.
//
// Survives a crash: removals become durable in order, and a reloaded index knows all events that may still
// exist.
#ifndef CAIRN_STORAGE_MVCC_COMPACTOR_H_
#define CAIRN_STORAGE_MVCC_COMPACTOR_H_

#include <functional>
#include <memory>
#include <set>

#include "storage/mvcc/flusher.h"
#include "storage/mvcc/work_budget.h"

namespace cairn::storage {

class Compactor {
 public:
  Compactor(StoreState& state, Flusher& flusher) : state_(state), flusher_(flusher) {}
  ~Compactor();

  void OnLoaded(int64_t physical, DeadRevisions dead) {
    physical_ = physical;
    dead_ = std::move(dead);
  }
  void OnCommitted() {
    if (removal_ops_ == 0) removed_since_commit_.clear();  // Otherwise the removals follow this commit.
  }
  // Tombstones after `bound` stay. While `checkpointing`, the index forgets nothing.
  BackgroundWork Slice(int64_t bound, bool checkpointing, WorkBudget* budget);
  // True if puts are refused, and rewriting the engine's files could free space.
  bool ReclaimDue() const;
  // As Store::FreeSpace().
  bool FreeSpace();
  void SetOnCompacted(std::function<void()> callback) { on_compacted_ = std::move(callback); }

  // History below this revision is gone from the engine.
  int64_t physical() const { return physical_; }
  // The dead revisions that the engine may have after a crash.
  DeadRevisions Unremoved() const;
  size_t held_tombstones() const { return held_.tombstones.size(); }

 private:
  friend class Pin;
  enum class BeforeRemoval : uint8_t { kNothing, kFlushing, kFlushed };

  int64_t PruneThreshold() const;
  bool FindDead(int64_t bound, bool checkpointing, WorkBudget* budget);
  void FillRemoval(int64_t bound, WorkBudget* budget);
  void StartSpaceReclaim(bool however_little = false);

  StoreState& state_;
  Flusher& flusher_;
  std::function<void()> on_compacted_;
  std::multiset<int64_t> pins_;
  int64_t physical_ = 0;

  DeadRevisions dead_;        // to be removed
  DeadRevisions held_;        // unreadable, but still needed
  int64_t held_compact_ = 0;  // the compact revision and the bound for which held_ was filled
  int64_t held_bound_ = 0;
  BeforeRemoval before_removal_ = BeforeRemoval::kNothing;
  const std::unique_ptr<StateBatch> removal_ = state_.engine.NewBatch();
  size_t removal_ops_ = 0;
  int64_t announced_ = 0;  // If not 0, removal_ completes the compaction to this revision.
  // A crash may undo these removals and keep the last commit, so a checkpoint must list them.
  DeadRevisions removed_since_commit_;

  uint64_t removed_ = 0;      // events, since space was last reclaimed
  int64_t removed_from_ = 0;  // the oldest of those events
  // The previous process may have died while it reclaimed space. The cure rewrites all events, so it runs
  // only when puts are refused.
  bool left_by_last_process_ = true;
  bool reclaiming_ = false;
  bool reclaim_failed_ = false;  // The next compaction tries again.
  Lifetime lifetime_;
};

// Keeps the history from `revision` on in the index.
class Pin {
 public:
  Pin(Compactor& compactor, int64_t revision)
      : compactor_(compactor), at_(compactor.pins_.insert(revision)) {}
  ~Pin();
  Pin(const Pin&) = delete;
  Pin& operator=(const Pin&) = delete;

 private:
  Compactor& compactor_;
  const std::multiset<int64_t>::iterator at_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_COMPACTOR_H_
