// The routes that put a service or the caller's whole node into maintenance.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_MAINTENANCE_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_MAINTENANCE_H_

#include "server/api/consul/shared/door_options.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

void AddMaintenanceRoutes(HttpRouter& router, const ConsulOptionsPtr& options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_MAINTENANCE_H_
