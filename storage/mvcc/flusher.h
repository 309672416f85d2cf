// Makes the engine's writes durable often enough to bound the log and the replay after a crash.
#ifndef CAIRN_STORAGE_MVCC_FLUSHER_H_
#define CAIRN_STORAGE_MVCC_FLUSHER_H_

#include <cstdint>
#include <functional>

#include "common/lifetime.h"
#include "storage/mvcc/store_state.h"

namespace cairn::storage {

class Flusher {
 public:
  explicit Flusher(StoreState& state) : state_(state) {}

  void OnLoaded() { flushed_index_ = state_.committed.applied_index; }
  // Counts applied work. `steps` are entries, commands and events. `bytes` are bytes of the log.
  void Count(uint64_t steps, uint64_t bytes = 0) {
    applied_ = {applied_.steps + steps, applied_.bytes + bytes};
  }
  void OnCommitted();
  // Starts a flush unless one is running, and calls `then` afterwards.
  void Start(std::function<void()> then = nullptr);
  bool flushing() const { return flushing_; }
  uint64_t flushed_index() const { return flushed_index_; }

 private:
  struct Work {  // since the store was opened
    uint64_t steps = 0;
    uint64_t bytes = 0;
  };

  void StartIfDue();

  StoreState& state_;
  uint64_t flushed_index_ = 0;
  bool flushing_ = false;
  Work applied_, committed_, flushed_;
  Lifetime lifetime_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_FLUSHER_H_
