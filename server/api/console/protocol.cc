// The web console on the client port.
#include "server/api/shared/protocol.h"

#include "server/api/console/console_routes.h"

namespace cairn::server {
namespace {

std::unique_ptr<Api> StartConsole(const ApiContext& context, Listeners& listeners) {
  RegisterConsole(listeners.client_http(), context.users);
  return nullptr;
}

}  // namespace

extern const Protocol kConsoleProtocol{.start = StartConsole};

}  // namespace cairn::server
