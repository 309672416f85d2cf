// What one answer of Consul's catalog, health or agent routes is made from, and the lookups that they share.
//
// Thread safety: a worker may make an answer. A function that takes a view must therefore use nothing else of
// the member that can change.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_

#include <functional>
#include <limits>
#include <optional>
#include <string>

#include "server/api/consul/catalog/consul_filter.h"
#include "server/api/consul/shared/node_lookup.h"
#include "server/api/shared/rendered_parts.h"

namespace cairn::server {

// Limits the new JSON that the loop writes for one answer. If that is not enough, a worker begins the answer
// again.
struct ConsulBudget {
  size_t bytes = std::numeric_limits<size_t>::max();
  bool is_exceeded = false;
};

struct ConsulView {
  ConsulCaller caller() const { return callers.Of(request); }
  // Ask before you make JSON of an instance, and skip it if they return false. The answer is then dropped.
  bool MayWrite(size_t bytes) const;
  bool MayWrite(const v1::Instance& instance) const;

  const InstanceSource& registry;
  const std::string& datacenter;
  const std::string& member_name;
  const ConsulCallers& callers;
  bool has_auth;
  const HttpRequest& request;
  const ConsulFilter& filter;
  const Visible& visible;
  RenderedParts& parts;
  uint64_t rebuilds;  // Registry's
  ConsulBudget& budget;
};

using ConsulVisitor = std::function<void(const v1::Instance& instance)>;

// The services that the path names, in any case.
inline RegistryScope NamedServices(const ConsulView& view) { return {"default", view.request.below, true}; }
// The same, but a visit may skip instances that lack one of the query's tags.
RegistryScope TaggedServices(const ConsulView& view);
bool HasAskedTags(const HttpRequest& request, const v1::Instance& instance);
// Visits the scope's visible instances whose nodes match ?node-meta.
void VisitSelected(const RegistryScope& scope, const ConsulView& view, const ConsulVisitor& visit);
// Visits one instance of each visible node that matches ?node-meta, by name. The caller's node always exists.
void VisitNodes(const ConsulView& view, const ConsulVisitor& visit);
// One visible instance of the node that the path names. This member's name stands for the caller's node.
std::optional<v1::Instance> NodeInPath(const ConsulView& view);

std::vector<const v1::Instance*> VisibleServicesOf(const ConsulView& view, const std::string& node);
// Sorts them as SortHolders() does.
ConsulInstances SortedFor(const Visible& visible, SharedId kind, ConsulInstances instances);
// Keeps one service for each ID while authentication is on.
ConsulInstances OnePerId(const ConsulView& view, ConsulInstances services);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_
