// What a host means for its instances. A host is a node of Consul's catalog (nodes.h). Only its record holds
// its checks and its maintenance, and no write decides from a copy what callers get.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_HOST_STATE_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_HOST_STATE_H_

#include <optional>
#include <string>
#include <string_view>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// The metadata of a node's record that holds the note and the author of its maintenance.
inline constexpr char kNodeMaintenanceKey[] = "consul-maintenance";
inline constexpr char kNodeMaintainerKey[] = "consul-maintenance-by";

struct HostTrouble {
  bool operator==(const HostTrouble&) const = default;

  v1::InstanceState state = v1::INSTANCE_STATE_CRITICAL;  // or WARNING
  std::string note = {};
  bool is_maintenance = false;
  std::string author = {};
};

// Returns nothing if the node passes.
std::optional<HostTrouble> TroubleOfNode(const v1::Instance& record);
// Returns the node whose state counts for the instance, or "". The rights on a node cover only namespace
// "default", so an instance of another one must name its host itself.
std::string_view HostOf(const v1::Instance& instance);

// Turns a stored instance into what the callers of every API get. `host` is null if its host passes.
void ShowToCallers(const HostTrouble* host, v1::Instance* instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_HOST_STATE_H_
