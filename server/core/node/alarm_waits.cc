#include "server/core/node/alarm_waits.h"

namespace cairn::server {
namespace {

// Beyond this, all waiting commands are judged at once.
constexpr size_t kMaxAlarmWaitBytes = 16 << 20;
constexpr size_t kBytesPerAlarmWait = 1 << 10;

}  // namespace

void AlarmWaits::Add(const Caller& caller, internal::Command command, Kernel::Done done) {
  const uint64_t number = ++added_;
  const bool needs_barrier = raft_.leader() && store().CheckAlarms(command) != ClientError::kOk;
  const size_t bytes = kBytesPerAlarmWait + command.ByteSizeLong();
  bytes_ += bytes;
  waiting_.push_back({number, needs_barrier, bytes, loop_.Now() + options_.election_timeout, caller,
                      std::move(command), std::move(done)});
  if (bytes_ > kMaxAlarmWaitBytes) return Release(number);
  if (!needs_barrier) return Release(0);
  // If the barrier fails, the alarm that this member knows is the best answer.
  reads_.Barrier([this, number](ClientError) { Release(number); });
}

void AlarmWaits::Tick(absl::Duration now) {
  while (!waiting_.empty() && waiting_.front().deadline <= now) Release(waiting_.front().number);
}

void AlarmWaits::Release(uint64_t number) {
  while (!waiting_.empty() && (waiting_.front().number <= number || !waiting_.front().needs_barrier)) {
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    bytes_ -= first.bytes;
    next_(first.caller, first.command, std::move(first.done));
  }
}

}  // namespace cairn::server
