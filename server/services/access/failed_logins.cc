#include "server/services/access/failed_logins.h"

#include <algorithm>

#include "absl/hash/hash.h"

namespace cairn::server {

bool FailedLogins::Counters::IsBlocked(size_t key, absl::Duration now) const {
  const auto found = by_key.find(key);
  return found != by_key.end() && found->second.forgiven_at - now > (at_once - 1) * interval;
}

FailedLogins::Counter& FailedLogins::Counters::Add(size_t key, absl::Duration now) {
  if (by_key.size() >= kMaxCounters) {
    // The counters with the fewest recent failures are dropped first. Dropping many keeps this scan rare.
    for (absl::Duration limit = now; by_key.size() > kMaxCounters * 9 / 10; limit += interval)
      absl::erase_if(by_key, [limit](const auto& one) { return one.second.forgiven_at <= limit; });
  }
  Counter& counter = by_key[key];
  counter.forgiven_at = std::max(counter.forgiven_at, now) + interval;
  return counter;
}

bool FailedLogins::IsBlocked(std::string_view network, std::string_view user, absl::Duration now) const {
  return users_.IsBlocked(absl::HashOf(network, user), now) || IsNetworkBlocked(network, now);
}

bool FailedLogins::IsNetworkBlocked(std::string_view network, absl::Duration now) const {
  return networks_.IsBlocked(absl::HashOf(network), now);
}

bool FailedLogins::AddGuess(std::string_view network, std::string_view user, const std::string& proof,
                            absl::Duration now) {
  const size_t key = absl::HashOf(network, user);
  const auto found = users_.by_key.find(key);
  if (found != users_.by_key.end() && found->second.last_proof == proof) return false;
  users_.Add(key, now).last_proof = proof;
  return true;
}

void FailedLogins::RemoveGuess(std::string_view network, std::string_view user) {
  const auto found = users_.by_key.find(absl::HashOf(network, user));
  if (found != users_.by_key.end()) found->second.forgiven_at -= users_.interval;
}

void FailedLogins::AddFailure(std::string_view network, std::string_view user, bool is_counted,
                              absl::Duration now) {
  if (!is_counted) users_.Add(absl::HashOf(network, user), now);
  networks_.Add(absl::HashOf(network), now);
}

}  // namespace cairn::server
