// The body of PUT catalog/register.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REQUEST_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REQUEST_H_

#include <vector>

#include "absl/status/statusor.h"
#include "server/api/consul/shared/consul_instance.h"
#include "server/api/consul/shared/external_checks.h"
#include "server/api/consul/shared/node_record.h"

namespace cairn::server {

struct CatalogRequest {
  ConsulCaller node;  // with skip_node_update the address may be empty
  NodeDetails details;
  bool skip_node_update = false;
  const ConsulJson* service = nullptr;  // points into the body
  std::vector<ExternalCheck> checks;
};

// Returns INVALID_ARGUMENT with the cause.
absl::StatusOr<CatalogRequest> ParseCatalogRequest(const ConsulJson& body);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CATALOG_REQUEST_H_
