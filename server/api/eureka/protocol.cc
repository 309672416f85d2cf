// Eureka's REST API, on ports of its own.
#include "server/api/shared/protocol.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/api/eureka/reads.h"
#include "server/api/eureka/writes.h"
#include "server/api/shared/spring_probes.h"

namespace cairn::server {
namespace {

constexpr Setting kEurekaPort{
    .name = "listen-eureka-urls",
    .group = "Eureka",
    .placeholder = "URLS",
    .default_value = "",
    .description = "Addresses to serve Eureka's API on, like http://127.0.0.1:8761; none: not opened",
    .scheme = "http",
    .serves = "Eureka's clients"};
constexpr Setting kEurekaDeltaRetention{
    .name = "eureka-delta-retention",
    .group = "Eureka",
    .placeholder = "DURATION",
    .default_value = "3m",
    .description = "How long a delta shows a change. Keep it above the time between a client's fetches",
    .min = 100,
    .max = 3'600'000};
constexpr Setting kEurekaSettings[] = {kEurekaPort, kEurekaDeltaRetention};

constexpr Dialect kEurekaDialect{.name = "eureka"};

// It holds all the metadata that the registry allows.
constexpr size_t kMaxInstanceBytes = 128 << 10;

class EurekaApi final : public Api {
 public:
  EurekaApi(const ApiContext& context, rpc::RequestWorker& worker)
      : reads_(context, worker, context.options.of_protocols.Duration(kEurekaDeltaRetention)),
        writes_(context, reads_) {
    if (!context.options.UrlsOf(kEurekaPort.name).empty()) reads_.Follow();
  }

  void AddRoutes(HttpRouter& router, const std::string& base) {
    using eureka::Reads;
    using eureka::Writes;
    const auto read = [&](const char* path, Rule rule, auto handler) {
      router.Add("GET", base + path, {rule, kReadsWithoutQuorum}, std::bind_front(handler, &reads_));
    };
    read("/apps", Rule::kServiceList, &Reads::GetApplications);
    read("/apps/", Rule::kServiceList, &Reads::GetApplications);
    read("/apps/delta", Rule::kServiceList, &Reads::GetDelta);
    read("/apps/*", Rule::kServiceRead, &Reads::GetApplication);
    read("/instances/*", Rule::kServiceList, &Reads::GetInstance);
    read("/vips/*", Rule::kServiceList, &Reads::GetVip);
    read("/svips/*", Rule::kServiceList, &Reads::GetSecureVip);
    const std::string apps = base + "/apps/*";
    router.Add("POST", apps, Rule::kServiceWrite, std::bind_front(&Writes::Post, &writes_),
               kMaxInstanceBytes);
    router.Add("PUT", apps, {Rule::kServiceWrite, kNeverLimited}, std::bind_front(&Writes::Put, &writes_));
    router.Add("DELETE", apps, {Rule::kServiceWrite, kNeverLimited},
               std::bind_front(&Writes::Delete, &writes_));
  }

  void AddMetrics(MetricFamilies* out) const override {
    writes_.AddMetrics(out);
    reads_.AddMetrics(out);
  }

 private:
  eureka::Reads reads_;
  eureka::Writes writes_;
};

std::unique_ptr<Api> StartEureka(const ApiContext& context, Listeners& listeners) {
  auto api = std::make_unique<EurekaApi>(context, listeners.answer_worker());
  HttpRouter& router = listeners.AddHttpPort(kEurekaPort);
  for (const char* base : {"/eureka", "/eureka/v2"}) api->AddRoutes(router, base);
  AddSpringProbes(router, [&context](ProbeDone done) {
    v1::ReadOptions any_age;
    any_age.set_stale(true);
    context.registry.Barrier(context.member, any_age,
                             [done = std::move(done)](const auto& header) mutable { done(header.ok()); });
  });
  return api;
}

}  // namespace

extern const Protocol kEurekaProtocol{
    .settings = kEurekaSettings, .dialect = &kEurekaDialect, .start = StartEureka};

}  // namespace cairn::server
