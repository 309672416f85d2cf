// Limits the failed logins of each user in a network, and more widely those of the whole network. A user is
// never locked out in other networks, because strangers could abuse that.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"

namespace cairn::server {

// `network` comes from NetworkOf(). All times are those of Loop::Now().
class FailedLogins {
 public:
  // Of users in networks, and again of networks.
  static constexpr size_t kMaxCounters = 10'000;

  bool IsBlocked(std::string_view network, std::string_view user, absl::Duration now) const;
  bool IsNetworkBlocked(std::string_view network, absl::Duration now) const;

  // Counts a login against its user before its password is checked. Otherwise a client could try passwords at
  // full speed while its first guess waits for a hash, because a remembered password succeeds at once.
  // Returns false, and counts nothing, if the user's previous guess was the same.
  bool AddGuess(std::string_view network, std::string_view user, const std::string& proof,
                absl::Duration now);
  // Takes back a counted guess that was right.
  void RemoveGuess(std::string_view network, std::string_view user);
  // `is_counted` is the result of AddGuess().
  void AddFailure(std::string_view network, std::string_view user, bool is_counted, absl::Duration now);

  size_t counters() const { return users_.by_key.size() + networks_.by_key.size(); }

 private:
  struct Counter {
    absl::Duration forgiven_at;  // Each failure adds one interval.
    std::string last_proof;
  };

  // Allows `at_once` failures for each key, and then one in each `interval`.
  struct Counters {
    bool IsBlocked(size_t key, absl::Duration now) const;
    Counter& Add(size_t key, absl::Duration now);

    int at_once;
    absl::Duration interval;
    // The key is a hash, because a stranger chooses the length of a name.
    absl::flat_hash_map<size_t, Counter> by_key = {};
  };

  Counters users_{.at_once = 10, .interval = absl::Seconds(1)};
  Counters networks_{.at_once = 100, .interval = absl::Milliseconds(100)};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_
