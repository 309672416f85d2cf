// Consul's HTTP API, on the client port and on ports of its own.
#include "server/api/shared/protocol.h"

#include "server/api/consul/consul_door.h"
#include "server/api/consul/hosts/host_routes.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/keys/lock_findings.h"
#include "server/api/consul/registrations/bridge_findings.h"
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

constexpr Setting kConsulProxies{
    .name = "consul-proxies",
    .group = kMemberGroup,
    .placeholder = "NETWORKS",
    .default_value = "",
    .description =
        "Addresses or networks of the load balancers before Consul's API; their X-Forwarded-For names a "
        "caller's node, and without it they all count as the first",
    .check = [](const std::string& text) { return ParseCidrs(text).status(); }};
constexpr Setting kConsulSettings[] = {kConsulPort, kConsulProxies};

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
                                 .serves_late_reads = true,
                                 .merges_slashes = true};

ConsulDoorOptions CatalogOptionsOf(const ApiContext& context, rpc::RequestWorker& worker,
                                   const ConsulCallers& callers) {
  Kernel& kernel = context.kernel;
  return {.registry = &context.registry,
          .random = &context.random,
          .loop = &kernel.loop(),
          .worker = &worker,
          .log = &context.log,
          .self = kernel.self(),
          .name = context.options.name,
          .callers = callers,
          .datacenter = context.options.datacenter,
          .dns_urls = context.options.UrlsOf("listen-dns-urls"),
          .members = [&kernel] { return kernel.Members(); },
          .leader = [&kernel] { return kernel.leader(); },
          .check = std::bind_front(&Kernel::Check, &kernel),
          .authorize = std::bind_front(&Kernel::Authorize, &kernel),
          .allows = std::bind_front(&Kernel::Allows, &kernel),
          .visible_services =
              [&kernel](const Caller& caller) { return kernel.VisibleTo(caller, internal::SERVICE_READ); },
          .auth_table = context.users,
          .leader_is_lost = context.LeaderIsLostCheck(),
          .age = std::bind_front(&Kernel::StateAgeBound, &kernel),
          .revision = [&kernel] { return kernel.store_status().revision(); },
          .max_blocking = MaxWaiting(context.options, ConsulDoorOptions().max_blocking)};
}

class ConsulApi final : public Api {
 public:
  ConsulApi(const ApiContext& context, std::shared_ptr<ConsulDoor> catalog,
            std::shared_ptr<ConsulStore> store)
      : context_(context), catalog_(std::move(catalog)), store_(std::move(store)) {}

  void AddFindings(const Caller& caller, v1::DiagnoseResponse* out, std::function<void()> done) override {
    Kernel& kernel = context_.kernel;
    AddProxyFinding(catalog_->unknown_proxies().Recent(kernel.loop().Now()), out);
    if (!IsCurrent()) return done();
    const Visible visible = kernel.VisibleTo(caller, internal::SERVICE_READ).Untracked();
    AddServiceFindings(context_.registry, visible, out);
    AddBridgeFindings(context_.registry, visible, out);
    AddLockFindings({kernel, context_.member, context_.options.advertise_client_urls.front().ToString(),
                     context_.users().enabled()},
                    caller, out, std::move(done));
  }

  void AddMetrics(MetricFamilies* out) const override {
    AddBridgeMetrics(IsCurrent() ? &context_.registry : nullptr, out);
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
  // A member that is behind would name what others have long removed.
  bool IsCurrent() const {
    return context_.registry.ready() && context_.kernel.StateAgeBound() < kConsulMaxAge;
  }

  const ApiContext& context_;
  const std::shared_ptr<ConsulDoor> catalog_;
  const std::shared_ptr<ConsulStore> store_;
};

std::unique_ptr<Api> StartConsul(const ApiContext& context, Listeners& listeners) {
  const Options& options = context.options;
  const ConsulCallers callers(
      MemberAddress(options.advertise_client_urls, options.initial_advertise_peer_urls),
      *ParseCidrs(options.of_protocols.Text(kConsulProxies)));
  const auto catalog =
      std::make_shared<ConsulDoor>(CatalogOptionsOf(context, listeners.answer_worker(), callers));
  const auto store = std::make_shared<ConsulStore>(
      ConsulStoreOptions{.kernel = &context.kernel,
                         .listener = context.member,
                         .registry = &context.registry,
                         .random = &context.random,
                         .callers = callers,
                         .datacenter = options.datacenter,
                         .leader_is_lost = context.LeaderIsLostCheck(),
                         .max_blocking = MaxWaiting(options, ConsulStoreOptions().max_blocking),
                         .worker = &listeners.answer_worker()});
  const auto hosts = std::make_shared<HostRoutes>(catalog->options(), store, context.kernel, context.member);
  for (HttpRouter* router : {&listeners.client_http(), &listeners.AddHttpPort(kConsulPort)}) {
    catalog->AddTo(*router);
    store->AddTo(*router);
    hosts->AddTo(*router);
  }
  return std::make_unique<ConsulApi>(context, catalog, store);
}

}  // namespace

extern const Protocol kConsulProtocol{
    .settings = kConsulSettings, .dialect = &kConsulDialect, .start = StartConsul};

}  // namespace cairn::server
