// Counts durations in buckets whose bounds double: what a dashboard computes percentiles from. A plain array:
// recording costs a few nanoseconds and never allocates.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_TELEMETRY_HISTOGRAM_H_
#define CAIRN_SERVER_TELEMETRY_HISTOGRAM_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace cairn::server {

class DurationHistogram {
 public:
  // 125 µs, 250 µs, … 8.192 s: etcd's bounds for disk times (1 ms and its doubles), and three finer ones for
  // disks that are faster.
  static constexpr size_t kBounds = 17;
  static constexpr absl::Duration Bound(size_t i) { return absl::Microseconds(int64_t{125} << i); }

  void Add(absl::Duration took) {
    size_t bucket = 0;
    while (bucket < kBounds && took > Bound(bucket)) ++bucket;
    ++counts_[bucket];
    ++count_;
    sum_ += took;
  }

  uint64_t count() const { return count_; }
  absl::Duration sum() const { return sum_; }
  // Of durations in (Bound(i - 1), Bound(i)]; number kBounds holds those above the last bound.
  uint64_t in_bucket(size_t i) const { return counts_[i]; }

 private:
  std::array<uint64_t, kBounds + 1> counts_{};
  uint64_t count_ = 0;
  absl::Duration sum_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_HISTOGRAM_H_
