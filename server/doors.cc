#include "server/doors.h"

#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "server/api/admin/admin_service.h"
#include "server/api/admin/overview_service.h"
#include "server/api/admin/upgrade_service.h"
#include "server/api/config/grpc_door.h"
#include "server/api/gateway/gateway.h"
#include "server/api/metrics/health.h"
#include "server/api/metrics/metrics.h"
#include "server/api/registry/grpc_door.h"
#include "server/core/kernel/leader_needs.h"
#include "server/services/config/config_metrics.h"
#include "server/services/registry/registry_metrics.h"
#include "server/wire/http/http_router.h"
#include "server/wire/rpc/reflection.h"

namespace cairn::server {
namespace {

// What a request message may have beyond --max-request-bytes before the transport refuses it; etcd's value.
constexpr size_t kRequestOverheadBytes = 512 << 10;

// Stands for "never" in timers, which cannot hold an infinite time.
constexpr absl::Duration kTenYears = absl::Hours(10 * 365 * 24);

CheckTargets::Options CheckTargetsOf(const Options& options) {
  CheckTargets::Options targets;
  targets.listens_on_loopback_only = !options.ListensBeyondLoopback();
  targets.allowed = options.check_allow_cidr;
  targets.listening = options.AllListenUrls();
  return targets;
}

RegistryOptions RegistryOptionsOf(const Options& options, const CheckTargets& targets, MemberKernel& kernel,
                                  Random& random) {
  RegistryOptions registry;
  registry.allow_checks = [&targets, &kernel](const cairn::v1::Instance& instance) {
    return targets.Check(instance, kernel.store().level() >= storage::Level::kClientHabits);
  };
  registry.election_timeout = options.election_timeout;
  registry.pick_seed = random.Next();
  return registry;
}

ConfigOptions ConfigOptionsOf(std::function<void(const ConfigDeleted&)> on_deleted) {
  ConfigOptions config;
  config.on_deleted = std::move(on_deleted);
  config.wall_clock_ms = [] { return absl::ToUnixMillis(absl::Now()); };
  return config;
}

rpc::ServerOptions RpcOptions(const Options& options, const TellHttpLimit& on_limit) {
  rpc::ServerOptions rpc;
  rpc.max_receive_message_bytes = options.max_request_bytes + kRequestOverheadBytes;
  if (options.max_concurrent_streams != 0) rpc.max_concurrent_streams = options.max_concurrent_streams;
  rpc.on_stream_limit = [on_limit] {
    on_limit("client", "a connection has reached --max-concurrent-streams, so its further calls wait");
  };
  const auto or_never = [](absl::Duration time) { return time == absl::ZeroDuration() ? kTenYears : time; };
  rpc.min_client_ping_interval = options.grpc_keepalive_min_time;
  rpc.ping_after_idle = or_never(options.grpc_keepalive_interval);
  rpc.ping_timeout = or_never(options.grpc_keepalive_timeout);
  return rpc;
}

}  // namespace

Doors::Doors(const Options& options, const Dependencies& dependencies)
    : options_(options),
      tls_(dependencies.tls.clients()),
      check_targets_(CheckTargetsOf(options)),
      registry_(std::make_unique<RegistryService>(
          dependencies.kernel, dependencies.queries,
          RegistryOptionsOf(options, check_targets_, dependencies.kernel, dependencies.random))),
      config_(std::make_unique<ConfigService>(dependencies.kernel, dependencies.queries,
                                              ConfigOptionsOf(dependencies.on_config_deleted))),
      prober_(dependencies.loop, check_targets_),
      dns_({options.listen_dns_urls, options.dns_domain, options.dns_ttl, options.dns_rate_limit,
            options.datacenter},
           dependencies.loop.io(), dependencies.kernel, *registry_, dependencies.random),
      access_(options, {dependencies.kernel, dependencies.queries, dependencies.tls, dependencies.log,
                        [this] { return registry_->stats().services > 0; }}),
      http_doors_(options, dependencies.loop.io(), dependencies.kernel, *registry_, *config_,
                  dependencies.random),
      rpc_(dependencies.loop.io(), RpcOptions(options, dependencies.on_http_limit)) {
  HealthOptions health;
  health.floor_percent = options.health_floor_percent;
  health_checks_ = std::make_unique<HealthService>(
      health, HealthService::Dependencies{dependencies.kernel, *registry_, dependencies.random,
                                          check_targets_, prober_});

  EtcdDoorOptions etcd;
  etcd.random = &dependencies.random;
  etcd.max_request_bytes = options.max_request_bytes;
  etcd.election_timeout = options.election_timeout;
  etcd.slow_request_threshold = options.slow_request_threshold;
  etcd.on_slow_request = dependencies.on_slow_request;
  end_long_calls_ = RegisterEtcdServices(rpc_, dependencies.kernel, etcd);
  access_.RegisterServices(rpc_, etcd);

  AdminOptions admin;
  admin.kernel = &dependencies.kernel;
  admin.random = &dependencies.random;
  admin.syncs = &dependencies.syncs;
  admin.name = options.name;
  admin.data_dir = options.data_dir;
  admin.election_timeout = options.election_timeout;
  admin.security = [this] { return access_.State(); };
  RegisterAdminService(rpc_, admin);
  AskUpgrade ask_upgrade =
      RegisterUpgradeService(rpc_, dependencies.kernel, dependencies.queries, dependencies.upgrades);
  RegisterOverviewService(rpc_, admin, dependencies.queries, std::move(ask_upgrade), [this] {
    return rpc_.stats().calls_started + http_->stats().requests +
           http_doors_.registry_server().stats().requests + http_doors_.consul_server().stats().requests;
  });

  const auto needs = std::make_shared<LeaderNeeds>(dependencies.kernel, options.election_timeout);
  RegisterRegistryDoor(rpc_, *registry_, needs);
  RegisterConfigDoor(rpc_, *config_, needs);

  health_ = std::make_unique<rpc::HealthService>(rpc_);
  rpc::AddReflection(rpc_);

  HttpRouter router;
  auto metrics = std::make_shared<MetricsSources>();
  metrics->kernel = &dependencies.kernel;
  metrics->rpc = &rpc_;
  metrics->syncs = &dependencies.syncs;
  metrics->health = RegisterHealth(router, dependencies.kernel);
  metrics->data_dir = options.data_dir;
  metrics->more = dependencies.metrics;
  metrics->more.push_back([this](MetricFamilies* out) { access_.AddMetrics(out); });
  metrics->more.push_back([this](MetricFamilies* out) { AddRegistryMetrics(registry_->stats(), out); });
  metrics->more.push_back([this](MetricFamilies* out) { AddConfigMetrics(config_->stats(), out); });
  metrics->more.push_back([this](MetricFamilies* out) { health_checks_->AddMetrics(out); });
  metrics->more.push_back([this](MetricFamilies* out) { dns_.AddMetrics(out); });
  metrics->more.push_back([this](MetricFamilies* out) { http_doors_.AddMetrics(out); });
  RegisterVersion(router);
  http_doors_.AddTo(router);
  RegisterGateway(router, rpc_, dependencies.loop,
                  {options.enable_grpc_gateway, options.max_request_bytes + kRequestOverheadBytes});
  RegisterMetrics(router, metrics);
  http_ = std::make_unique<HttpServer>(dependencies.loop.io(), HttpServerOptions(), std::move(router));
  http_->SetOnLimit(
      [on_limit = dependencies.on_http_limit](std::string_view what) { on_limit("client", what); });
  http_doors_.SetOnLimit(dependencies.on_http_limit);
  http_doors_.SetLog(dependencies.log);
  metrics->http = {{"client", http_.get()},
                   {"registry", &http_doors_.registry_server()},
                   {"consul", &http_doors_.consul_server()}};

  HttpRouter metrics_router;
  RegisterHealth(metrics_router, dependencies.kernel);
  RegisterVersion(metrics_router);
  RegisterMetrics(metrics_router, metrics);
  metrics_http_ =
      std::make_unique<HttpServer>(dependencies.loop.io(), HttpServerOptions(), std::move(metrics_router));
  metrics_http_->SetOnLimit(
      [on_limit = dependencies.on_http_limit](std::string_view what) { on_limit("metrics", what); });
  if (!options.listen_metrics_urls.empty()) metrics->http.emplace_back("metrics", metrics_http_.get());

  rpc_.SetHttp1Handler([http = http_.get()](wire::Socket socket, std::string read_so_far) {
    http->Take(std::move(socket), std::move(read_so_far));
  });

  access_.Guard(rpc_);
  access_.Guard("client", *http_);
  access_.Guard("registry", http_doors_.registry_server());
  access_.Guard("consul", http_doors_.consul_server());
  access_.Guard("metrics", *metrics_http_);
}

absl::Status Doors::Listen(const rpc::TcpListener::OnTurnedAway& on_turned_away) {
  if (absl::Status audit = access_.StartAuditLog(); !audit.ok()) return audit;
  absl::Status status =
      ListenOn(rpc_, options_.listen_client_urls, "clients", "--listen-client-urls", tls_, on_turned_away);
  if (status.ok()) status = http_doors_.Listen(tls_, on_turned_away);
  if (status.ok()) {
    status = ListenOn(*http_, options_.listen_client_http_urls, "HTTP clients", "--listen-client-http-urls",
                      tls_, on_turned_away);
  }
  if (status.ok()) {
    status = ListenOn(*metrics_http_, options_.listen_metrics_urls, "metrics", "--listen-metrics-urls", tls_,
                      on_turned_away);
  }
  return status.ok() ? dns_.Listen(on_turned_away) : status;
}

void Doors::Close(absl::Duration grace, absl::AnyInvocable<void()> done) {
  health_->SetServing("", false);
  end_long_calls_();
  dns_.Stop();
  health_checks_->Stop();
  registry_->Stop();
  config_->Stop();
  closed_ = std::move(done);
  const auto one_done = [this] {
    if (--open_servers_ == 0) closed_();
  };
  http_doors_.Stop(grace, one_done);
  http_->Stop(grace, one_done);
  metrics_http_->Stop(grace, one_done);
  rpc_.Shutdown(grace, one_done);
}

}  // namespace cairn::server
