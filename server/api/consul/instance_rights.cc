#include "server/api/consul/instance_rights.h"

#include "server/api/consul/consul_instance.h"

namespace cairn::server {
namespace {

storage::Need NeedOnInstance(internal::Right right, const cairn::v1::Instance& instance) {
  return storage::Need::Service(right, IsConsulNode(instance) ? kConsulNodes : "default", instance.service());
}

}  // namespace

storage::Need NeedToWrite(const cairn::v1::Instance& instance) {
  return NeedOnInstance(internal::SERVICE_WRITE, instance);
}

storage::Need NeedToWriteNode(std::string_view node) {
  return storage::Need::Service(internal::SERVICE_WRITE, kConsulNodes, node);
}

bool IsShown(const Registry& registry, const cairn::v1::Instance& instance,
             absl::FunctionRef<bool(const storage::Need&)> allows) {
  bool shown = allows(NeedOnInstance(internal::SERVICE_READ, instance));
  if (shown || !IsConsulNode(instance)) return shown;
  registry.VisitNode("default", NodeOf(instance), [&](const cairn::v1::Instance& service) {
    shown = allows(NeedOnInstance(internal::SERVICE_READ, service));
    return !shown;
  });
  return shown;
}

bool IsShown(const Registry& registry, const cairn::v1::Instance& instance, const Visible& visible) {
  return visible.everything() || IsShown(registry, instance, [&visible](const storage::Need& need) {
           return visible.Service(need.key, need.range_end);
         });
}

}  // namespace cairn::server
