// The last so many durations: their median and the longest, for a doctor who wants to know how a disk does
// now and not since the start.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_TELEMETRY_RECENT_DURATIONS_H_
#define CAIRN_SERVER_TELEMETRY_RECENT_DURATIONS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace cairn::server {

class RecentDurations {
 public:
  static constexpr size_t kKept = 512;

  void Add(absl::Duration took) {
    kept_[added_ % kKept] = took;
    ++added_;
  }

  size_t size() const { return std::min<size_t>(added_, kKept); }
  absl::Duration Median() const {
    if (size() == 0) return absl::ZeroDuration();
    std::array<absl::Duration, kKept> sorted = kept_;
    const auto middle = sorted.begin() + static_cast<std::ptrdiff_t>(size() / 2);
    std::nth_element(sorted.begin(), middle, sorted.begin() + static_cast<std::ptrdiff_t>(size()));
    return *middle;
  }
  absl::Duration Longest() const {
    if (size() == 0) return absl::ZeroDuration();
    return *std::max_element(kept_.begin(), kept_.begin() + static_cast<std::ptrdiff_t>(size()));
  }

 private:
  std::array<absl::Duration, kKept> kept_{};
  uint64_t added_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_RECENT_DURATIONS_H_
