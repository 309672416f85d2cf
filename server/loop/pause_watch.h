// Notices when the core loop runs late, and finds out why.
//
// A timer on the loop shows the delay. A second thread sleeps until that timer is overdue. If it wakes in
// time, the process is running, and the kernel tells it whether the loop's thread waits for a processor or
// for something else.
//
// A working member reports every pause above 100 ms. An idle one looks less often, and can miss a pause
// below 180 ms.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_LOOP_PAUSE_WATCH_H_
#define CAIRN_SERVER_LOOP_PAUSE_WATCH_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/time/time.h"
#include "server/loop/ports.h"

namespace cairn::server {

enum class PauseCause : uint8_t {
  kBusyLoop,
  kBlockedLoop,
  kNoProcessor,  // The loop's thread was ready to run.
  kStoppedProcess,
};

class PauseWatch {
 public:
  // `took` is the delay of the timer, so the pause may have been a little longer.
  using OnPause = std::function<void(PauseCause cause, absl::Duration took)>;

  // `loop` must use the monotonic clock of the system.
  PauseWatch(Loop& loop, OnPause on_pause);
  ~PauseWatch();

 private:
  class Witness;

  void Look();

  Loop& loop_;
  const OnPause on_pause_;
  const std::unique_ptr<Witness> witness_;
  absl::Duration looked_at_;
  absl::Duration due_ = absl::InfiniteDuration();
  absl::Duration processor_time_;  // of the loop's thread, at the last look
  std::unique_ptr<Timer> timer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_LOOP_PAUSE_WATCH_H_
