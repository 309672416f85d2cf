// Services as xDS resources for proxyless gRPC and Envoy, and cairn.v1.Xds.
#include "server/api/shared/protocol.h"

#include <functional>
#include <memory>

#include "server/api/xds/xds_server.h"
#include "server/api/xds/xds_status.h"

namespace cairn::server {
namespace {

constexpr Dialect kXdsDialect{"xds"};

class XdsApi final : public Api {
 public:
  XdsApi(const ApiContext& context, rpc::Server& grpc) : server_(context), status_(context, server_) {
    grpc.AddStream("/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources",
                   Rule::kServiceRead, std::bind_front(&XdsServer::Open, &server_));
    grpc.UseDialect(kCairnDialect);
    grpc.AddUnary<v1::GetXdsStatusRequest>("/cairn.v1.Xds/GetXdsStatus", Rule::kClusterRead,
                                           std::bind_front(&XdsStatus::Get, &status_));
  }

  void AddMetrics(MetricFamilies* out) const override { server_.AddMetrics(out); }
  void Stop() override { server_.Stop(); }

 private:
  XdsServer server_;
  XdsStatus status_;
};

std::unique_ptr<Api> StartXds(const ApiContext& context, Listeners& listeners) {
  return std::make_unique<XdsApi>(context, listeners.grpc());
}

}  // namespace

extern const Protocol kXdsProtocol{.dialect = &kXdsDialect, .start = StartXds};

}  // namespace cairn::server
