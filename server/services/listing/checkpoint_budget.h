// Limits the checkpoints of silent instances while a crowd of clients is returning.
//
// All leases of such a crowd are late, and their checkpoints would keep every member busy when it is needed
// most. If one is left out, the next leader gives that instance more time. Without late heartbeats there is
// no limit, because the silent instances are then probably dead.
//
// All times are the lessor's counted time. Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_LISTING_CHECKPOINT_BUDGET_H_
#define CAIRN_SERVER_SERVICES_LISTING_CHECKPOINT_BUDGET_H_

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"
#include "server/services/listing/limits.h"

namespace cairn::server {

class CheckpointBudget {
 public:
  void OnLateHeartbeat(absl::Duration now) {
    Advance(now);
    ++late_;
  }
  // Returns false if the checkpoint must be left out.
  bool Take(absl::Duration now) {
    Advance(now);
    return ++taken_ <= kCheckpointsPerPeriod || std::max(late_, late_before_) < listing_limits::kCrowd;
  }

 private:
  static constexpr absl::Duration kPeriod = absl::Seconds(5);
  static constexpr size_t kCheckpointsPerPeriod = 10'000;

  void Advance(absl::Duration now) {
    if (now - began_ < kPeriod) return;
    late_before_ = now - began_ < 2 * kPeriod ? late_ : 0;
    late_ = taken_ = 0;
    began_ = now;
  }

  absl::Duration began_;
  size_t taken_ = 0;
  size_t late_ = 0;
  size_t late_before_ = 0;  // in the previous period
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_CHECKPOINT_BUDGET_H_
