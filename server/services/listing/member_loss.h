// Decides how long instances wait after the loss of a member. They get a fresh TTL, which begins again while
// a crowd of clients still queues for the remaining members. All times are the leader's counted time.
//
// Thread safety: core loop only.
#ifndef CAIRN_SERVER_SERVICES_LISTING_MEMBER_LOSS_H_
#define CAIRN_SERVER_SERVICES_LISTING_MEMBER_LOSS_H_

#include <cstddef>

#include "absl/time/time.h"
#include "server/core/lease/expiry_policy.h"

namespace cairn::server {

class MemberLoss {
 public:
  // The loss delays only the instances with a deadline after `spares_after`.
  MemberLoss(absl::Duration at, absl::Duration spares_after, absl::Duration longest_delay)
      : at_(at), spares_after_(spares_after), longest_delay_(longest_delay) {}

  // Never before the instance's deadline.
  absl::Duration WaitsUntil(const LeaseTimes& instance) const;
  bool IsOver(absl::Duration now) const { return waits_from_ + longest_delay_ < now; }

  // True if the instance is late, and has not yet renewed steadily since the loss or its last late return.
  bool IsStraggler(const LeaseTimes& instance, absl::Duration now) const;
  // `instance` has the times from before this heartbeat.
  void OnHeartbeat(const LeaseTimes& instance, absl::Duration now);

  // A client can get a heartbeat through, give up before the answer, and queue again. Many such relapses show
  // a crowd even before any of them returns. Each relapse extends the wait at most once.
  bool HasRelapsed(const LeaseTimes& instance, absl::Duration now) const;
  void OnRelapsesCounted(size_t count, absl::Duration now);

 private:
  absl::Duration FreshTtl(const LeaseTimes& instance) const;
  void RestartWait(absl::Duration now);

  absl::Duration at_;
  absl::Duration spares_after_;
  absl::Duration longest_delay_;
  absl::Duration waits_from_ = at_;
  absl::Duration relapses_after_ = at_;
  size_t returned_stragglers_ = 0;  // since `waits_from_`
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_MEMBER_LOSS_H_
