// PUT catalog/register and catalog/deregister: a node, a service of it and external checks. The node and each
// service are stored in an instance of their own.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REGISTRATION_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REGISTRATION_H_

#include <memory>
#include <string>

#include "server/api/consul/registrations/field_review.h"
#include "server/api/consul/registrations/instance_changes.h"

namespace cairn::server {

class CatalogRegistrations final : public std::enable_shared_from_this<CatalogRegistrations> {
 public:
  explicit CatalogRegistrations(const ConsulOptionsPtr& options)
      : options_(options), lookup_(options), fields_(options) {}

  void AddTo(HttpRouter& router);

 private:
  void RegisterCatalog(const HttpRequest& request, HttpReply reply);
  absl::Status PlanCatalog(const ConsulJson& body, InstanceChanges& changes) const;
  void DeregisterCatalog(const HttpRequest& request, HttpReply reply);
  // Without `service_id`, it removes the whole node.
  absl::Status PlanRemoval(const std::string& asked_node, const std::string& service_id,
                           InstanceChanges& changes) const;

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
  FieldReview fields_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REGISTRATION_H_
