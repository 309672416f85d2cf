// Shows on a terminal that a command waits for the cluster, once that has taken a second. It draws only
// during a call of the command's own thread, so it never gets between that thread's output and questions. A
// command's own Progress takes its place.
//
// Thread safety: any thread. Only the calls of the thread that has made it count.
// Lifetime:      borrows the stream.
#ifndef CAIRN_CLIENT_TERMINAL_CALL_PROGRESS_H_
#define CAIRN_CLIENT_TERMINAL_CALL_PROGRESS_H_

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <ostream>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "client/terminal/progress.h"

namespace cairn::client {

class CallProgress {
 public:
  explicit CallProgress(std::ostream& terminal) : terminal_(terminal), line_(&terminal) {}

  // For ClientOptions::on_call.
  void OnCall(bool has_begun);

 private:
  using Clock = std::chrono::steady_clock;

  void Tick(const std::stop_token& stop);
  void DrawIfLate() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::ostream& terminal_;
  const std::thread::id owner_ = std::this_thread::get_id();

  std::mutex mutex_;
  std::condition_variable_any begun_;
  Progress line_ ABSL_GUARDED_BY(mutex_);
  int calls_ ABSL_GUARDED_BY(mutex_) = 0;  // that are under way, one within the other
  bool is_waiting_ ABSL_GUARDED_BY(mutex_) = false;
  Clock::time_point waiting_since_ ABSL_GUARDED_BY(mutex_);
  Clock::time_point last_answer_ ABSL_GUARDED_BY(mutex_);

  std::jthread ticker_;  // It starts with the first call, and comes last, because it uses the other fields.
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_CALL_PROGRESS_H_
