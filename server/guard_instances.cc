#include "server/guard_instances.h"

#include <algorithm>
#include <vector>

#include "common/instance/conventions.h"
#include "common/names/names.h"
#include "server/services/registry/catalog.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

constexpr size_t kMostServicesWithIds = 256;

// A program that moves to another node leaves a failed instance behind. If an older one has not failed,
// several hosts share the ID, and the guard cannot tell which of them the client is.
std::optional<InstanceHealth> HealthOfNewest(const std::vector<InstanceHealth>& holders) {
  const auto newest = std::ranges::max_element(holders, {}, &InstanceHealth::create_revision);
  const auto is_rival = [&newest](const InstanceHealth& one) { return &one != &*newest && !one.has_failed; };
  return std::ranges::any_of(holders, is_rival) ? std::nullopt : std::optional(*newest);
}

}  // namespace

std::optional<InstanceHealth> GuardInstances::Find(const v1::RolloutGuard& guard,
                                                   std::string_view client_id) {
  const RegistryScope service{std::string(NamespaceOrDefault(guard.service_namespace())), guard.service()};
  if (const CatalogInstancePtr instance =
          registry_.FindInstance(service.name_space, service.service, client_id))
    return HealthOf(instance->shown);
  if (service.name_space != kDefaultNamespace || service.service.empty()) return std::nullopt;
  const ConsulIds& ids = ConsulIdsOf(service);
  const auto found = ids.by_id.find(std::string(client_id));
  return found == ids.by_id.end() ? std::nullopt : found->second;
}

const GuardInstances::ConsulIds& GuardInstances::ConsulIdsOf(const RegistryScope& service) {
  const std::pair version(registry_.ChangedAt(service), registry_.rebuilds());
  const auto known = services_.find(service.service);
  if (known != services_.end() && known->second.version == version && registry_.ready()) return known->second;
  if (services_.size() >= kMostServicesWithIds) services_.clear();
  absl::flat_hash_map<std::string, std::vector<InstanceHealth>> holders;
  registry_.Visit(service, [&holders](const v1::Instance& instance) {
    if (meaning::IsConsulService(instance))
      holders[std::string(storage::ConsulServiceIdOf(instance.id()))].push_back(HealthOf(instance));
    return true;
  });
  ConsulIds& ids = services_[service.service] = {};
  // The catalog of a starting member is incomplete, so that result must not be kept.
  if (registry_.ready()) ids.version = version;
  for (const auto& [id, healths] : holders) ids.by_id.emplace(id, HealthOfNewest(healths));
  return ids;
}

}  // namespace cairn::server
