// Gives up history if that helps the quota, the disk or the memory of this member. The guard does not call it
// under a hard retention.
//
// A compaction helps a full room if it ends the alarm. It helps a short room if history takes at least a
// fifth of what current data leaves. The rule reads only the present, so elections and restarts do not change
// its verdict.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_
#define CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_

#include <cstdint>
#include <initializer_list>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/core/guard/room.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

class HistoryRelief {
 public:
  HistoryRelief(MemberKernel& kernel, Logger& log) : kernel_(kernel), log_(log) {}
  HistoryRelief(const HistoryRelief&) = delete;
  HistoryRelief& operator=(const HistoryRelief&) = delete;

  static bool Helps(const Room& room);
  // `rooms` are all that can raise this member's alarm.
  void Look(std::initializer_list<Room> rooms);

 private:
  void Compact(storage::Revision at, const Room& room);

  MemberKernel& kernel_;
  Logger& log_;
  bool is_proposing_ = false;
  int rounds_ = 0;  // the compactions in a row that have not been enough
  absl::Duration pause_until_ = -absl::InfiniteDuration();
  LogLimiter lines_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_HISTORY_RELIEF_H_
