#include "server/services/access/hash_queue.h"

#include <utility>

namespace cairn::server {

HashQueue::HashQueue(Loop& loop, size_t threads)
    : loop_(loop), threads_(threads), pool_(threads, /*niceness=*/10) {}

void HashQueue::Add(Job job) {
  if (waiting_.size() >= kMaxWaiting) return job.done(ClientError::kTooManyRequests);
  if (!job.network.empty()) {
    std::map<std::string, size_t>& inputs = inputs_[job.network];
    if (inputs.size() >= kMaxOfNetwork && !inputs.contains(job.input))
      return job.done(ClientError::kTooManyRequests);
    ++inputs[job.input];
  }
  waiting_.push_back(std::move(job));
  StartNext();
}

void HashQueue::StartNext() {
  while (!waiting_.empty() && running_.size() < threads_) {
    Job next = std::move(waiting_.front());
    waiting_.pop_front();
    if (!next.is_needed()) {
      Finish(std::move(next));
      continue;
    }
    const auto job = running_.insert(running_.end(), std::move(next));
    auto back = lifetime_.Guard([this, job] {
      Job finished = std::move(*job);
      running_.erase(job);
      Finish(std::move(finished));
      StartNext();
    });
    pool_.Post([&loop = loop_, &work = job->work, back = std::move(back)]() mutable {
      work();
      loop.Post(std::move(back));
    });
  }
}

void HashQueue::Finish(Job job) {
  if (const auto inputs = inputs_.find(job.network); inputs != inputs_.end()) {
    if (--inputs->second[job.input] == 0) inputs->second.erase(job.input);
    if (inputs->second.empty()) inputs_.erase(inputs);
  }
  job.done(ClientError::kOk);
}

}  // namespace cairn::server
