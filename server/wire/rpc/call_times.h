// A histogram of the durations of calls. Every call adds to one, so it uses integers and never allocates.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_WIRE_RPC_CALL_TIMES_H_
#define CAIRN_SERVER_WIRE_RPC_CALL_TIMES_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace cairn::rpc {

class CallTimes {
 public:
  using Clock = std::chrono::steady_clock;

  // The buckets' upper bounds in microseconds. From 5 ms on they are etcd's, so queries for one bucket work.
  static constexpr std::array<int64_t, 16> kBoundsUs = {
      100,    250,     500,     1'000,   2'500,     5'000,     10'000,    25'000,
      50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};

  void Add(Clock::duration took) {
    const int64_t took_us = std::chrono::ceil<std::chrono::microseconds>(took).count();
    size_t bucket = 0;
    while (bucket < kBoundsUs.size() && took_us > kBoundsUs[bucket]) ++bucket;
    ++counts_[bucket];
    sum_us_ += static_cast<double>(took_us);
  }

  void Merge(const CallTimes& other) {
    for (size_t bucket = 0; bucket < counts_.size(); ++bucket) counts_[bucket] += other.counts_[bucket];
    sum_us_ += other.sum_us_;
  }

  uint64_t count() const {
    uint64_t count = 0;
    for (const uint64_t in_bucket : counts_) count += in_bucket;
    return count;
  }
  double sum_s() const { return sum_us_ / 1e6; }
  // Bucket number kBoundsUs.size() holds the durations above the last bound.
  uint64_t in_bucket(size_t bucket) const { return counts_[bucket]; }

 private:
  std::array<uint64_t, kBoundsUs.size() + 1> counts_{};
  double sum_us_ = 0;  // Many streams that last for years could overflow an integer.
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_CALL_TIMES_H_
