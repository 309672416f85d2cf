// The core loop in production: turns, timers and sockets on one boost::asio::io_context, run by one thread.
//
// Thread safety: Post and Stop from any thread; everything else on the thread that runs the loop (or before
// Run). Sleeps whenever there is nothing to do: no polling, no periodic wake-up of its own. Functions posted
// from other threads cost one wake-up a batch.
#ifndef CAIRN_SERVER_LOOP_ASIO_LOOP_H_
#define CAIRN_SERVER_LOOP_ASIO_LOOP_H_

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "common/timer_queue.h"
#include "common/worker_pool.h"
#include "server/loop/ports.h"

namespace cairn::server {

class AsioLoop final : public Loop {
 public:
  // `offload_threads` run what Offload is given.
  explicit AsioLoop(int offload_threads = 2);
  ~AsioLoop() override;  // Quiesces

  absl::Duration Now() const override;
  [[nodiscard]] std::unique_ptr<Timer> After(absl::Duration delay, absl::AnyInvocable<void()> fn) override;
  void Post(absl::AnyInvocable<void()> fn) override;
  void Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) override;

  // Runs until Stop().
  void Run();
  void Stop();

  // For the end, after Run: waits for the offload threads and drops, unrun, all that was posted or offloaded,
  // so that nothing of the loop's uses its inhabitants any more. Later calls of Post and Offload do nothing.
  void Quiesce();

  // For sockets of this loop's inhabitants.
  boost::asio::io_context& io() { return io_; }

 private:
  void RunPosted();

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running_;

  const std::shared_ptr<TimerQueue> timers_ = std::make_shared<TimerQueue>(io_);

  std::mutex mutex_;
  std::vector<absl::AnyInvocable<void()>> posted_ ABSL_GUARDED_BY(mutex_);
  bool quiet_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<absl::AnyInvocable<void()>> running_;  // only within RunPosted; kept for its capacity

  WorkerPool workers_;  // last: its threads post here
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_LOOP_ASIO_LOOP_H_
