#include "server/core/node/read_runner.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace cairn::server {
namespace {

// A caller with so many parked reads gets no more first slices, which take time and memory too.
constexpr size_t kParkedAfterTrying = 64;
// New reads wait for a turn once reads have taken this long since the last one.
constexpr absl::Duration kMaxReadingAtOnce = absl::Milliseconds(10);
// A read that waits for the disk after each batch never uses up a slice. Its size makes it long.
constexpr size_t kLongAnswerBytes = 256 << 10;
// A look at a caller's stalled reads asks so many of its connections, in turn.
constexpr size_t kStalledPerLook = 256;
constexpr absl::Duration kBetweenStallLooks = absl::Milliseconds(10);
// A read of at most so many single keys is treated like a read of one key.
constexpr size_t kFewKeys = 8;

storage::Revision RevisionOf(const etcdserverpb::RangeRequest& range, const storage::Store& store) {
  return range.revision() > 0 ? storage::Revision(range.revision()) : store.revision();
}

bool ReadsFewKeys(const etcdserverpb::TxnRequest& txn) {
  const auto is_one_key = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_range() && op.request_range().range_end().empty();
  };
  return static_cast<size_t>(txn.compare_size() + std::max(txn.success_size(), txn.failure_size())) <=
             kFewKeys &&
         std::ranges::all_of(txn.compare(), &std::string::empty, &etcdserverpb::Compare::range_end) &&
         std::ranges::all_of(txn.success(), is_one_key) && std::ranges::all_of(txn.failure(), is_one_key);
}

}  // namespace

void ReadRunner::Range(const Caller& caller, etcdserverpb::RangeRequest&& request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->range.Swap(&request);
  job->run = store_->StartRange(job->range);
  ++operations_.ranges;
  job->range.range_end().empty() ? BeginAtOnce(job) : Begin(caller, job, RevisionOf(job->range, *store_));
}

void ReadRunner::RangeChunk(const Caller& caller, etcdserverpb::RangeRequest request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->range.Swap(&request);
  job->run = store_->StartRangeChunk(job->range);
  ++operations_.ranges;
  Begin(caller, job, RevisionOf(job->range, *store_));
}

void ReadRunner::Txn(const Caller& caller, etcdserverpb::TxnRequest request, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->txn.Swap(&request);
  job->run = store_->StartReadTxn(job->txn);
  ReadsFewKeys(job->txn) ? BeginAtOnce(job) : Begin(caller, job, store_->compact_revision());
}

void ReadRunner::Scan(const Caller& caller, std::vector<storage::ScanScope> scopes,
                      storage::Store::ScanVisitor visit, Kernel::Done done) {
  const bool has_few_keys =
      scopes.size() <= kFewKeys && std::ranges::all_of(scopes, &storage::ScanScope::single);
  Job* job = NewJob(std::move(done));
  job->run = store_->StartScan(std::move(scopes), std::move(visit));
  has_few_keys ? BeginAtOnce(job) : Begin(caller, job, store_->revision());
}

