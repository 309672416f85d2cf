// How far a member is behind with its checks: the longest delay of the runs that have ended in the last 10 to
// 20 seconds.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_CHECK_BACKLOG_H_
#define CAIRN_SERVER_SERVICES_HEALTH_CHECK_BACKLOG_H_

#include <array>
#include <cstdint>

#include "absl/time/time.h"
#include "server/services/health/prober.h"

namespace cairn::server {

class CheckBacklog {
 public:
  void Add(absl::Duration now, const CheckDelay& delay) {
    const int64_t number = now / kWindow;
    Window& window = windows_[number % 2 == 0 ? 0 : 1];
    if (window.number != number || delay.time > window.longest.time) window = {number, delay};
  }

  CheckDelay Longest(absl::Duration now) const {
    CheckDelay longest;
    for (const Window& window : windows_) {
      if (window.number + 1 >= now / kWindow && window.longest.time > longest.time) longest = window.longest;
    }
    return longest;
  }

 private:
  static constexpr absl::Duration kWindow = absl::Seconds(10);

  struct Window {
    int64_t number = 0;
    CheckDelay longest;
  };
  std::array<Window, 2> windows_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_CHECK_BACKLOG_H_
