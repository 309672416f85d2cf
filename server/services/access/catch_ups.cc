#include "server/services/access/catch_ups.h"

#include <utility>

namespace cairn::server {
namespace {

constexpr absl::Duration kCatchUpLimit = absl::Seconds(1);
constexpr absl::Duration kFirstLeaderLimit = absl::Seconds(5);
constexpr absl::Duration kCatchUpPoll = absl::Milliseconds(10);
constexpr size_t kMaxCatchingUp = 1000;

}  // namespace

void CatchUps::Wait(uint64_t index, absl::AnyInvocable<void()> done) {
  if (waiters_.size() >= kMaxCatchingUp) return kernel_.loop().Post(lifetime_.Guard(std::move(done)));
  const uint64_t id = ++last_waiter_;
  waiters_.emplace(id, Waiter{std::move(done), index,
                              kernel_.loop().After(kCatchUpLimit, [this, id] { Release(id); }), nullptr});
  if (!kernel_.leader()) return AwaitIndex(id);
  kernel_.LinearizableBarrier(MemberKernel::own(), lifetime_.Guard([this, id](ClientError error) {
    error == ClientError::kOk ? Release(id) : AwaitIndex(id);
  }));
}

// A learner has no barrier, and neither has a member without a leader.
void CatchUps::AwaitIndex(uint64_t waiter) {
  const auto found = waiters_.find(waiter);
  if (found == waiters_.end()) return;
  if (kernel_.store_status().applied_index().value() >= found->second.index) return Release(waiter);
  found->second.poll = kernel_.loop().After(kCatchUpPoll, [this, waiter] { AwaitIndex(waiter); });
}

void CatchUps::WaitWhileNew(absl::AnyInvocable<void()> done) {
  if (waiters_.size() >= kMaxCatchingUp) return kernel_.loop().Post(lifetime_.Guard(std::move(done)));
  const uint64_t id = ++last_waiter_;
  waiters_.emplace(id, Waiter{std::move(done), 0,
                              kernel_.loop().After(kFirstLeaderLimit, [this, id] { Release(id); }), nullptr});
  AwaitCatchUp(id, kCatchUpLimit);
}

void CatchUps::AwaitCatchUp(uint64_t waiter, absl::Duration left_with_leader) {
  if (!kernel_.IsNew() || left_with_leader <= absl::ZeroDuration()) return Release(waiter);
  if (kernel_.leader()) left_with_leader -= kCatchUpPoll;
  waiters_.at(waiter).poll = kernel_.loop().After(
      kCatchUpPoll, [this, waiter, left_with_leader] { AwaitCatchUp(waiter, left_with_leader); });
}

void CatchUps::Release(uint64_t waiter) {
  auto found = waiters_.extract(waiter);
  if (!found.empty()) kernel_.loop().Post(lifetime_.Guard(std::move(found.mapped().done)));
}

}  // namespace cairn::server
