// Consul's HTTP API, on the client port and on ports of its own.
#include "server/api/shared/protocol.h"

#include "server/api/consul/consul_door.h"
#include "server/api/consul/consul_store.h"
#include "server/settings/ceilings.h"

namespace cairn::server {
namespace {

constexpr Setting kConsulPort{
    .name = "listen-consul-urls",
    .group = kMemberGroup,
    .placeholder = "URLS",
    .default_value = "",
    .description = "Addresses to serve Consul's HTTP API on, like http://127.0.0.1:8500; none: not opened",
    .scheme = "http",
    .serves = "Consul's clients"};

void RewordConsulRefusal(const Route& /*route*/, const RefusalText& refusal, HttpResponse* response) {
  const bool lacks_login = refusal.code == GrpcCode::kUnauthenticated;
  const bool has_bad_token = lacks_login && refusal.error != ClientError::kUserEmpty;
  *response = lacks_login || refusal.code == GrpcCode::kPermissionDenied
                  ? HttpResponse::Text(403, has_bad_token ? "ACL not found" : "Permission denied")
                  : HttpResponse::Text(response->status, refusal.text);
}

constexpr Dialect kConsulDialect{.name = "consul",
                                 .token_parameter = "token",
                                 .reword_refusal = RewordConsulRefusal,
                                 .serves_late_reads = true};

ConsulDoorOptions CatalogOptionsOf(const ApiContext& context, rpc::RequestWorker& worker,
                                   const std::string& address) {
  Kernel& kernel = context.kernel;
  return {.registry = &context.registry,
          .random = &context.random,
          .loop = &kernel.loop(),
          .worker = &worker,
          .self = kernel.self(),
          .name = context.options.name,
          .address = address,
          .datacenter = context.options.datacenter,
          .dns_urls = context.options.UrlsOf("listen-dns-urls"),
          .level = [&kernel] { return kernel.store_status().level(); },
          .members = [&kernel] { return kernel.Members(); },
          .leader = [&kernel] { return kernel.leader(); },
          .check = std::bind_front(&Kernel::Check, &kernel),
          .authorize = std::bind_front(&Kernel::Authorize, &kernel),
          .allows = std::bind_front(&Kernel::Allows, &kernel),
          .visible_services =
              [&kernel](const Caller& caller) { return kernel.VisibleTo(caller, internal::SERVICE_READ); },
          .auth_table = context.users,
          .leader_is_lost = context.LeaderIsLostCheck(),
          .max_blocking = MaxWaiting(context.options, ConsulDoorOptions().max_blocking)};
}

class ConsulApi final : public Api {
 public:
  explicit ConsulApi(std::shared_ptr<ConsulStore> store) : store_(std::move(store)) {}

  void AddMetrics(MetricFamilies* out) const override {
    const ConsulStoreStats stats = store_->stats();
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
    out->Counter("cairn_consul_wakes_total", "Looks of waiting queries that a change has caused.",
                 stats.wakes);
    out->Gauge("cairn_consul_held_reads", "Blocking queries on keys and sessions that wait at this member.",
               stats.held_reads);
  }

 private:
  const std::shared_ptr<ConsulStore> store_;
};

std::unique_ptr<Api> StartConsul(const ApiContext& context, Listeners& listeners) {
  const Options& options = context.options;
  const std::string address =
      MemberAddress(options.advertise_client_urls, options.initial_advertise_peer_urls);
  const auto catalog =
      std::make_shared<ConsulDoor>(CatalogOptionsOf(context, listeners.answer_worker(), address));
  catalog->SetLog(context.log);
  const auto store = std::make_shared<ConsulStore>(
      ConsulStoreOptions{.kernel = &context.kernel,
                         .listener = context.member,
                         .registry = &context.registry,
                         .random = &context.random,
                         .address = address,
                         .datacenter = options.datacenter,
                         .leader_is_lost = context.LeaderIsLostCheck(),
                         .max_blocking = MaxWaiting(options, ConsulStoreOptions().max_blocking),
                         .worker = &listeners.answer_worker()});
  for (HttpRouter* router : {&listeners.client_http(), &listeners.AddHttpPort(kConsulPort)}) {
    catalog->AddTo(*router);
    store->AddTo(*router);
  }
  return std::make_unique<ConsulApi>(store);
}

}  // namespace

extern const Protocol kConsulProtocol{
    .settings = {&kConsulPort, 1}, .dialect = &kConsulDialect, .start = StartConsul};

}  // namespace cairn::server
