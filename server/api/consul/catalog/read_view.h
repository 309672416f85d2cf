// What one answer of Consul's catalog, health or agent routes is made from, and the lookups that they share.
//
// Thread safety: a worker may make an answer. A function that takes a view must therefore use nothing else of
// the member that can change.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_

#include <functional>
#include <optional>
#include <string>

#include "server/api/consul/catalog/consul_filter.h"
#include "server/api/consul/shared/node_lookup.h"
#include "server/api/shared/rendered_parts.h"

namespace cairn::server {

struct ConsulView {
  ConsulCaller caller() const { return callers.Of(request); }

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
};

using ConsulVisitor = std::function<void(const v1::Instance& instance)>;

// The services that the path names, in any case.
inline RegistryScope NamedServices(const ConsulView& view) { return {"default", view.request.below, true}; }
bool HasAskedTags(const HttpRequest& request, const v1::Instance& instance);
// Visits the scope's visible instances whose nodes match ?node-meta.
void VisitSelected(const RegistryScope& scope, const ConsulView& view, const ConsulVisitor& visit);
// Visits one instance of each visible node that matches ?node-meta, by name. The caller's node always exists.
void VisitNodes(const ConsulView& view, const ConsulVisitor& visit);
// One visible instance of the node that the path names. This member's name stands for the caller's node.
std::optional<v1::Instance> NodeInPath(const ConsulView& view);

ConsulInstances VisibleServicesOf(const ConsulView& view, const std::string& node);
// Sorts them as SortHolders() does.
ConsulInstances SortedFor(const Visible& visible, SharedId kind, ConsulInstances instances);
// Keeps one service for each ID while authentication is on.
ConsulInstances OnePerId(const ConsulView& view, ConsulInstances services);
// The node's services by ID.
ConsulJson ServicesJson(const std::string& node, const ConsulView& view);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_READ_VIEW_H_
