// When watches hear although nothing has changed: each that has heard nothing for an interval, and all of
// them soon after the member has lost its leader, while it has none, and once it has one again.
//
// Thread safety: none; belongs to the watches' loop.
#ifndef CAIRN_SERVER_CORE_KERNEL_PROGRESS_TURNS_H_
#define CAIRN_SERVER_CORE_KERNEL_PROGRESS_TURNS_H_

#include <cstdint>
#include <utility>

#include "absl/time/time.h"

namespace cairn::server {

class ProgressTurns {
 public:
  enum class Turn : uint8_t { kNobody, kSilent, kEverybody };

  // How often it is to be asked whose turn it is.
  static constexpr absl::Duration kEvery = absl::Seconds(5);

  // `interval`: between two turns of those who have heard nothing.
  ProgressTurns(absl::Duration interval, absl::Duration now) : interval_(interval), turn_at_(now) {}

  // Some response says this age (WatchAgeMs).
  void Told(uint64_t age_ms) { told_age_ = told_age_ || age_ms != 0; }

  Turn Next(absl::Duration now, uint64_t age_ms) {
    const bool silent = now - turn_at_ >= interval_;
    if (silent) turn_at_ = now;
    if (std::exchange(told_age_, false) || age_ms != 0) return Turn::kEverybody;
    return silent ? Turn::kSilent : Turn::kNobody;
  }

 private:
  const absl::Duration interval_;
  absl::Duration turn_at_;
  bool told_age_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_PROGRESS_TURNS_H_
