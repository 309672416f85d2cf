#include "server/api/xds/xds_shares.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <string_view>
#include <tuple>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/balance/zone_first.h"
#include "common/instance/calls.h"
#include "common/instance/ports.h"
#include "server/api/xds/xds_limits.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

// Returns an empty text for a host name. Clients compare parsed addresses when they look for duplicates.
std::string CanonicalIp(const std::string& address) {
  constexpr size_t kMappedIpv4Offset = 12;
  in6_addr parsed;
  if (inet_pton(AF_INET, address.c_str(), &parsed) == 1) return address;
  if (inet_pton(AF_INET6, address.c_str(), &parsed) != 1) return "";
  char text[INET6_ADDRSTRLEN];
  return IN6_IS_ADDR_V4MAPPED(&parsed)
             ? inet_ntop(AF_INET, &parsed.s6_addr[kMappedIpv4Offset], text, sizeof text)
             : inet_ntop(AF_INET6, &parsed, text, sizeof text);
}

// Returns 0 if the instance lacks the port.
uint32_t NumberOfPort(const v1::Instance& instance, const std::string& name, bool for_grpc) {
  if (!name.empty()) {
    const uint32_t named = meaning::PortNamed(instance, name);
    return named != 0 ? named : meaning::PortInMetadata(instance, name);
  }
  const uint32_t grpc_port = for_grpc ? meaning::OwnGrpcPortOf(instance) : 0;
  return grpc_port != 0 ? grpc_port : meaning::MainPortOf(instance);
}

XdsInstances::Instance ReadInstance(const v1::Instance& instance, const XdsSettings& settings,
                                    bool for_grpc) {
  return {.address = CanonicalIp(instance.address()),
          .zone = instance.zone(),
          .version = instance.version(),
          .port = NumberOfPort(instance, settings.port, for_grpc),
          .weight = meaning::WeightOf(instance),
          .priority = instance.priority(),
          .healthy = storage::IsHealthy(instance.state())};
}

void LeaveOut(const v1::Instance& instance, std::string reason, XdsInstances* out) {
  if (++out->left_out_count <= xds_limits::kListedLeftOut)
    out->left_out.emplace_back(instance.id(), std::move(reason));
}

std::string StateAsReason(v1::InstanceState state) {
  constexpr size_t kPrefixBytes = sizeof "INSTANCE_STATE_" - 1;
  return "it is " + absl::AsciiStrToLower(v1::InstanceState_Name(state).substr(kPrefixBytes));
}

using InstanceList = std::vector<const XdsInstances::Instance*>;

// An endpoint with its share of the calls of one xDS priority. The shares of a priority need not add up to 1.
struct SharedEndpoint {
  const XdsInstances::Instance* instance;
  double share;
};
using PriorityLevels = std::vector<std::vector<SharedEndpoint>>;

uint32_t WeightUnder(XdsPolicy policy, const XdsInstances::Instance& instance) {
  return policy == XdsPolicy::kRoundRobin ? std::min(instance.weight, 1U) : instance.weight;
}

// Divides `share` among `side` by weight.
void DivideShare(const InstanceList& side, double share, XdsPolicy policy, size_t level,
                 PriorityLevels* out) {
  if (out->size() <= level) out->resize(level + 1);
  const auto weight = [policy](const auto* instance) { return std::max(WeightUnder(policy, *instance), 1U); };
  double total = 0;
  for (const auto* instance : side) total += weight(instance);
  for (const auto* instance : side) (*out)[level].push_back({instance, share * weight(instance) / total});
}

// `tier` has the instances of one priority, either all with a weight or all without. Returns the next level.
size_t AddTier(const InstanceList& tier, double share, XdsPolicy policy, const std::string& zone,
               size_t level, PriorityLevels* out) {
  InstanceList inside;
  InstanceList outside;
  double zone_weight = 0;
  double healthy_weight = 0;
  for (const auto* instance : tier) {
    const bool is_inside = !zone.empty() && instance->zone == zone;
    if (is_inside) zone_weight += instance->weight;
    if (!instance->healthy) continue;
    if (is_inside) healthy_weight += instance->weight;
    (is_inside ? inside : outside).push_back(instance);
  }
  const double stays = zone_weight == 0 ? 1 : healthy_weight / zone_weight * balance::ZoneFirst::kHeadroom;
  if (stays < 1 && !inside.empty() && !outside.empty()) {
    DivideShare(inside, share * stays, policy, level, out);
    DivideShare(outside, share * (1 - stays), policy, level, out);
    return level + 1;
  }
  if (!inside.empty()) DivideShare(inside, share, policy, level++, out);
  if (!outside.empty()) DivideShare(outside, share, policy, level++, out);
  return level;
}

// Each version of a split has priorities of its own. Clients reject a gap in their numbers.
PriorityLevels LevelsOf(const XdsInstances& all, const XdsSettings& settings, XdsPolicy policy,
                        const std::string& zone) {
  std::map<std::string, std::map<meaning::Rank, InstanceList>> versions;
  for (const XdsInstances::Instance& instance : all.instances) {
    versions[all.is_split ? instance.version : std::string()]
            [meaning::Rank::Of(instance.weight, instance.priority)]
                .push_back(&instance);
  }
  PriorityLevels levels;
  for (const auto& [version, tiers] : versions) {
    const double share = all.is_split ? settings.split.at(version) : 1;
    size_t level = 0;
    for (const auto& [rank, tier] : tiers) level = AddTier(tier, share, policy, zone, level, &levels);
  }
  levels.resize(std::min(levels.size(), xds_limits::kPriorities));
  return levels;
}

