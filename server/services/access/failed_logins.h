// Limits the failed logins of each network. Users are never locked out, because strangers could abuse that.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_

#include <cstddef>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"

namespace cairn::server {

class FailedLogins {
 public:
  static constexpr int kAtOnce = 10;
  static constexpr absl::Duration kInterval = absl::Seconds(1);
  static constexpr size_t kMaxNetworks = 10'000;

  // `network` comes from NetworkOf(). All times are those of Loop::Now().
  bool IsBlocked(const std::string& network, absl::Duration now) const;
  void Add(const std::string& network, absl::Duration now);

  size_t networks() const { return forgiven_at_.size(); }

 private:
  // Each failure adds kInterval to this time.
  absl::flat_hash_map<std::string, absl::Duration> forgiven_at_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_FAILED_LOGINS_H_
