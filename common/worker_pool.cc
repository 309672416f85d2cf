#include "common/worker_pool.h"

#include <sys/resource.h>

#include <utility>

#include "common/crash_report.h"

namespace cairn {

void WorkerPool::Post(absl::AnyInvocable<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return;
    queue_.push_back(std::move(work));
    while (threads_.size() < max_threads_) threads_.emplace_back([this] { Run(); });
  }
  changed_.notify_one();
}

void WorkerPool::Stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  const auto dropped = std::exchange(queue_, {});  // Its destructors may post, so they run without the mutex.
  std::vector<std::thread> threads = std::exchange(threads_, {});
  lock.unlock();
  changed_.notify_all();
  for (std::thread& thread : threads) thread.join();
}

void WorkerPool::Run() {
  ReportStackOverflows();
  // On Linux, this call changes only the calling thread.
  if (niceness_ != 0) (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness_);
  for (;;) {
    std::unique_lock lock(mutex_);
    while (!stopped_ && queue_.empty()) changed_.wait(lock);
    if (stopped_) return;
    absl::AnyInvocable<void()> work = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    work();
  }
}

}  // namespace cairn
