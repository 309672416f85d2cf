#include "server/http_doors.h"

#include <functional>

#include "server/api/config/config_routes.h"
#include "server/api/console/console_routes.h"
#include "server/api/consul/consul_door.h"
#include "server/api/metrics/health.h"
#include "server/api/registry/plain_registry.h"
#include "server/api/registry/registry_routes.h"
#include "server/core/kernel/leader_needs.h"

namespace cairn::server {
namespace {

// What is read then need not wait: it is answered with what this member has in the end.
std::function<bool()> LeaderIsLostAt(const Options& options, const Kernel& kernel) {
  return [&kernel, timeout = options.election_timeout] { return LeaderIsLost(kernel, timeout); };
}

void AddRegistry(HttpRouter& router, const Options& options, Kernel& kernel, Registry& registry) {
  RegisterPlainRegistry(
      router, registry, [&kernel] { return static_cast<bool>(kernel.leader()); },
      LeaderIsLostAt(options, kernel));
  RegisterRegistryRoutes(router, registry);
}

HttpRouter RegistryRouter(const Options& options, Kernel& kernel, Registry& registry, Config& config,
                          KvDoor& kv) {
  HttpRouter router(HttpRouter::Errors::kJson);
  AddRegistry(router, options, kernel, registry);
  RegisterConfigRoutes(router, config, options.max_request_bytes);
  kv.AddTo(router);
  RegisterHealth(router, kernel);
  RegisterVersion(router);
  return router;
}

std::shared_ptr<ConsulStore> MakeConsulStore(const Options& options, MemberKernel& kernel, Registry& registry,
                                             Random& random) {
  ConsulStoreOptions consul;
  consul.kernel = &kernel;
  consul.listener = kernel.own();
  consul.datacenter = options.datacenter;
  consul.registry = &registry;
  consul.random = &random;
  consul.address = MemberAddress(options.advertise_client_urls, options.initial_advertise_peer_urls);
  consul.leader_is_lost = LeaderIsLostAt(options, kernel);
  return std::make_shared<ConsulStore>(consul);
}

std::shared_ptr<ConsulDoor> MakeConsulDoor(const Options& options, MemberKernel& kernel, Registry& registry,
                                           Random& random) {
  ConsulDoorOptions consul;
  consul.registry = &registry;
  consul.random = &random;
  consul.loop = &kernel.loop();
  consul.self = kernel.self();
  consul.name = options.name;
  consul.address = MemberAddress(options.advertise_client_urls, options.initial_advertise_peer_urls);
  consul.datacenter = options.datacenter;
  consul.dns_urls = options.listen_dns_urls;
  consul.level = [&kernel] { return kernel.store_status().level(); };
  consul.members = [&kernel] { return kernel.Members(); };
  consul.leader = [&kernel] { return kernel.leader(); };
  consul.check = std::bind_front(&Kernel::Check, &kernel);
  consul.authorize = std::bind_front(&Kernel::Authorize, &kernel);
  consul.allows = std::bind_front(&Kernel::Allows, &kernel);
  consul.visible_services = [&kernel](const Caller& caller) {
    return kernel.VisibleTo(caller, internal::SERVICE_READ);
  };
  consul.auth_table = [&kernel]() -> const storage::AuthTable& { return kernel.rights().table(); };
  consul.leader_is_lost = LeaderIsLostAt(options, kernel);
  return std::make_shared<ConsulDoor>(consul);
}

HttpRouter ConsulRouter(ConsulDoor& door, ConsulStore& store) {
  HttpRouter router;
  door.AddTo(router);
  store.AddTo(router);
  return router;
}

std::shared_ptr<KvDoor> MakeKvDoor(const Options& options, Kernel& kernel) {
  KvDoorOptions kv;
  kv.kernel = &kernel;
  kv.max_value_bytes = options.max_request_bytes;
  return std::make_shared<KvDoor>(kv);
}

V2DoorOptions V2OptionsOf(const Options& options, MemberKernel& kernel) {
  V2DoorOptions v2;
  v2.kernel = &kernel;
  v2.listener = kernel.own();
  v2.name = options.name;
  v2.max_request_bytes = options.max_request_bytes;
  return v2;
}

// These ports are for waiting: a blocking query or a stream holds its connection.
HttpServerOptions WaitingOptions() {
  HttpServerOptions options;
  options.max_connections = 10'000;
  options.max_waiting = 9'000;
  return options;
}

}  // namespace

HttpDoors::HttpDoors(const Options& options, boost::asio::io_context& io, MemberKernel& kernel,
                     Registry& registry, Config& config, Random& random)
    : options_(options),
      kernel_(kernel),
      registry_(registry),
      config_(config),
      kv_(MakeKvDoor(options, kernel)),
      consul_(MakeConsulDoor(options, kernel, registry, random)),
      consul_store_(MakeConsulStore(options, kernel, registry, random)),
      v2_(V2OptionsOf(options, kernel)),
      registry_server_(io, WaitingOptions(), RegistryRouter(options, kernel, registry, config, *kv_)),
      consul_server_(io, WaitingOptions(), ConsulRouter(*consul_, *consul_store_)) {}

void HttpDoors::AddTo(HttpRouter& client_port) {
  AddRegistry(client_port, options_, kernel_, registry_);
  RegisterConfigRoutes(client_port, config_, options_.max_request_bytes);
  kv_->AddTo(client_port);
  v2_.AddTo(client_port);
  consul_->AddTo(client_port);
  consul_store_->AddTo(client_port);
  RegisterConsole(client_port);
}

void HttpDoors::AddMetrics(MetricFamilies* out) const {
  const ConsulStoreStats stats = consul_store_->stats();
  out->Counter(
      "cairn_consul_changes_total",
      "Puts, deletions, transactions and changes of sessions by Consul's API that this member proposed.",
      stats.changes);
  out->Counter("cairn_consul_renewals_total", "Renewals of Consul's sessions asked of this member.",
               stats.renewals);
  out->Counter(
      "cairn_consul_reads_total",
      "Reads of keys and sessions for Consul's API, those of waiting queries that looked again among them.",
      stats.reads);
  out->Counter("cairn_consul_wakes_total", "Looks of waiting queries that a change has caused.", stats.wakes);
  out->Gauge("cairn_consul_held_reads", "Blocking queries on keys and sessions that wait at this member.",
             stats.held_reads);
}

void HttpDoors::SetOnLimit(const TellHttpLimit& on_limit) {
  registry_server_.SetOnLimit([on_limit](std::string_view what) { on_limit("registry", what); });
  consul_server_.SetOnLimit([on_limit](std::string_view what) { on_limit("consul", what); });
}

absl::Status HttpDoors::Listen(wire::TlsEndpoint* tls, const rpc::TcpListener::OnTurnedAway& on_turned_away) {
  absl::Status status = ListenOn(registry_server_, options_.listen_registry_urls, "the registry",
                                 "--listen-registry-urls", tls, on_turned_away);
  if (!status.ok()) return status;
  return ListenOn(consul_server_, options_.listen_consul_urls, "Consul's clients", "--listen-consul-urls",
                  tls, on_turned_away);
}

void HttpDoors::Stop(absl::Duration grace, const std::function<void()>& one_done) {
  registry_server_.Stop(grace, one_done);
  consul_server_.Stop(grace, one_done);
}

}  // namespace cairn::server
