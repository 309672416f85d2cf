// Consul's API has no priorities, and few of its clients read weights. So health/service, from which callers
// choose, shows a standby as critical (common/instance/calls.h). The other routes show its own health.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_

#include <vector>

#include "server/api/consul/shared/consul_instance.h"
#include "server/api/shared/rendered_parts.h"

namespace cairn::server {

// One instance that matches a query of health/service.
struct HealthEntry {
  const v1::Instance* instance;
  bool node_passes;
  RenderedParts::Text text;
  bool is_standby = false;
};

// Sets `is_standby`. An instance stands by only for another entry of the same service that
// is at least as healthy. A caller that selects by tags, or that drops warnings, thus never loses its last
// instance.
void MarkConsulStandbys(std::vector<HealthEntry>& entries);

// Such an entry gets the result of ShowRank() instead of its text.
bool HasOwnRank(const HealthEntry& entry);
// Gives a standby a critical check, and any other instance a weight.
ConsulJson ShowRank(const HealthEntry& entry, ConsulJson json);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_STANDBYS_H_
