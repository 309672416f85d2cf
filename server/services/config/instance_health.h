// What a rollout's guard needs to know of an instance in the registry.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_INSTANCE_HEALTH_H_
#define CAIRN_SERVER_SERVICES_CONFIG_INSTANCE_HEALTH_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::v1 {
class Instance;
}

namespace cairn::server {

struct InstanceHealth {
  // Both are false for an instance that is starting, draining, or set by hand.
  bool is_healthy = false;
  bool has_failed = false;
  int64_t create_revision = 0;
  bool is_by_hand = false;      // It is draining, or somebody has set its state.
  absl::Duration recheck = {};  // The registry needs up to this time to show a recovery.
  bool is_silent = false;       // Its heartbeats have stopped.
  int64_t generation = 0;
  bool warns = false;   // It still counts as healthy.
  std::string id = {};  // Set if it was found by its address, which a further instance may share later.
};
InstanceHealth HealthOf(const v1::Instance& instance);

struct WatchedService {
  std::string name_space, service;  // An empty namespace is the default one.
};
inline WatchedService ServiceOf(const v1::RolloutGuard& guard) {
  return {guard.service_namespace(), guard.service()};
}

// Returns nullopt if there is no such instance. `id` can also be "ADDRESS:PORT", or "ADDRESS:" for any port.
using FindInstanceHealth =
    std::function<std::optional<InstanceHealth>(const WatchedService&, std::string_view id)>;
using InstanceVisitor =
    std::function<void(const std::string& id, const std::string& address, const InstanceHealth& health)>;
using VisitInstances = std::function<void(const WatchedService&, const InstanceVisitor& visit)>;
// True on the leader while an instance of the service is overdue, but still listed as healthy.
using HasOverdueInstances = std::function<bool(const WatchedService&)>;

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_INSTANCE_HEALTH_H_
