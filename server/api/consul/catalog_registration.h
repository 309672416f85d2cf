// PUT catalog/register and catalog/deregister: a node, a service of it and external checks. The node and each
// service are stored in an instance of their own.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_REGISTRATION_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_REGISTRATION_H_

#include <memory>
#include <utility>

#include "server/api/consul/field_review.h"
#include "server/api/consul/instance_changes.h"

namespace cairn::server {

class CatalogRegistrations final : public std::enable_shared_from_this<CatalogRegistrations> {
 public:
  CatalogRegistrations(const ConsulOptionsPtr& options, std::shared_ptr<InstanceChanges> changes)
      : options_(options), lookup_(options), changes_(std::move(changes)), fields_(options) {}

  void AddTo(HttpRouter& router);

 private:
  struct CatalogPlan;

  void RegisterCatalog(const HttpRequest& request, HttpReply reply);
  // Needs a current view. Validates the request and changes nothing.
  absl::StatusOr<CatalogPlan> PlanCatalog(const Caller& caller, const ConsulJson& body) const;
  // Writes one instance at a time. After a failure, repeating the request completes it.
  void ApplyCatalog(const Caller& caller, CatalogPlan plan, ConsulFinished done);
  void DeregisterCatalog(const HttpRequest& request, HttpReply reply);

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
  const std::shared_ptr<InstanceChanges> changes_;
  FieldReview fields_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_REGISTRATION_H_
