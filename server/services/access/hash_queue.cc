#include "server/services/access/hash_queue.h"

#include <utility>

namespace cairn::server {

HashQueue::HashQueue(Loop& loop, size_t threads)
    : loop_(loop), threads_(threads), usual_pool_(threads), crowd_pool_(threads, /*niceness=*/10) {}

void HashQueue::Add(Job job) {
  if (waiting_ >= kMaxWaiting) return job.done(ClientError::kTooManyRequests);
  std::deque<Job>& queue = queues_[job.network];
  if (queue.size() >= kMaxOfNetwork) return job.done(ClientError::kTooManyRequests);
  if (queue.empty()) turns_.push_back(job.network);
  queue.push_back(std::move(job));
  ++waiting_;
  StartNext();
}

void HashQueue::StartNext() {
  while (waiting_ > 0 && running_.size() < threads_) {
    Job next = TakeNext();
    if (!next.is_needed()) {
      next.done(ClientError::kOk);
      continue;
    }
    const auto job = running_.insert(running_.end(), std::move(next));
    auto back = lifetime_.Guard([this, job] {
      Job finished = std::move(*job);
      running_.erase(job);
      finished.done(ClientError::kOk);
      StartNext();
    });
    WorkerPool& pool = waiting_ == 0 ? usual_pool_ : crowd_pool_;
    pool.Post([&loop = loop_, &work = job->work, back = std::move(back)]() mutable {
      work();
      loop.Post(std::move(back));
    });
  }
}

HashQueue::Job HashQueue::TakeNext() {
  const auto queue = queues_.find(turns_.front());
  turns_.pop_front();
  Job next = std::move(queue->second.front());
  queue->second.pop_front();
  --waiting_;
  if (queue->second.empty()) {
    queues_.erase(queue);
  } else {
    turns_.push_back(queue->first);
  }
  return next;
}

}  // namespace cairn::server
