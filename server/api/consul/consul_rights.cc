// The checks that the changes of Consul's services and nodes share.
#include <utility>

#include "server/api/consul/consul_checks.h"
#include "server/api/consul/consul_door.h"

namespace cairn::server {

bool ConsulDoor::Sees(const Caller& caller, const Instance& instance) const {
  return IsShown(*options_.registry, instance,
                 [&](const storage::Need& need) { return options_.allows(caller, need); });
}

ConsulDoor::Instances ConsulDoor::SeenBy(const Caller& caller, Instances instances) const {
  std::erase_if(instances, [&](const Instance& instance) { return !Sees(caller, instance); });
  return instances;
}

absl::Status ConsulDoor::CheckWrites(const Caller& caller, const Instances& instances) const {
  for (const Instance& instance : instances) {
    if (absl::Status status = options_.check(caller, NeedToWrite(instance)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status ConsulDoor::CheckTakeover(const Caller& caller, const Instance& wanted) const {
  if (!options_.auth_table().enabled()) return absl::OkStatus();  // A node can have thousands of services.
  absl::Status status = options_.check(caller, NeedToWrite(wanted));
  const std::string node = NodeOf(wanted);
  const auto look = [&](const Instance& one) {
    if (one.id() == wanted.id() || TakesCheckOf(wanted, one))
      status = options_.check(caller, NeedToWrite(one));
    return status.ok();
  };
  for (const char* name_space : {"default", kConsulNodes}) {
    if (status.ok()) options_.registry->VisitNode(name_space, node, look);
  }
  return status;
}

}  // namespace cairn::server
