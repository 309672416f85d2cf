// The routes of ConsulDoor that change nothing. Each function has its own source file.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_READ_ROUTES_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_READ_ROUTES_H_

#include <memory>

#include "server/api/consul/catalog/consul_reads.h"

namespace cairn::server {

using ConsulReaderPtr = std::shared_ptr<ConsulReader>;

void AddCatalogReads(HttpRouter& router, ConsulReader& reader);
void AddHealthReads(HttpRouter& router, ConsulReader& reader);
void AddAgentReads(HttpRouter& router, ConsulReader& reader, const ConsulOptionsPtr& options);
void AddEventRoutes(HttpRouter& router, const ConsulReaderPtr& reader, const ConsulOptionsPtr& options);
void AddStatusRoutes(HttpRouter& router, const ConsulOptionsPtr& options);
void AddAclRoutes(HttpRouter& router, const ConsulOptionsPtr& options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_READ_ROUTES_H_
