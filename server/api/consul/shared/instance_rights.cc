#include "server/api/consul/shared/instance_rights.h"

#include <map>
#include <tuple>
#include <utility>

#include "common/names/names.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {
namespace {

storage::Need NeedOnInstance(internal::Right right, const cairn::v1::Instance& instance) {
  return storage::Need::Service(right, NamespaceOrDefault(instance.namespace_()), instance.service());
}

}  // namespace

storage::Need NeedToWrite(const cairn::v1::Instance& instance) {
  return NeedOnInstance(internal::SERVICE_WRITE, instance);
}

storage::Need NeedToWriteNode(std::string_view node) {
  return storage::Need::Service(internal::SERVICE_WRITE, kConsulNodes, node);
}

bool IsShown(const InstanceSource& registry, const cairn::v1::Instance& instance,
             absl::FunctionRef<bool(const storage::Need&)> allows) {
  bool shown = allows(NeedOnInstance(internal::SERVICE_READ, instance));
  if (shown || !IsConsulNode(instance)) return shown;
  registry.VisitNode("default", NodeOf(instance), [&](const cairn::v1::Instance& service) {
    shown = allows(NeedOnInstance(internal::SERVICE_READ, service));
    return !shown;
  });
  return shown;
}

bool IsShown(const InstanceSource& registry, const cairn::v1::Instance& instance, const Visible& visible) {
  return visible.everything() || IsShown(registry, instance, [&visible](const storage::Need& need) {
           return visible.Service(need.key, need.range_end);
         });
}

void SortHolders(SharedId kind, absl::FunctionRef<bool(const storage::Need&)> allows,
                 std::vector<cairn::v1::Instance>* holders) {
  if (holders->size() < 2) return;
  using Rank = std::tuple<bool, bool, bool, int64_t>;
  std::multimap<Rank, cairn::v1::Instance> ranked;
  for (cairn::v1::Instance& holder : *holders) {
    const bool names_node = holder.id() != ServiceIdOf(holder);
    // A check can join an old instance, so its age is that of the last registration.
    const Rank rank(!allows(NeedToWrite(holder)), !IsConsulNode(holder), !names_node,
                    kind == SharedId::kCheck ? holder.generation() : holder.create_revision());
    ranked.emplace(rank, std::move(holder));
  }
  holders->clear();
  for (auto& [rank, holder] : ranked) holders->push_back(std::move(holder));
}

}  // namespace cairn::server
