// Keeps the member alive on a disk that fills: below a mark of free space (storage/ports/free_space.h)
// NOSPACE is raised, so that puts stop while log, votes and compaction still have room; when space gets
// critical all the same, a reserve file is given up to them. Both come back when there is room. A member
// without a vote stops nobody: it has a problem in its status.
//
//   free space   |<- critical ->|<-   puts stop    ->|<- as it was ->|   puts
//                0          mark / 4               mark          mark · 5/4
//
// Below some 200 MiB a volume has no room for that: what is in memory, up to 32 MiB, may not fit any more.
// Then the member waits until there is room.
//
// The volume is looked at every second, near the mark ten times as often. What is admitted between two looks
// is counted: a fast writer is stopped at half the mark even if no look is answered.
//
// Thread safety: the core loop's thread; the volume is asked off it, one call at a time.
// Ownership:     `volume` is shared with the call that is under way when the guard goes.
#ifndef CAIRN_SERVER_CORE_GUARD_DISK_GUARD_H_
#define CAIRN_SERVER_CORE_GUARD_DISK_GUARD_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "common/lifetime.h"
#include "server/core/guard/room.h"
#include "server/core/guard/space_alarm.h"
#include "server/core/guard/volume.h"
#include "server/loop/ports.h"
#include "server/telemetry/log.h"

namespace cairn::server {

// 32 MiB, at most a fiftieth of the volume.
uint64_t ReserveBytes(uint64_t volume_bytes);

class DiskGuard {
 public:
  DiskGuard(std::shared_ptr<Volume> volume, Loop& loop, SpaceAlarm& alarm, Logger& log)
      : volume_(std::move(volume)), loop_(loop), alarm_(alarm), log_(log) {}
  DiskGuard(const DiskGuard&) = delete;
  DiskGuard& operator=(const DiskGuard&) = delete;

  // Looks at the volume, unless a look is under way: about every second, and when a write was refused.
  void Look();
  // Whether a command that takes `bytes` may be proposed; it counts until a look has seen it.
  bool Admit(uint64_t bytes);

  // The free space above the mark at which an alarm ends. Nothing before the first look.
  std::optional<uint64_t> SpareBytes() const;

  Room AsRoom(uint64_t history_bytes) const;

  bool low() const { return low_; }
  const VolumeSpace& space() const { return space_; }  // as last seen; zero before
  std::optional<std::string> Problem() const;

 private:
  void OnMeasured(const absl::StatusOr<VolumeSpace>& space);
  void KeepReserve();
  void Change(uint64_t reserve_bytes);  // 0: drop it

  const std::shared_ptr<Volume> volume_;
  Loop& loop_;
  SpaceAlarm& alarm_;
  Logger& log_;
  VolumeSpace space_;
  uint64_t admitted_ = 0;  // bytes since the look began that `space_` is from
  std::unique_ptr<Timer> soon_;
  bool busy_ = false;
  bool looked_ = false;
  bool low_ = false;
  bool has_warned_ = false;  // at twice the mark
  bool failure_told_ = false;
  bool reserve_failure_told_ = false;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_DISK_GUARD_H_
