#include "server/guard_instances.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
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

std::optional<InstanceHealth> GuardInstances::Find(const WatchedService& name, std::string_view id) {
  const RegistryScope service{std::string(NamespaceOrDefault(name.name_space)), name.service};
  if (const CatalogInstancePtr instance = registry_.FindInstance(service.name_space, service.service, id))
    return HealthOf(instance->shown);
  const Aliases& aliases = AliasesOf(service);
  const auto found = aliases.by_id.find(std::string(id));
  return found == aliases.by_id.end() ? std::nullopt : found->second;
}

const GuardInstances::Aliases& GuardInstances::AliasesOf(const RegistryScope& service) {
  const std::pair version(registry_.ChangedAt(service), registry_.rebuilds());
  const auto known = services_.find({service.name_space, service.service});
  if (known != services_.end() && known->second.version == version && registry_.ready()) return known->second;
  absl::flat_hash_map<std::string, std::vector<InstanceHealth>> holders;
  registry_.Visit(service, [&holders](const v1::Instance& instance) {
    std::set<std::string> aliases = {instance.address() + ":"};
    for (const v1::Port& port : instance.ports())
      aliases.insert(absl::StrCat(instance.address(), ":", port.number()));
    InstanceHealth health = HealthOf(instance);
    if (meaning::IsConsulService(instance))
      holders[std::string(storage::ConsulServiceIdOf(instance.id()))].push_back(health);
    health.id = instance.id();
    for (const std::string& alias : aliases) holders[alias].push_back(health);
    return true;
  });
  // The search asks for many services that do not exist, and they must not evict the others.
  static const Aliases kNone;
  if (holders.empty()) return kNone;
  if (services_.size() >= kMostServicesWithIds) services_.clear();
  Aliases& ids = services_[{service.name_space, service.service}] = {};
  // The catalog of a starting member is incomplete, so that result must not be kept.
  if (registry_.ready()) ids.version = version;
  for (const auto& [id, healths] : holders) ids.by_id.emplace(id, HealthOfNewest(healths));
  return ids;
}

}  // namespace cairn::server
