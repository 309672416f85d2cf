// The lists of checks in Consul's answers.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_SHOWN_CHECKS_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_SHOWN_CHECKS_H_

#include <vector>

#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// The checks of a service or of a node's record, with their true status.
std::vector<ConsulJson> ShownChecks(const cairn::v1::Instance& instance);

// The checks of a service for clients that route by them. Those of a held instance agree with its held state
// (storage/tables/registry/service_floor.h), or the clients would drop the instance.
std::vector<ConsulJson> RoutingChecks(const cairn::v1::Instance& instance);

// Appends a passing serfHealth for the instance's node, unless `checks` has a check with that id.
void AddSerfHealth(const cairn::v1::Instance& instance, std::vector<ConsulJson>* checks, bool passes = true);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_SHOWN_CHECKS_H_
