// Gives up history before it fills the quota, if the retention is soft.
//
// The leader compacts when the store reaches a mark. The mark is 70 % of the quota, or halfway between the
// quota and what the last compaction left, if that is more. A store that is large without any history is
// therefore not compacted over and over. The fuller the store is, the less history stays. Under a NOSPACE
// alarm none stays, so an alarm that history has caused ends by itself.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_
#define CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_

#include <cstdint>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/core/guard/quota.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

class HistoryRelief {
 public:
  HistoryRelief(bool is_on, Quota& quota, MemberKernel& kernel, Logger& log);
  HistoryRelief(const HistoryRelief&) = delete;
  HistoryRelief& operator=(const HistoryRelief&) = delete;

  // Call this about every second, after Quota::Tick().
  void Tick();
  // A burst of writes can fill a small quota between two ticks.
  void OnWrite() {
    if (is_on_ && quota_.used_bytes() >= Mark()) Look(/*under_alarm=*/false);
  }

 private:
  enum class State : uint8_t { kWatching, kProposing, kFreeing };

  uint64_t Percent(uint64_t percent) const { return quota_.quota_bytes() / 100 * percent; }
  uint64_t Mark() const;
  void Look(bool under_alarm);
  void Compact(storage::Revision at);

  const bool is_on_;
  Quota& quota_;
  MemberKernel& kernel_;
  Logger& log_;
  State state_ = State::kWatching;
  uint64_t least_used_ = 0;  // since the last compaction of this class
  absl::Duration tried_at_ = -absl::InfiniteDuration();
  bool has_failed_ = false;  // The last proposal has failed.
  LogLimiter lines_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_
