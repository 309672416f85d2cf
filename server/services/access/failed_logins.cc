#include "server/services/access/failed_logins.h"

#include <algorithm>

namespace cairn::server {

bool FailedLogins::IsBlocked(const std::string& network, absl::Duration now) const {
  const auto found = forgiven_at_.find(network);
  return found != forgiven_at_.end() && found->second - now > (kAtOnce - 1) * kInterval;
}

void FailedLogins::Add(const std::string& network, absl::Duration now) {
  // The networks with the fewest recent failures are forgotten first.
  for (absl::Duration limit = now; forgiven_at_.size() >= kMaxNetworks; limit += kInterval) {
    absl::erase_if(forgiven_at_, [limit](const auto& one) { return one.second <= limit; });
  }
  absl::Duration& forgiven_at = forgiven_at_[network];
  forgiven_at = std::max(forgiven_at, now) + kInterval;
}

}  // namespace cairn::server