void ReadRunner::Run(const Caller& caller, std::unique_ptr<storage::ReadRun> run, Kernel::Done done) {
  Job* job = NewJob(std::move(done));
  job->run = std::move(run);
  Begin(caller, job, store_->revision());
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

void ReadRunner::BeginAtOnce(Job* job) {
  job->is_small = true;
  Resume(job, kSlice);
}

void ReadRunner::Begin(const Caller& caller, Job* job, storage::Revision pinned) {
  job->is_small = false;
  job->caller = caller;
  job->holding = caller.Hold(&Usage::waiting_reads);
  job->pinned = pinned;
  if (ParksUntried(job)) return;
  if (spent_ >= kMaxReadingAtOnce) return AwaitTurn(job);
  Resume(job, waiting_.empty() && spent_ < kSlice ? kSlice : kShortSlice);
}

bool ReadRunner::ParksUntried(Job* job) {
  const auto found = long_reads_.find(job->caller.usage());
  if (found == long_reads_.end()) return false;
  LongReads& reads = found->second;
  // A frozen connection must not hold up the short ranges of the caller's other connections.
  const size_t stalled = reads.stalled.Has(job->caller.link_id()) ? reads.stalled.weight() : 0;
  if (reads.parked.size() + stalled < kParkedAfterTrying) return false;
  reads.parked.push_back(job);
  ResumeParked(job->caller.usage());
  return true;
}

void ReadRunner::Resume(Job* job, absl::Duration slice) {
  if (!HasRoom(job)) return Finish(job, {.error = ClientError::kTooManyRequests});
  const absl::Duration began = job->is_small ? absl::ZeroDuration() : loop_.Now();
  // The runner may be gone when a disk read comes back; then the job is, too.
  const storage::ReadRun::Step step = job->run->Resume(slice, lifetime_.Guard([this, job] { OnWake(job); }));
  if (!job->is_small) {
    const absl::Duration took = loop_.Now() - began;
    job->caller.Count(&Usage::reading_us, absl::ToInt64Microseconds(took));
    spent_ += took;
    if (spent_ >= kSlice) PostTurn();
  }
  if (step == storage::ReadRun::Step::kDone) return Finish(job, job->run->TakeResult());
  if (step == storage::ReadRun::Step::kYield && MakeLong(job)) AwaitTurn(job);
}

void ReadRunner::OnWake(Job* job) {
  if (job->is_small) return Resume(job, kSlice);
  if (job->run->answer_bytes() > kLongAnswerBytes && !MakeLong(job)) return;
  waiting_.empty() && spent_ < kSlice ? Resume(job, kSlice) : AwaitTurn(job);
}

bool ReadRunner::MakeLong(Job* job) {
  if (job->is_long) return true;
  LongReads& reads = long_reads_[job->caller.usage()];
  job->is_long = reads.active < kActiveLongReads && !reads.stalled.Has(job->caller.link_id()) &&
                 job->caller.ReserveLargeAnswer();
  if (job->is_long) {
    ++reads.active;
    return true;
  }
  reads.parked.push_back(job);
  ResumeParked(job->caller.usage());
  return false;
}

void ReadRunner::EndLongRead(const Usage* caller) {
  LongReads& reads = long_reads_.at(caller);
  --reads.active;
  ResumeStalled(reads);
  // Look again after this read's answer is sent, because its connection takes no other one before that.
  if (!reads.stalled.empty()) LookAtStalledWithin(absl::ZeroDuration());
  ResumeParked(caller);
}

void ReadRunner::ResumeStalled(LongReads& reads) {
  size_t refusals_left = std::min(reads.stalled.callers(), kStalledPerLook);
  while (refusals_left > 0 && reads.active < kActiveLongReads && !reads.stalled.empty()) {
    Job* const job = reads.stalled.next();
    if (job->run == nullptr || job->caller.ReserveLargeAnswer()) {
      job->stalled_at = absl::InfiniteDuration();
      reads.place = ++last_place_;
      Activate(reads, reads.stalled.TakeNext());
    } else {
      reads.stalled.PassTurn();
      --refusals_left;
    }
  }
}

// The reads of one connection keep their order.
void ReadRunner::ResumeParked(const Usage* caller) {
  LongReads& reads = long_reads_.at(caller);
  while (reads.active < kActiveLongReads && !reads.parked.empty()) {
    Job* const job = reads.parked.front();
    reads.parked.pop_front();
    if (!reads.stalled.Has(job->caller.link_id()) && job->caller.ReserveLargeAnswer()) {
      Activate(reads, job);
    } else {
      job->stalled_at = loop_.Now();
      if (reads.place == 0) reads.place = ++last_place_;
      reads.stalled.Add(job->caller.link_id(), /*weight=*/1, job);
    }
  }
  if (!reads.stalled.empty()) LookAtStalledWithin(kBetweenStallLooks);
  if (reads.active == 0 && reads.stalled.empty()) long_reads_.erase(caller);
}

void ReadRunner::Activate(LongReads& reads, Job* job) {
  ++reads.active;
  job->is_long = true;
  AwaitTurn(job);
}

void ReadRunner::LookAtStalledWithin(absl::Duration time) {
  const absl::Duration due = loop_.Now() + time;
  if (stall_timer_ != nullptr && next_look_ <= due) return;
  next_look_ = due;
  stall_timer_ = loop_.After(time, [this] { LookAtStalled(); });
}

void ReadRunner::LookAtStalled() {
  stall_timer_.reset();
  if (loop_.Now() >= next_giving_way_) GiveWayToCompaction();
  // Callers can share a connection, as behind a proxy. The caller that has waited longest goes first.
  std::vector<std::pair<uint64_t, const Usage*>> callers;
  for (const auto& [caller, reads] : long_reads_) {
    if (!reads.stalled.empty()) callers.emplace_back(reads.place, caller);
  }
  std::ranges::sort(callers);
  for (const auto& [place, caller] : callers) {
    ResumeStalled(long_reads_.at(caller));
    ResumeParked(caller);
  }
}

void ReadRunner::GiveWayToCompaction() {
  const absl::Duration now = loop_.Now();
  const storage::Revision compacted = store_->compact_revision();
  next_giving_way_ = now + absl::Seconds(1);
  for (Job& job : jobs_) {
    if (job.pinned < compacted && now - job.stalled_at >= kLongestStall) job.run.reset();
  }
}

void ReadRunner::AwaitTurn(Job* job) {
  waiting_.Add(job->caller.usage(), /*weight=*/0, job);
  PostTurn();
}

void ReadRunner::PostTurn() {
  if (!std::exchange(turn_is_posted_, true)) loop_.Post(lifetime_.Guard([this] { RunTurn(); }));
}

void ReadRunner::RunTurn() {
  turn_is_posted_ = false;
  spent_ = absl::ZeroDuration();
  while (!waiting_.empty() && spent_ < kSlice) {
    Job* const job = waiting_.TakeNext();
    if (!waiting_.empty()) PostTurn();
    if (job->caller.HasHungUp()) {
      Finish(job, {.error = ClientError::kTimeout});
    } else if (job->run == nullptr) {
      Finish(job, {.error = ClientError::kTooManyRequests});
    } else if (job->is_long) {
      return Resume(job, kSlice);
    } else if (!ParksUntried(job)) {
      Resume(job, kShortSlice);
    }
  }
}

void ReadRunner::DropTurns() {
  waiting_ = {};
  long_reads_.clear();
  stall_timer_.reset();
  turn_is_posted_ = false;
  spent_ = absl::ZeroDuration();
  lifetime_.Restart();  // Wake-ups under way are for jobs that have ended.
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
  if (const uint64_t ranges = job->run == nullptr ? 0 : job->run->txn_ranges(); ranges > 0)
    operations_.AddPass({.ranges = ranges});
  Kernel::Done done = std::move(job->done);
  job->run.reset();
  if (std::exchange(job->is_long, false)) EndLongRead(job->caller.usage());
  if (!job->is_small) {
    job->holding = {};
    job->caller = Caller::Anonymous();
  }
  if (spare_.empty()) {
    spare_.splice(spare_.begin(), jobs_, job->self);
  } else {
    jobs_.erase(job->self);
  }
  done(std::move(result));
}

void ReadRunner::LetGo() {
  for (Job& job : jobs_) job.run.reset();
  DropTurns();
}

void ReadRunner::Use(storage::Store& store) {
  store_ = &store;
  FailAll(ClientError::kTimeoutWaitApplied);
}

void ReadRunner::FailAll(ClientError error) {
  std::list<Job> failed;
  failed.swap(jobs_);
  answer_bytes_ = 0;
  DropTurns();
  for (Job& job : failed) job.done({.error = error});
}

}  // namespace cairn::server
