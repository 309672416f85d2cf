// RocksDB's rate limit on the monotonic clock. RocksDB's own limiter waits for a time of day
// (CondVar::TimedWait in its port/port_posix.cc): when that clock is put back meanwhile, flushes and
// compactions stand still until it has caught up.
//
// Compactions get a quarter of the rate for themselves, since nobody waits for them; but RocksDB asks for one
// that writers wait for as for a flush. That is too late for a long one: HurryCompactions. All is granted in
// small pieces, for log syncs come between them.
//
// Thread safety: all calls from any thread; Request blocks. Requests of a kind are served in the order they
// come.
#ifndef CAIRN_STORAGE_DISK_STEADY_RATE_LIMITER_H_
#define CAIRN_STORAGE_DISK_STEADY_RATE_LIMITER_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>

#include "rocksdb/rate_limiter.h"

namespace cairn::storage {

class SteadyRateLimiter : public rocksdb::RateLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;
  struct Clock {
    std::function<Time()> now;
    std::function<void(Time)> sleep_until;
  };

  explicit SteadyRateLimiter(int64_t bytes_per_second, Clock clock = RealClock());

  void SetBytesPerSecond(int64_t bytes_per_second) override { bytes_per_second_ = bytes_per_second; }
  using RateLimiter::Request;
  void Request(int64_t bytes, rocksdb::Env::IOPriority priority) override;
  // From now on they are granted the same as flushes, or no longer.
  void HurryCompactions(bool hurry) { hurry_ = hurry; }
  // Flushes then get four times the rate. Without that, the limit would also cap the writers.
  void HurryFlushes(bool hurry) { flushes_hurry_ = hurry; }
  int64_t GetSingleBurstBytes() const override;
  // Of all priorities together, whichever is asked for.
  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const override;
  int64_t GetTotalRequests(rocksdb::Env::IOPriority priority) const override;
  int64_t GetBytesPerSecond() const override { return bytes_per_second_; }

 private:
  static Clock RealClock();

  const Clock clock_;
  std::atomic<int64_t> bytes_per_second_;
  std::atomic<int64_t> bytes_{0};
  std::atomic<int64_t> requests_{0};
  std::atomic<bool> hurry_{false};
  std::atomic<bool> flushes_hurry_{false};
  std::mutex mutex_;
  // Guarded by mutex_: when what has been granted is written at the agreed speed.
  Time free_at_, compactions_free_at_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_STEADY_RATE_LIMITER_H_
