#include "server/core/kernel/leader_needs.h"

#include <utility>

namespace cairn::server {
namespace {

constexpr int kElectionTimeoutsWithoutLeader = 3;  // etcd's

}  // namespace

bool LeaderIsLost(const Kernel& kernel, absl::Duration election_timeout) {
  return kernel.TimeWithoutLeader() >= kElectionTimeoutsWithoutLeader * election_timeout;
}

bool MissesChanges(const Kernel& kernel, absl::Duration election_timeout) {
  return LeaderIsLost(kernel, election_timeout) || kernel.IsLeftBehind();
}

LeaderNeeds::LeaderNeeds(Kernel& kernel, absl::Duration election_timeout)
    : kernel_(kernel), election_timeout_(election_timeout) {}

std::unique_ptr<LeaderNeeds::Need> LeaderNeeds::Add(std::function<void()> end) {
  const uint64_t number = next_++;
  ends_.emplace(number, std::move(end));
  if (timer_ == nullptr) Arm();
  return std::make_unique<Need>(*this, number);
}

void LeaderNeeds::Arm() {
  timer_ = kernel_.loop().After(election_timeout_, [this] { Check(); });
}

void LeaderNeeds::Check() {
  timer_.reset();
  if (MissesChanges(kernel_, election_timeout_)) {
    // Each takes itself out, and may take out others.
    for (auto next = ends_.begin(); next != ends_.end();) {
      const uint64_t number = next->first;
      const std::function<void()> end = std::move(next->second);
      ends_.erase(next);
      end();
      next = ends_.upper_bound(number);
    }
  }
  if (!ends_.empty() && timer_ == nullptr) Arm();
}

}  // namespace cairn::server
