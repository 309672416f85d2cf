#include "server/services/listing/member_loss.h"

#include <algorithm>

#include "server/services/listing/limits.h"

namespace cairn::server {

absl::Duration MemberLoss::FreshTtl(const LeaseTimes& instance) const {
  return std::min(instance.ttl, longest_delay_ / 2);
}

// An instance that was seen after the loss waits too, because its client may be in the crowd again.
absl::Duration MemberLoss::WaitsUntil(const LeaseTimes& instance) const {
  if (instance.deadline <= spares_after_) return instance.deadline;
  return std::max(instance.deadline, waits_from_ + FreshTtl(instance));
}

bool MemberLoss::IsStraggler(const LeaseTimes& instance, absl::Duration now) const {
  // Ignore new instances and later silences. Otherwise a deployment or a lossy network would keep up the
  // wait.
  if (instance.granted_at >= at_ || instance.seen_at > at_ + longest_delay_) return false;
  if (instance.seen_at > waits_from_ + FreshTtl(instance)) return false;
  const absl::Duration late = listing_limits::LateAfter(instance.ttl);
  const bool was_steady = instance.seen_at > std::max(at_, instance.returned_at) + late;
  return !was_steady && now > std::max(at_, instance.seen_at) + late;
}

void MemberLoss::OnHeartbeat(const LeaseTimes& instance, absl::Duration now) {
  if (!IsStraggler(instance, now) || now > std::max(waits_from_, instance.seen_at) + instance.ttl) return;
  if (++returned_stragglers_ >= listing_limits::kCrowd) RestartWait(now);
}

bool MemberLoss::HasRelapsed(const LeaseTimes& instance, absl::Duration now) const {
  return instance.seen_at > relapses_after_ && IsStraggler(instance, now);
}

void MemberLoss::OnRelapsesCounted(size_t count, absl::Duration now) {
  if (count < listing_limits::kCrowd) return;
  relapses_after_ = now;
  RestartWait(now);
}

void MemberLoss::RestartWait(absl::Duration now) {
  waits_from_ = now;
  returned_stragglers_ = 0;
}

}  // namespace cairn::server
