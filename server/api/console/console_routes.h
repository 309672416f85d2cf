// Serves the web console's files at /console. The page itself calls only public APIs.
//
// Thread safety: the handlers run on the core loop's thread and keep no state.
#ifndef CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_
#define CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_

#include <functional>

#include "server/wire/http/http_router.h"
#include "storage/auth/auth_table.h"

namespace cairn::server {

void RegisterConsole(HttpRouter& router, const std::function<const storage::AuthTable&()>& users);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSOLE_CONSOLE_ROUTES_H_
