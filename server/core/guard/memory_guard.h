// Stops the growth of the state before the kernel kills the member for its memory.
//
// The log warns at 75 % of the limit. From 85 % on, the state may grow by a quarter of the room that is left,
// and users with limits get half of that. Beyond it, and from 90 % on, the member raises NOSPACE. Memory that
// buffers and caches take therefore stops no write by itself. The alarm ends when the memory or the state
// shrinks, because the allocator may keep freed memory for later.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_MEMORY_GUARD_H_
#define CAIRN_SERVER_CORE_GUARD_MEMORY_GUARD_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>

#include "server/core/guard/room.h"
#include "server/core/guard/space_alarm.h"
#include "server/core/kernel/member_kernel.h"
#include "server/loop/ports.h"
#include "server/telemetry/log.h"

namespace cairn::server {

// Both are unset, or both return bytes. A limit of 0 means none.
struct MemoryMeter {
  std::function<uint64_t()> used = nullptr;
  std::function<uint64_t()> limit = nullptr;
};

class MemoryGuard {
 public:
  MemoryGuard(MemoryMeter meter, MemberKernel& kernel, SpaceAlarm& alarm, Logger& log)
      : meter_(std::move(meter)), kernel_(kernel), alarm_(alarm), log_(log) {}
  MemoryGuard(const MemoryGuard&) = delete;
  MemoryGuard& operator=(const MemoryGuard&) = delete;

  // Call this about every second.
  void Tick();
  // Whether a command that takes `bytes` may be proposed. A fast writer causes further looks.
  bool Admit(uint64_t bytes) {
    admitted_ += bytes;
    if (limit_ != 0 && admitted_ > limit_ / 512) Look();
    return !is_full_ || !alarm_.Counts(SpaceAlarm::Cause::kMemory);
  }

  // As in Admission.
  bool HasMemoryFor(const storage::WriteWork& work);
  uint64_t SpareMemory() const;

  bool has_warned() const { return has_warned_; }
  bool is_tight() const { return ceiling_ != kNoCeiling; }
  bool admits_limited_users() const { return admits_limited_users_; }
  Room AsRoom() const;
  uint64_t limit_bytes() const { return limit_; }
  void Describe(KernelStatus* status) const;

 private:
  static constexpr uint64_t kNoCeiling = std::numeric_limits<uint64_t>::max();

  uint64_t Percent(uint64_t percent) const { return limit_ / 100 * percent; }
  void Look();
  void Judge();

  const MemoryMeter meter_;
  MemberKernel& kernel_;
  SpaceAlarm& alarm_;
  Logger& log_;
  uint64_t ticks_ = 0;
  uint64_t used_ = 0;
  uint64_t limit_ = 0;
  uint64_t admitted_ = 0;  // since the last look
  // These two bound StoreSizes::memory_bytes.
  uint64_t ceiling_ = kNoCeiling;
  uint64_t ceiling_of_limited_users_ = kNoCeiling;
  uint64_t largest_state_ = 0;                    // while the memory is tight
  const storage::Store* judged_store_ = nullptr;  // only to notice that a snapshot has replaced it
  bool has_warned_ = false;
  bool is_full_ = false;
  bool admits_limited_users_ = true;
  std::unique_ptr<Timer> soon_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_MEMORY_GUARD_H_