// Clients reject or ignore the weight 0.
uint32_t PartsPerMillion(double share, double total) {
  constexpr double kMillion = 1'000'000;
  const double parts = total > 0 ? std::round(share / total * kMillion) : 0;
  return static_cast<uint32_t>(std::max(parts, 1.0));
}

xds::LbEndpoint* AddLbEndpoint(const XdsInstances::Instance& instance, xds::LocalityLbEndpoints* locality) {
  xds::LbEndpoint* endpoint = locality->add_lb_endpoints();
  endpoint->set_health_status(xds::LbEndpoint::HEALTHY);
  xds::SocketAddress* socket = endpoint->mutable_endpoint()->mutable_address()->mutable_socket_address();
  socket->set_address(instance.address);
  socket->set_port_value(instance.port);
  return endpoint;
}

// gRPC multiplies the weights of locality and endpoint on its ring (gRFC A42), so the locality has weight 1.
void AddHashedLevel(const std::vector<SharedEndpoint>& endpoints, double total, uint32_t level,
                    xds::ClusterLoadAssignment* out) {
  xds::LocalityLbEndpoints* locality = out->add_endpoints();
  locality->set_priority(level);
  locality->mutable_locality()->set_sub_zone(absl::StrCat(level));
  locality->mutable_load_balancing_weight()->set_value(1);
  for (const auto& [instance, share] : endpoints)
    AddLbEndpoint(*instance, locality)
        ->mutable_load_balancing_weight()
        ->set_value(PartsPerMillion(share, total));
}

// The name of a locality has the priority, because grpc-java confuses two priorities that share a locality.
void AddWeightedLevel(const std::vector<SharedEndpoint>& endpoints, double total, uint32_t level,
                      XdsPolicy policy, xds::ClusterLoadAssignment* out) {
  using Key = std::tuple<std::string_view, uint32_t, std::string_view, uint32_t>;
  std::map<Key, std::vector<SharedEndpoint>> groups;
  for (const SharedEndpoint& endpoint : endpoints) {
    const XdsInstances::Instance& instance = *endpoint.instance;
    groups[Key(instance.zone, instance.priority, instance.version, WeightUnder(policy, instance))].push_back(
        endpoint);
  }
  for (const auto& [key, group] : groups) {
    const XdsInstances::Instance& first = *group.front().instance;
    xds::LocalityLbEndpoints* locality = out->add_endpoints();
    locality->set_priority(level);
    locality->mutable_locality()->set_zone(first.zone);
    locality->mutable_locality()->set_sub_zone(
        absl::StrCat(first.priority, "/", first.version, "/", WeightUnder(policy, first)));
    locality->mutable_load_balancing_weight()->set_value(
        PartsPerMillion(group.front().share * static_cast<double>(group.size()), total));
    for (const SharedEndpoint& endpoint : group) AddLbEndpoint(*endpoint.instance, locality);
  }
}

}  // namespace

bool HasOwnGrpcPort(const v1::Instance& instance) { return meaning::OwnGrpcPortOf(instance) != 0; }

XdsInstances XdsInstances::Of(std::span<const v1::Instance* const> registered, const XdsSettings& settings,
                              bool for_grpc) {
  XdsInstances out;
  out.is_split = std::ranges::any_of(registered, [&](const v1::Instance* instance) {
    if (!settings.split.contains(instance->version())) return false;
    const Instance read = ReadInstance(*instance, settings, for_grpc);
    return read.healthy && read.port != 0 && !read.address.empty();
  });
  absl::flat_hash_set<std::pair<std::string, uint32_t>> taken;
  for (const v1::Instance* instance : registered) {
    Instance read = ReadInstance(*instance, settings, for_grpc);
    if (read.address.empty()) {
      LeaveOut(*instance, "its address is a host name: register an IP address", &out);
    } else if (read.port == 0) {
      LeaveOut(*instance,
               settings.port.empty() ? "it has no port" : "it lacks the port that the settings name", &out);
    } else if (out.is_split && !settings.split.contains(read.version)) {
      LeaveOut(*instance, "the split gives its version no share", &out);
    } else if (!read.healthy) {
      LeaveOut(*instance, StateAsReason(instance->state()), &out);
      out.instances.push_back(std::move(read));
    } else if (!taken.emplace(read.address, read.port).second) {
      LeaveOut(*instance, "another instance has the same address and port", &out);
    } else {
      if (!read.zone.empty()) out.zones.insert(read.zone);
      out.instances.push_back(std::move(read));
    }
  }
  out.endpoints = taken.size();
  return out;
}

void AddLocalities(const XdsInstances& instances, const XdsSettings& settings, XdsPolicy policy,
                   const std::string& zone, xds::ClusterLoadAssignment* out) {
  uint32_t level = 0;
  for (const std::vector<SharedEndpoint>& endpoints : LevelsOf(instances, settings, policy, zone)) {
    double total = 0;
    for (const SharedEndpoint& endpoint : endpoints) total += endpoint.share;
    if (Hashes(policy)) {
      AddHashedLevel(endpoints, total, level++, out);
    } else {
      AddWeightedLevel(endpoints, total, level++, policy, out);
    }
  }
}

}  // namespace cairn::server
