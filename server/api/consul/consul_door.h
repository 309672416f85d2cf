// Consul's HTTP API over the registry: agent, catalog, health, status and events. docs/reference/consul.md
// lists the paths. Each member is the agent of every caller, and a caller's address is its node
// (consul_instance.h).
//
// This class only assembles the reads of catalog/ and the writes of registrations/.
//
// Thread safety: the core loop's thread.
// Lifetime:      the routes keep the parts alive.
#ifndef CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_
#define CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_

#include <memory>

#include "server/api/consul/registrations/service_findings.h"
#include "server/api/consul/shared/door_options.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

class AgentRegistrations;
class CatalogRegistrations;
class CheckReports;
class ConsulReader;

class ConsulDoor {
 public:
  explicit ConsulDoor(const ConsulDoorOptions& options);

  // May be called for several ports.
  void AddTo(HttpRouter& router);
  const ConsulOptionsPtr& options() const { return options_; }
  const UnknownProxies& unknown_proxies() const;

 private:
  const ConsulOptionsPtr options_;
  std::shared_ptr<ConsulReader> reader_;
  std::shared_ptr<AgentRegistrations> agent_;
  std::shared_ptr<CatalogRegistrations> catalog_;
  std::shared_ptr<CheckReports> reports_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_
