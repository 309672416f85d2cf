#include "server/api/consul/consul_door.h"

#include "server/api/consul/agent_registrations.h"
#include "server/api/consul/catalog_registration.h"
#include "server/api/consul/check_reports.h"
#include "server/api/consul/maintenance.h"
#include "server/api/consul/read_routes.h"
#include "server/api/consul/unserved_routes.h"

namespace cairn::server {

ConsulDoor::ConsulDoor(const ConsulDoorOptions& options)
    : options_(std::make_shared<const ConsulDoorOptions>(options)) {
  const auto changes = std::make_shared<InstanceChanges>(options_);
  reader_ = std::make_shared<ConsulReader>(options_);
  agent_ = std::make_shared<AgentRegistrations>(options_, changes);
  catalog_ = std::make_shared<CatalogRegistrations>(options_, changes);
  reports_ = std::make_shared<CheckReports>(options_);
  maintenance_ = std::make_shared<ConsulMaintenance>(options_, changes);
}

void ConsulDoor::AddTo(HttpRouter& router) {
  AddCatalogReads(router, *reader_);
  AddHealthReads(router, *reader_);
  agent_->AddTo(router);
  catalog_->AddTo(router);
  maintenance_->AddTo(router);
  reports_->AddTo(router);
  AddAgentReads(router, *reader_, options_);
  AddStatusRoutes(router, options_);
  AddEventRoutes(router, reader_, options_);
  AddAclRoutes(router, options_);
  AddUnservedRoutes(router);
}

const UnknownProxies& ConsulDoor::unknown_proxies() const { return agent_->unknown_proxies(); }

}  // namespace cairn::server
