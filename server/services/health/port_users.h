// Knows how instances have used each address and port of a namespace. It tells a newcomer that has taken the
// port of a dead instance from services that share one.
//
// Thread safety: the core loop's thread. All times are the loop's.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

class PortUsers {
 public:
  // When a check has passed for the last time, and when it has then found the program gone.
  struct Death {
    absl::Duration passed_at;
    absl::Duration gone_at;
    absl::Duration newcomers_until = absl::InfiniteDuration();  // Later arrivals do not count.
  };

  void OnChanged(const InstanceChanged& change, absl::Duration now);
  void OnRebuilt(const Catalog& catalog);

  // True if another instance has come to the instance's first port after its death, and the port was not
  // shared before. Without `death`, this member must have seen the instance fail since its last registration.
  bool HasNewcomer(const v1::Instance& instance, const std::optional<Death>& death) const;
  // True if another instance has the instance's first port, and has not lost it.
  bool IsInUse(const v1::Instance& instance) const;

 private:
  using Key = std::pair<uint64_t, uint64_t>;  // one of PlacesOf(), and a hash of the instance's name
  struct User {
    absl::Duration arrived_at = -absl::InfiniteDuration();
    absl::Duration failed_at = absl::InfiniteDuration();  // Only a healthy instance can fail.
    bool is_healthy = false;
    bool has_lost_port = false;
  };
  // When two instances were first healthy at a port together.
  struct Sharing {
    absl::Duration at = absl::InfiniteDuration();
    absl::Duration by_check_at = absl::InfiniteDuration();  // The port has answered then.
  };

  // True if `holds` is true for another user that has not lost the port.
  template <typename Predicate>
  bool HasOther(const Key& own, const Predicate& holds) const;
  void Update(const Key& key, const InstanceChanged& change, absl::Duration now);

  absl::btree_map<Key, User> users_;
  absl::flat_hash_map<uint64_t, Sharing> shared_;  // until the port's last user has gone
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_
