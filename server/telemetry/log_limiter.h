// Keeps what others cause (refused connections, slow requests) from filling the log: so many lines a second,
// and the same again only after a minute, if the caller says what it is; then only a count.
//
// Thread safety: none; belongs to one loop.
#ifndef CAIRN_SERVER_TELEMETRY_LOG_LIMITER_H_
#define CAIRN_SERVER_TELEMETRY_LOG_LIMITER_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"

namespace cairn::server {

class LogLimiter {
 public:
  // Whether a line may be written now.
  bool Allow(absl::Duration now) {
    if (now - window_start_ >= absl::Seconds(1)) {
      window_start_ = now;
      lines_ = 0;
    }
    if (lines_ < kLinesPerSecond) {
      ++lines_;
      return true;
    }
    ++suppressed_;
    return false;
  }

  bool Allow(absl::Duration now, std::string_view what) {
    if (what == last_ && now - last_at_ < kSameAgain) {
      ++suppressed_;
      return false;
    }
    if (!Allow(now)) return false;
    last_ = what;
    last_at_ = now;
    return true;
  }

  // Lines not written since the last call: to be told with the next one that is.
  uint64_t TakeSuppressed() { return std::exchange(suppressed_, 0); }

 private:
  static constexpr int kLinesPerSecond = 10;
  static constexpr absl::Duration kSameAgain = absl::Minutes(1);

  absl::Duration window_start_ = -absl::InfiniteDuration();
  int lines_ = 0;
  uint64_t suppressed_ = 0;
  std::string last_;
  absl::Duration last_at_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_LOG_LIMITER_H_
