// Writes checkpoints of the index in slices while applying continues, and loads the index at the start. Two
// checkpoints are kept, or one while puts are refused.
#ifndef CAIRN_STORAGE_MVCC_CHECKPOINTER_H_
#define CAIRN_STORAGE_MVCC_CHECKPOINTER_H_

#include <memory>
#include <string>
#include <vector>

#include "storage/mvcc/compactor.h"
#include "storage/ports/blob_store.h"

namespace cairn::storage {

class Checkpointer {
 public:
  Checkpointer(StoreState& state, BlobStore& blobs, Compactor& compactor)
      : state_(state), blobs_(blobs), compactor_(compactor) {}

  // Fills the index from the newest usable checkpoint and the events after it.
  absl::Status LoadIndex(DeadRevisions* dead);
  void CountEvents(uint64_t events) { events_since_ += events; }
  bool Due() const;
  bool KeepsTooMany() const;
  // The store must have no uncommitted changes.
  void Start();
  // Returns true if more work is ready.
  bool Slice(WorkBudget* budget);

  bool running() const { return job_ != nullptr; }
  // Later tombstones must stay, because their keys are live in a checkpoint.
  int64_t TombstoneBound() const;

 private:
  struct Job;

  absl::Status ReplayEvents(int64_t after);
  void Finish(bool ok);
  void DropOldest();

  StoreState& state_;
  BlobStore& blobs_;
  Compactor& compactor_;
  std::vector<std::string> kept_;  // oldest first
  bool dropping_ = false;
  std::shared_ptr<Job> job_;
  std::unique_ptr<Pin> pin_;  // keeps what the job has yet to visit
  uint64_t events_since_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_CHECKPOINTER_H_
