// Threads for work that may block. A pool with one thread runs its work in order. Threads start on first use.
//
// Thread safety: any thread may call Post(). Only the owner calls Stop(). Work runs without the mutex.
#ifndef CAIRN_COMMON_WORKER_POOL_H_
#define CAIRN_COMMON_WORKER_POOL_H_

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"

namespace cairn {

class WorkerPool {
 public:
  // The scheduler prefers other threads if `niceness` is above 0.
  explicit WorkerPool(size_t threads = 1, int niceness = 0) : max_threads_(threads), niceness_(niceness) {}
  ~WorkerPool() { Stop(); }

  void Post(absl::AnyInvocable<void()> work);
  // Waits for the running work. Drops queued work and all later work.
  void Stop();

 private:
  void Run();

  const size_t max_threads_;
  const int niceness_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<absl::AnyInvocable<void()>> queue_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn

#endif  // CAIRN_COMMON_WORKER_POOL_H_
