// Writes the tails of a commit to the engine in parts, before the batch that makes their revisions visible.
//
// Survives a crash: perhaps some parts. A start ignores events above the state's revision, and the log brings
// the same events again.
#ifndef CAIRN_STORAGE_MVCC_TAIL_WRITER_H_
#define CAIRN_STORAGE_MVCC_TAIL_WRITER_H_

#include <deque>
#include <memory>

#include "storage/mvcc/event_tail.h"
#include "storage/mvcc/flusher.h"

namespace cairn::storage {

class TailWriter {
 public:
  TailWriter(StoreState& state, Flusher& flusher) : state_(state), flusher_(flusher) {}

  void Add(std::shared_ptr<const AppliedTail> tail) { tails_.push_back(std::move(tail)); }
  bool idle() const { return part_ == nullptr && tails_.empty(); }
  // Returns OK after the last part. The other results are those of Store::Commit().
  absl::Status WritePart();

 private:
  void FillPart();

  StoreState& state_;
  Flusher& flusher_;
  std::deque<std::shared_ptr<const AppliedTail>> tails_;
  size_t next_ = 0;                   // in the first tail
  std::unique_ptr<StateBatch> part_;  // until the engine takes it
  uint64_t unflushed_bytes_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_TAIL_WRITER_H_
