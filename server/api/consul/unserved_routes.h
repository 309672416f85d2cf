// The routes of Consul's agent that cairn does not serve. They answer with the reason, because clients read
// 404 as "no such item".
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_UNSERVED_ROUTES_H_
#define CAIRN_SERVER_API_CONSUL_UNSERVED_ROUTES_H_

#include "server/wire/http/http_router.h"

namespace cairn::server {

void AddUnservedRoutes(HttpRouter& router);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_UNSERVED_ROUTES_H_
