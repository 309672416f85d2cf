#include "server/core/node/read_runner.h"

#include <utility>

namespace cairn::server {

void ReadRunner::Range(etcdserverpb::RangeRequest request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->range.Swap(&request);
  job->run = store_->StartRange(job->range);
  ++operations_.ranges;
  Begin(job);
}

void ReadRunner::RangeChunk(etcdserverpb::RangeRequest request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->range.Swap(&request);
  job->run = store_->StartRangeChunk(job->range);
  ++operations_.ranges;
  Begin(job);
}

void ReadRunner::Txn(etcdserverpb::TxnRequest request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->txn.Swap(&request);
  job->run = store_->StartReadTxn(job->txn);
  Begin(job);
}

void ReadRunner::Run(std::unique_ptr<storage::ReadRun> run, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->run = std::move(run);
  Begin(job);
}

ReadRunner::Job* ReadRunner::NewJob(Kernel::Done done) {
  if (spare_.empty()) {
    jobs_.emplace_front();
  } else {
    jobs_.splice(jobs_.begin(), spare_, spare_.begin());
  }
  Job* job = &jobs_.front();
  job->self = jobs_.begin();
  job->done = std::move(done);
  return job;
}

void ReadRunner::Resume(Job* job, absl::Duration slice) {
  if (!HasRoom(job)) return Finish(job, {.error = ClientError::kTooManyRequests});
  // The runner may be gone when a disk read comes back; then the job is, too.
  auto wake = lifetime_.Guard([this, job] { waiting_.empty() ? Resume(job, kSlice) : AwaitTurn(job); });
  switch (job->run->Resume(slice, std::move(wake))) {
    case storage::ReadRun::Step::kWait:
      return;
    case storage::ReadRun::Step::kYield:
      return AwaitTurn(job);
    case storage::ReadRun::Step::kDone:
      break;
  }
  Finish(job, job->run->TakeResult());
}

void ReadRunner::AwaitTurn(Job* job) {
  waiting_.push_back(job);
  if (waiting_.size() == 1) PostTurn();
}

void ReadRunner::PostTurn() {
  loop_.Post(lifetime_.Guard([this] {
    Job* const job = waiting_.front();
    waiting_.pop_front();
    if (!waiting_.empty()) PostTurn();
    Resume(job, kSlice);
  }));
}

bool ReadRunner::HasRoom(Job* job) {
  const size_t bytes = job->run->answer_bytes();
  answer_bytes_ += bytes - job->answer_bytes;
  job->answer_bytes = bytes;
  return answer_bytes_ <= kMaxAnswerBytes || bytes < kMaxAnswerBytes / jobs_.size();
}

void ReadRunner::Finish(Job* job, storage::Result result) {
  answer_bytes_ -= std::exchange(job->answer_bytes, 0);
  if (result.error == ClientError::kCorrupt) {
    // Not now: it may end all reads.
    loop_.Post(lifetime_.Guard([this] { on_damage_(); }));
  }
  if (const uint64_t ranges = job->run->txn_ranges(); ranges > 0) operations_.AddPass({.ranges = ranges});
  Kernel::Done done = std::move(job->done);
  job->run.reset();
  if (spare_.empty()) {
    spare_.splice(spare_.begin(), jobs_, job->self);
  } else {
    jobs_.erase(job->self);
  }
  done(std::move(result));
}

void ReadRunner::LetGo() {
  for (Job& job : jobs_) job.run.reset();
  waiting_.clear();
  lifetime_.Restart();
}

void ReadRunner::Use(storage::Store& store) {
  store_ = &store;
  FailAll(ClientError::kTimeoutWaitApplied);
}

void ReadRunner::FailAll(ClientError error) {
  std::list<Job> failed;
  failed.swap(jobs_);
  waiting_.clear();
  answer_bytes_ = 0;
  lifetime_.Restart();  // wake-ups under way are for jobs that are no more
  for (Job& job : failed) job.done({.error = error});
}

}  // namespace cairn::server
