// etcd's v3 API over gRPC.
#include "server/api/shared/protocol.h"

#include "server/api/etcd/door.h"
#include "server/api/etcd/etcd_error.h"

namespace cairn::server {
namespace {

class EtcdApi final : public Api {
 public:
  explicit EtcdApi(EndLongCalls end_long_calls) : end_long_calls_(std::move(end_long_calls)) {}
  void Stop() override { end_long_calls_(); }

 private:
  const EndLongCalls end_long_calls_;
};

std::unique_ptr<Api> StartEtcd(const ApiContext& context, Listeners& listeners) {
  return std::make_unique<EtcdApi>(
      RegisterEtcdServices(listeners.grpc(), context.kernel, EtcdOptionsOf(context)));
}

}  // namespace

EtcdDoorOptions EtcdOptionsOf(const ApiContext& context) {
  EtcdDoorOptions etcd;
  etcd.random = &context.random;
  etcd.max_request_bytes = context.options.max_request_bytes;
  etcd.election_timeout = context.options.election_timeout;
  etcd.slow_request_threshold = context.options.slow_request_threshold;
  etcd.on_slow_request = [&context, limiter = std::make_shared<LogLimiter>()](const SlowRequest& request) {
    if (!limiter->Allow(context.kernel.loop().Now())) return;
    context.log.Warn("slow request", {{"method", request.path},
                                      {"peer", request.peer},
                                      {"took", request.took},
                                      {"code", static_cast<int>(request.code)},
                                      {"not_logged", limiter->TakeSuppressed()}});
  };
  return etcd;
}

extern const Protocol kEtcdProtocol{.dialect = &kEtcdDialect, .start = StartEtcd};

}  // namespace cairn::server
