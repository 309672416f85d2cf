#include <algorithm>
#include <map>
#include <set>

#include "absl/hash/hash.h"
#include "absl/strings/ascii.h"
#include "common/absl_view.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

uint64_t TagBitsOf(std::string_view tag) {
  const uint64_t hash = absl::Hash<std::string>()(absl::AsciiStrToLower(ToAbsl(tag)));
  return uint64_t{1} << (hash % 64) | uint64_t{1} << (hash / 64 % 64);
}

void InstanceSource::VisitByNode(const std::string& name_space, const NodeFilter& wants,
                                 const NodeVisitor& visit) const {
  std::map<std::string_view, std::vector<const v1::Instance*>> nodes;
  Visit({name_space, ""}, [&nodes](const v1::Instance& instance) {
    nodes[NodeNameOf(instance)].push_back(&instance);
    return true;
  });
  for (const auto& [node, instances] : nodes) {
    if (!wants(node)) continue;
    for (const v1::Instance* instance : instances) {
      if (!visit(node, *instance)) break;
    }
  }
}

void InstanceSource::VisitTags(const std::string& name_space, const TagsVisitor& visit) const {
  std::map<std::string, std::set<std::string_view>> services;
  Visit({name_space, ""}, [&services](const v1::Instance& instance) {
    services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
    return true;
  });
  for (const auto& [service, tags] : services) visit(service, {tags.begin(), tags.end()});
}

}  // namespace cairn::server
