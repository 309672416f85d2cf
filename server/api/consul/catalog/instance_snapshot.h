// Some instances of the registry as they were at one revision, so that a worker can write an answer from
// them.
//
// Thread safety: one thread at a time. The snapshot shares its instances with the catalog, which never
// changes an instance.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_INSTANCE_SNAPSHOT_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_INSTANCE_SNAPSHOT_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/services/registry/catalog.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class InstanceSnapshot final : public InstanceSource {
 public:
  // Builds the indexes, so call it on the worker. An instance may be listed several times. A scope must name
  // its namespace.
  explicit InstanceSnapshot(std::vector<CatalogInstancePtr> instances);

  void Visit(const RegistryScope& scope,
             const std::function<bool(const v1::Instance&)>& visit) const override;
  void VisitNode(const std::string& name_space, const std::string& node,
                 const std::function<bool(const v1::Instance&)>& visit) const override;

 private:
  using Named = std::pair<std::string_view, const v1::Instance*>;
  struct OfNamespace {
    std::vector<Named> by_service;       // and then by id
    mutable std::vector<Named> by_node;  // and then as `by_service`. It is made when it is first needed.
  };

  static void VisitNamed(const std::vector<Named>& sorted, std::string_view name,
                         const std::function<bool(const v1::Instance&)>& visit);

  const std::vector<CatalogInstancePtr> instances_;
  std::map<std::string_view, OfNamespace> namespaces_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_INSTANCE_SNAPSHOT_H_
