#include "server/core/guard/disk_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/ports/free_space.h"

namespace cairn::server {
namespace {

using storage::EnoughSpaceMark;
using storage::FreeSpaceMark;

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr absl::Duration kNearMark = absl::Milliseconds(100);  // between looks, when space is short
// Each byte is written to the log, and then to the state.
constexpr uint64_t kCopies = 2;

uint64_t CriticalMark(uint64_t volume_bytes) { return FreeSpaceMark(volume_bytes) / 4; }

}  // namespace

uint64_t ReserveBytes(uint64_t volume_bytes) { return std::min(32 * kMiB, volume_bytes / 50); }

void DiskGuard::Look() {
  if (busy_) return;
  busy_ = true;
  auto space = std::make_shared<absl::StatusOr<VolumeSpace>>(VolumeSpace());
  loop_.Offload([volume = volume_, space] { *space = volume->Measure(); },
                lifetime_.Guard([this, space, before = admitted_] {
                  busy_ = false;
                  if (space->ok()) admitted_ -= before;
                  OnMeasured(*space);
                }));
}

bool DiskGuard::Admit(uint64_t bytes) {
  if (!alarm_.Counts(SpaceAlarm::Cause::kVolume)) return true;
  if (low_) return false;
  const uint64_t written = std::min(space_.free_bytes, kCopies * (admitted_ + bytes));
  const uint64_t free = space_.free_bytes - written;  // once all of it is on the disk
  const uint64_t mark = FreeSpaceMark(space_.total_bytes);
  if (free < mark) Look();
  if (free < mark / 2) return false;
  admitted_ += bytes;
  return true;
}

std::optional<uint64_t> DiskGuard::SpareBytes() const {
  if (space_.total_bytes == 0) return std::nullopt;
  const uint64_t taken = EnoughSpaceMark(space_.total_bytes) + kCopies * admitted_;
  return space_.free_bytes - std::min(space_.free_bytes, taken);
}

// A rewrite of the state needs room too, so history may take only half of what the data leaves.
Room DiskGuard::AsRoom(uint64_t history_bytes) const {
  const std::optional<uint64_t> spare = SpareBytes();
  if (!spare.has_value()) return {.name = "disk"};
  const uint64_t mark = FreeSpaceMark(space_.total_bytes);
  return {.name = "disk",
          .history = history_bytes,
          .free = BytesAbove(space_.free_bytes, mark),
          .is_short = history_bytes >= std::max(*spare, std::min(8 * kMiB, mark / 8)),
          .is_full = low_,
          .missing = BytesAbove(EnoughSpaceMark(space_.total_bytes), space_.free_bytes)};
}

void DiskGuard::OnMeasured(const absl::StatusOr<VolumeSpace>& space) {
  if (!space.ok()) {
    if (!std::exchange(failure_told_, true)) {
      log_.Warn("cannot tell how much room the disk has", {{"reason", space.status()}});
    }
    alarm_.Set(SpaceAlarm::Cause::kVolume, low_);
    return;
  }
  failure_told_ = false;
  space_ = *space;
  const bool was_told = low_;
  const uint64_t free = space_.free_bytes;
  // One that stands from before a restart is kept up to the same mark.
  const bool is_first = !std::exchange(looked_, true);
  const bool was_low = low_ || (is_first && alarm_.standing());
  low_ = free < (was_low ? EnoughSpaceMark(space_.total_bytes) : FreeSpaceMark(space_.total_bytes));
  if (low_ && !was_told) {
    log_.Warn("the disk is nearly full: make room",
              {{"free_bytes", free}, {"mark_bytes", FreeSpaceMark(space_.total_bytes)}});
  } else if (was_told && !low_) {
    log_.Info("the disk has room again", {{"free_bytes", free}});
  }
  const uint64_t warning_mark = 2 * FreeSpaceMark(space_.total_bytes);
  const bool warns = free < warning_mark + (has_warned_ ? warning_mark / 4 : 0);
  if (!std::exchange(has_warned_, warns) && warns && !low_) {
    log_.Warn("the disk fills up, and writes will stop at the mark: make room, or see cairn usage",
              {{"free_bytes", free}, {"mark_bytes", FreeSpaceMark(space_.total_bytes)}});
  }
  alarm_.Set(SpaceAlarm::Cause::kVolume, low_);
  // The quota's cause may be outdated here, and would raise an alarm that an operator has just disarmed.
  if (is_first || was_told || low_) alarm_.Reconcile();
  KeepReserve();
  soon_.reset();
  if (free < 2 * EnoughSpaceMark(space_.total_bytes)) soon_ = loop_.After(kNearMark, [this] { Look(); });
}

void DiskGuard::KeepReserve() {
  const uint64_t wanted = ReserveBytes(space_.total_bytes);
  if (space_.free_bytes < CriticalMark(space_.total_bytes)) {
    if (space_.reserve_bytes != 0) Change(0);
  } else if (space_.reserve_bytes < wanted &&
             space_.free_bytes >= EnoughSpaceMark(space_.total_bytes) + wanted - space_.reserve_bytes) {
    Change(wanted);
  }
}

void DiskGuard::Change(uint64_t reserve_bytes) {
  busy_ = true;
  auto status = std::make_shared<absl::Status>();
  loop_.Offload(
      [volume = volume_, reserve_bytes, status] {
        *status = reserve_bytes == 0 ? volume->DropReserve() : volume->MakeReserve(reserve_bytes);
      },
      lifetime_.Guard([this, reserve_bytes, status] {
        busy_ = false;
        if (!status->ok()) {
          if (!std::exchange(reserve_failure_told_, true)) {
            log_.Warn("the disk reserve could not be changed", {{"reason", *status}});
          }
          return;
        }
        reserve_failure_told_ = false;
        if (reserve_bytes == 0) {
          log_.Warn("the disk is all but full: the reserve has been given up",
                    {{"freed_bytes", space_.reserve_bytes}});
        } else {
          log_.Info("disk space reserved", {{"bytes", reserve_bytes}});
        }
        space_.reserve_bytes = reserve_bytes;
      }));
}

std::optional<std::string> DiskGuard::Problem() const {
  if (!low_) return std::nullopt;
  return absl::StrCat("cairn: the disk has ", space_.free_bytes, " bytes free, ",
                      EnoughSpaceMark(space_.total_bytes), " are needed",
                      space_.reserve_bytes == 0 ? "; the reserve is gone" : "");
}

}  // namespace cairn::server
