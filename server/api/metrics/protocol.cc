// /metrics, /version and the health pages.
#include "server/api/shared/protocol.h"

#include "server/api/metrics/health.h"
#include "server/api/metrics/metrics.h"

namespace cairn::server {
namespace {

constexpr Setting kMetricsPort{
    .name = "listen-metrics-urls",
    .group = kMemberGroup,
    .placeholder = "URLS",
    .default_value = "",
    .description =
        "Further addresses that serve only metrics and health, like http://127.0.0.1:2381; none: not opened",
    .scheme = "http",
    .serves = "metrics"};

std::unique_ptr<Api> StartMetrics(const ApiContext& context, Listeners& listeners) {
  const auto [client, registry] = listeners.cairn_http();
  HttpRouter* const own = &listeners.AddHttpPort(kMetricsPort, Listeners::HttpUse::kMonitoring);
  const auto sources = std::make_shared<MetricsSources>(
      MetricsSources{.kernel = &context.kernel,
                     .rpc = &listeners.grpc(),
                     .syncs = &context.syncs,
                     .health = RegisterHealth(*client, context.kernel),
                     .data_dir = context.options.opened_dir.path(),
                     .http = [&listeners] { return listeners.HttpServers(); },
                     .more = {context.add_metrics},
                     .for_caller = context.add_named_metrics});
  for (HttpRouter* router : {registry, own}) RegisterHealth(*router, context.kernel);
  for (HttpRouter* router : {client, registry, own}) RegisterVersion(*router);
  for (HttpRouter* router : {client, own}) RegisterMetrics(*router, sources);
  return nullptr;
}

}  // namespace

extern const Protocol kMetricsProtocol{.settings = {&kMetricsPort, 1}, .start = StartMetrics};

}  // namespace cairn::server
