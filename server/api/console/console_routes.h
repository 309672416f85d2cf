// Serves the web console's files at /console. The page itself calls only public APIs.
//
// Thread safety: the handlers run on the core loop's thread and keep no state.
#ifndef CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_
#define CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_

#include "server/wire/http/http_router.h"

namespace cairn::server {

void RegisterConsole(HttpRouter& router);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_
