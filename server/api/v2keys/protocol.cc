// etcd's v2 API on the client port.
#include "server/api/shared/protocol.h"

#include "server/api/v2keys/v2_door.h"
#include "server/settings/ceilings.h"

namespace cairn::server {
namespace {

void RewordV2Refusal(const Route& /*route*/, const RefusalText& refusal, HttpResponse* response) {
  if (refusal.code != GrpcCode::kPermissionDenied && refusal.code != GrpcCode::kUnauthenticated) return;
  response->status = 401;
  response->body = R"({"message":"Insufficient credentials"})";
}

constexpr Dialect kV2Dialect{.name = "v2", .reword_refusal = RewordV2Refusal};

struct V2Api final : Api {
  explicit V2Api(const V2DoorOptions& options) : routes(options) {}
  V2Door routes;
};

std::unique_ptr<Api> StartV2(const ApiContext& context, Listeners& listeners) {
  V2DoorOptions options{&context.kernel, context.member, context.options.name,
                        context.options.max_request_bytes};
  options.max_waiting = MaxWaiting(context.options, options.max_waiting);
  auto api = std::make_unique<V2Api>(options);
  api->routes.AddTo(listeners.client_http());
  return api;
}

}  // namespace

extern const Protocol kV2Protocol{.dialect = &kV2Dialect, .start = StartV2};

}  // namespace cairn::server
