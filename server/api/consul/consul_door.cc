#include "server/api/consul/consul_door.h"

#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/registrations/agent_registrations.h"
#include "server/api/consul/registrations/catalog_registration.h"
#include "server/api/consul/registrations/check_reports.h"
#include "server/api/consul/registrations/maintenance.h"
#include "server/api/consul/unserved_routes.h"

namespace cairn::server {

ConsulDoor::ConsulDoor(const ConsulDoorOptions& options)
    : options_(std::make_shared<const ConsulDoorOptions>(options)) {
  reader_ = std::make_shared<ConsulReader>(options_);
  agent_ = std::make_shared<AgentRegistrations>(options_);
  catalog_ = std::make_shared<CatalogRegistrations>(options_);
  reports_ = std::make_shared<CheckReports>(options_);
}

void ConsulDoor::AddTo(HttpRouter& router) {
  AddCatalogReads(router, *reader_);
  AddHealthReads(router, *reader_);
  agent_->AddTo(router);
  catalog_->AddTo(router);
  AddMaintenanceRoutes(router, options_);
  reports_->AddTo(router);
  AddAgentReads(router, *reader_, options_);
  AddStatusRoutes(router, options_);
  AddEventRoutes(router, reader_, options_);
  AddAclRoutes(router, options_);
  AddUnservedRoutes(router);
}

const UnknownProxies& ConsulDoor::unknown_proxies() const { return agent_->unknown_proxies(); }

}  // namespace cairn::server
