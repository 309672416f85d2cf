#include "server/api/consul/shared/quorum_watch.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {

absl::Status LostQuorumError() {
  return absl::UnavailableError(absl::StrCat("this member has not kept up with a leader for ",
                                             absl::FormatDuration(kConsulMaxAge),
                                             " or more: ask another one"));
}

QuorumWatch::QuorumWatch(Loop& loop, Age age, std::function<void()> lost)
    : loop_(loop), age_(std::move(age)), lost_(std::move(lost)) {
  Arm();
}

void QuorumWatch::Arm() {
  // A member that has just started gets a moment to catch up.
  constexpr absl::Duration kShortestWait = absl::Seconds(1);
  timer_ = loop_.After(std::max(kConsulMaxAge - age_(), kShortestWait), [this] {
    if (age_() < kConsulMaxAge) return Arm();
    std::exchange(lost_, nullptr)();
  });
}

}  // namespace cairn::server
