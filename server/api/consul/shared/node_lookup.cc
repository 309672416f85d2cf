#include "server/api/consul/shared/node_lookup.h"

#include <algorithm>

#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

// True for the ids that clients derive from a service. A node's record has the first claim to every id.
bool IsNamedAfter(const std::string& id, const v1::Instance& instance) {
  return IsConsulNode(instance) || id.find(instance.service()) != std::string::npos ||
         id.starts_with("service:" + ServiceIdOf(instance));
}

}  // namespace

ConsulInstances ServicesOfNode(const InstanceSource& registry, const std::string& node,
                               const std::function<bool(const Instance&)>& wanted) {
  ConsulInstances found;
  registry.VisitNode("default", node, [&](const Instance& instance) {
    if (wanted == nullptr || wanted(instance)) found.push_back(instance);
    return true;
  });
  return found;
}

void NodeLookup::WhenCurrent(const Caller& caller, ConsulFinished done) const {
  options_->registry->Barrier(
      caller, {}, [done = std::move(done)](const absl::StatusOr<v1::RegistryHeader>& header) mutable {
        done(header.status());
      });
}

ConsulInstances NodeLookup::RecordsOf(const std::string& node) const {
  ConsulInstances found;
  options_->registry->Visit({kConsulNodes, node}, [&found](const Instance& record) {
    found.push_back(record);
    return true;
  });
  return found;
}

ConsulInstances NodeLookup::At(const ConsulPlace& place) const {
  ConsulInstances found;
  options_->registry->VisitNode(place.name_space, place.node, [&](const Instance& one) {
    const bool is_meant = place.service.empty() || one.service() == place.service;
    if (is_meant && one.id() == place.id) found.push_back(one);
    return true;
  });
  return found;
}

ConsulInstances NodeLookup::WithCheck(const std::string& node, const std::string& check) const {
  const auto has_check = [&check](const Instance& one) { return HasCheck(check, one); };
  ConsulInstances found = ServicesOfNode(*options_->registry, node, has_check);
  for (Instance& record : RecordsOf(node)) {
    if (has_check(record)) found.push_back(std::move(record));
  }
  return found;
}

ConsulInstances NodeLookup::InPath(const Caller& caller, const HttpRequest& request) const {
  const auto has_id = [&request](const Instance& one) { return ServiceIdOf(one) == request.below; };
  return MeantBy(caller, SharedId::kService,
                 ServicesOfNode(*options_->registry, options_->callers.Of(request).node, has_id));
}

bool NodeLookup::Sees(const Caller& caller, const Instance& instance) const {
  return IsShown(*options_->registry, instance,
                 [&](const storage::Need& need) { return options_->allows(caller, need); });
}

ConsulInstances NodeLookup::MeantBy(const Caller& caller, SharedId kind, ConsulInstances holders) const {
  std::erase_if(holders, [&](const Instance& holder) { return !Sees(caller, holder); });
  if (holders.size() < 2 || !options_->auth_table().enabled()) return holders;
  const auto allows = [&](const storage::Need& need) { return options_->allows(caller, need); };
  SortHolders(kind, allows, &holders);
  if (allows(NeedToWrite(holders.front())))
    std::erase_if(holders, [&](const Instance& holder) { return !allows(NeedToWrite(holder)); });
  return holders;
}

absl::Status NodeLookup::CheckWrites(const Caller& caller, const ConsulInstances& instances) const {
  for (const Instance& instance : instances) {
    if (absl::Status status = options_->check(caller, NeedToWrite(instance)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status NodeLookup::CheckTakeover(const Caller& caller, const Instance& wanted) const {
  if (!options_->auth_table().enabled()) return absl::OkStatus();  // A node can have thousands of services.
  absl::Status status = options_->check(caller, NeedToWrite(wanted));
  const std::string node = NodeOf(wanted);
  const ConsulInstances own =
      At({IsConsulNode(wanted) ? kConsulNodes : "default", node, wanted.id(), wanted.service()});
  const bool claims_id = own.empty() && !IsNamedAfter(ServiceIdOf(wanted), wanted);
  const auto claims_check = [&](const std::string& check) {
    return !IsNamedAfter(check, wanted) && (own.empty() || !HasCheck(check, own.front()));
  };
  const auto look = [&](const Instance& one) {
    const bool takes_id = claims_id && one.id() == wanted.id();
    if (takes_id ||
        (TakesCheckOf(wanted, one) && std::ranges::any_of(SharedChecks(wanted, one), claims_check)))
      status = options_->check(caller, NeedToWrite(one));
    return status.ok();
  };
  for (const char* name_space : {"default", kConsulNodes}) {
    if (status.ok()) options_->registry->VisitNode(name_space, node, look);
  }
  return status;
}

}  // namespace cairn::server
