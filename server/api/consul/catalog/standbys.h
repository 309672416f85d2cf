// Consul's API has no priorities, and few of its clients read weights. So health/service, from which callers
// choose, shows a standby as critical (common/instance/calls.h). The other routes show its own health.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_

#include <vector>

#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// One instance that matches a query of health/service.
struct HealthEntry {
  const v1::Instance* instance;
  bool node_passes;
  ConsulJson json;
  bool is_standby = false;
};

// Gives each standby a critical check. An instance stands by only for another entry of the same service that
// is at least as healthy. A caller that selects by tags, or that drops warnings, thus never loses its last
// instance.
void MarkConsulStandbys(std::vector<HealthEntry>& entries);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_
