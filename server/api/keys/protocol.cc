// Keys over plain HTTP, below /kv/.
#include "server/api/shared/protocol.h"

#include "server/api/keys/kv_door.h"
#include "server/settings/ceilings.h"

namespace cairn::server {
namespace {

std::unique_ptr<Api> StartKeys(const ApiContext& context, Listeners& listeners) {
  KvDoorOptions options;
  options.kernel = &context.kernel;
  options.max_value_bytes = context.options.max_request_bytes;
  options.max_waiting = MaxWaiting(context.options, options.max_waiting);
  const auto keys = std::make_shared<KvDoor>(options);
  for (HttpRouter* router : listeners.cairn_http()) keys->AddTo(*router);
  return nullptr;
}

}  // namespace

extern const Protocol kKeysProtocol{.start = StartKeys};

}  // namespace cairn::server
