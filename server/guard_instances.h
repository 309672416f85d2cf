// Finds the instance of a rollout's client in the registry.
//
// A client has the id that it registered with. Consul's API puts the caller's node in front of that ID, which
// the client does not know. So if no instance has the client's id, it means the Consul service with that ID,
// or else the instance at that address.
//
// Thread safety: the core loop's thread. The registry outlives the object.
#ifndef CAIRN_SERVER_GUARD_INSTANCES_H_
#define CAIRN_SERVER_GUARD_INSTANCES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "server/services/config/instance_health.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class GuardInstances {
 public:
  explicit GuardInstances(const Registry& registry) : registry_(registry) {}

  // As FindInstanceHealth.
  std::optional<InstanceHealth> Find(const WatchedService& name, std::string_view id);

 private:
  // The guard asks for every client once a second, so the other names of a service's instances are kept until
  // it changes.
  struct Aliases {
    std::pair<storage::Revision, uint64_t> version;
    absl::flat_hash_map<std::string, std::optional<InstanceHealth>> by_id;
  };

  const Aliases& AliasesOf(const RegistryScope& service);

  const Registry& registry_;
  std::map<std::pair<std::string, std::string>, Aliases> services_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_GUARD_INSTANCES_H_
