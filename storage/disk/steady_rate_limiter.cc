#include "storage/disk/steady_rate_limiter.h"

#include <algorithm>
#include <thread>
#include <utility>

namespace cairn::storage {
namespace {
constexpr int64_t kCompactionShare = 4;  // one in so many bytes a second
constexpr int64_t kPiecesASecond = 400;
constexpr int64_t kHurriedFlushes = 4;  // times the rate
}  // namespace

SteadyRateLimiter::SteadyRateLimiter(int64_t bytes_per_second, Clock clock)
    : clock_(std::move(clock)),
      bytes_per_second_(bytes_per_second),
      free_at_(clock_.now()),
      compactions_free_at_(free_at_) {}

SteadyRateLimiter::Clock SteadyRateLimiter::RealClock() {
  return {std::chrono::steady_clock::now, [](Time time) { std::this_thread::sleep_until(time); }};
}

void SteadyRateLimiter::Request(int64_t bytes, rocksdb::Env::IOPriority priority) {
  bytes_ += bytes;
  ++requests_;
  const bool compacts = priority == rocksdb::Env::IO_LOW && !hurry_;
  const int64_t rate =
      bytes_per_second_ * (priority != rocksdb::Env::IO_LOW && flushes_hurry_ ? kHurriedFlushes : 1);
  const std::chrono::duration<double> cost(static_cast<double>(compacts ? bytes * kCompactionShare : bytes) /
                                           static_cast<double>(rate));
  Time begin;
  {
    std::lock_guard lock(mutex_);
    Time& free_at = compacts ? compactions_free_at_ : free_at_;
    begin = std::max(free_at, clock_.now());
    free_at = begin + std::chrono::duration_cast<Time::duration>(cost);
  }
  if (begin > clock_.now()) clock_.sleep_until(begin);
}

int64_t SteadyRateLimiter::GetSingleBurstBytes() const {
  return std::max<int64_t>(bytes_per_second_ / kPiecesASecond, 4096);
}

int64_t SteadyRateLimiter::GetTotalBytesThrough(rocksdb::Env::IOPriority /*priority*/) const {
  return bytes_;
}

int64_t SteadyRateLimiter::GetTotalRequests(rocksdb::Env::IOPriority /*priority*/) const { return requests_; }

}  // namespace cairn::storage
