#include "server/frontend.h"

#include <functional>
#include <memory>
#include <utility>

#include "absl/time/clock.h"
#include "server/guard_instances.h"
#include "server/protocols.h"
#include "server/services/config/config_metrics.h"
#include "server/services/health/check_findings.h"
#include "server/services/registry/registry_metrics.h"

namespace cairn::server {
namespace {

CheckTargets::Options CheckTargetsOf(const Options& options) {
  CheckTargets::Options targets;
  targets.listens_on_loopback_only = !options.ListensBeyondLoopback();
  targets.allowed = options.check_allow_cidr;
  targets.listening = options.AllListenUrls();
  return targets;
}

int64_t WallClockMs() { return absl::ToUnixMillis(absl::Now()); }

RegistryOptions RegistryOptionsOf(const Options& options, const CheckTargets& targets,
                                  const Frontend::Dependencies& member, LogLimiter& conflict_lines) {
  MemberKernel& kernel = member.kernel;
  RegistryOptions registry;
  registry.allow_checks = [&targets](const cairn::v1::Instance& instance) { return targets.Check(instance); };
  registry.election_timeout = options.election_timeout;
  registry.pick_seed = member.random.Next();
  registry.wall_clock_ms = WallClockMs;
  registry.on_conflict = [&kernel, &log = member.log,
                          &conflict_lines](const IdConflicts::Conflict& conflict) {
    if (!conflict_lines.Allow(kernel.loop().Now())) return;
    log.Warn("give each program its own instance id",
             {{"problem", conflict.Text()}, {"suppressed", conflict_lines.TakeSuppressed()}});
  };
  return registry;
}

std::optional<PrometheusClient> PrometheusOf(const PrometheusOptions& options, Loop& loop) {
  if (!options.url.has_value()) return std::nullopt;
  return std::make_optional<PrometheusClient>(
      loop, PrometheusClient::Options{*options.url, options.ca_file, options.authorization_file,
                                      options.tenant, ProxySettings::ForHttps()});
}

// `health` need not be constructed yet, because only a timer uses it.
ConfigOptions ConfigOptionsOf(const SecretKeysInUse& secret_keys, const Registry& registry,
                              const HealthService* health, std::optional<PrometheusClient>& prometheus,
                              Logger& log) {
  ConfigOptions config;
  config.find_instance = std::bind_front(&GuardInstances::Find, std::make_shared<GuardInstances>(registry));
  config.visit_instances = [&registry](const WatchedService& name, const InstanceVisitor& visit) {
    registry.Visit({std::string(NamespaceOrDefault(name.name_space)), name.service},
                   [&visit](const v1::Instance& instance) {
                     visit(instance.id(), instance.address(), HealthOf(instance));
                     return true;
                   });
  };
  config.has_overdue_instances = [health](const WatchedService& name) {
    return health->HasOverdue({std::string(NamespaceOrDefault(name.name_space)), name.service});
  };
  if (prometheus.has_value()) config.ask_metric = std::bind_front(&PrometheusClient::Ask, &*prometheus);
  config.secret_keys = &secret_keys;
  config.on_deleted = [&log](const ConfigDeleted& deleted) {
    log.Info("a configuration was deleted",
             {{"namespace", deleted.name_space}, {"release", deleted.release}, {"author", deleted.author}});
  };
  config.wall_clock_ms = WallClockMs;
  return config;
}

KeyFetcher::Options KeyFetcherOptionsOf(const SecurityOptions& security) {
  return {security.issuer_token_file, security.issuer_cert_file, security.issuer_key_file,
          ProxySettings::ForHttps()};
}

// No configuration has a blank in its name, so no read of a configuration opens a client secret.
ClientSecrets ClientSecretsOf(const SecretKeys& keys) {
  const auto place = [](const internal::IssuerRecord& issuer) { return "issuer " + issuer.name(); };
  const auto item_of = [](const internal::IssuerRecord& issuer) {
    v1::ConfigItem item;
    item.set_key("client secret");
    item.set_ciphertext(issuer.client_secret());
    return item;
  };
  return {.encrypt =
              [&keys, place, item_of](const internal::IssuerRecord& issuer, const std::string& secret) {
                if (keys.empty()) return std::string();
                v1::ConfigItem item = item_of(issuer);
                item.set_value(secret);
                keys.EncryptComparably(place(issuer), &item);
                return item.ciphertext();
              },
          .decrypt =
              [&keys, place, item_of](const internal::IssuerRecord& issuer) {
                return keys.Decrypt(place(issuer), item_of(issuer));
              }};
}

void AddIdConflicts(const IdConflicts& conflicts, const Visible& visible, absl::Duration now,
                    v1::DiagnoseResponse* out) {
  int left = 10;
  for (const IdConflicts::Conflict* conflict : conflicts.All(now)) {
    if (!visible.Service(conflict->name.name_space, conflict->name.service) || left-- <= 0) continue;
    v1::Finding& finding = *out->add_findings();
    finding.set_severity(v1::Finding::WARNING);
    finding.set_check("instance-id");
    finding.set_text(conflict->Text());
    finding.set_next_step(
        "give each program its own id. Without one, the libraries use its address and port");
  }
}

v1::Finding JudgeStray(const std::string& peer_url) {
  v1::Finding finding;
  finding.set_severity(v1::Finding::WARNING);
  finding.set_check("stray");
  finding.set_text(
      absl::StrCat("the member at ", peer_url,
                   " has data of another cluster, such as the one before a recovery or a restore"));
  finding.set_next_step(
      "its clients may get old data. If this cluster lacks data, that member may have the last copy: see "
      "cairn recover. Otherwise stop the member and empty its data directory; outside a member set, add it "
      "again");
  return finding;
}

}  // namespace

Frontend::Frontend(const Options& options, const Dependencies& member)
    : add_metrics_(member.add_metrics),
      strays_(member.strays),
      judge_files_(member.judge_files),
      journal_({member.loop, member.log, options.opened_dir, member.kernel.cluster_id(),
                member.kernel.self().value(), WallClockMs}),
      check_targets_(CheckTargetsOf(options)),
      registry_(member.kernel, member.queries,
                RegistryOptionsOf(options, check_targets_, member, conflict_lines_)),
      prometheus_(PrometheusOf(options.prometheus, member.loop)),
      config_(member.kernel, member.queries,
              ConfigOptionsOf(member.secret_keys, registry_, &health_checks_, prometheus_, member.log)),
      prober_(member.loop, check_targets_),
      health_checks_({.floor_percent = options.health_floor_percent,
                      .floor_is_explicit = options.health_floor_is_explicit,
                      .max_expiry_delay = options.max_expiry_delay},
                     {member.kernel, registry_, member.random, check_targets_, prober_}),
      history_({member.kernel, registry_, *health_checks_.expiries(), journal_}),
      recorder_({member.kernel, registry_, config_, journal_, member.log,
                 std::bind_front(&Troubles::OnInstanceEvent, &troubles_)}),
      troubles_({member.kernel, registry_, config_, journal_}),
      member_names_(member.loop, check_targets_),
      key_fetcher_(member.loop, std::bind_front(&CheckTargets::CheckVerified, &check_targets_),
                   KeyFetcherOptionsOf(options.security)),
      access_(options, {member.kernel, member.queries, journal_, member.tls, member.log,
                        [this] { return registry_.stats().services > 0; }, [this] { listeners_.Recheck(); },
                        std::bind_front(&KeyFetcher::Fetch, &key_fetcher_),
                        ClientSecretsOf(member.secret_keys.keys), member.holds}),
      context_{.options = options,
               .kernel = member.kernel,
               .registry = registry_,
               .history = history_,
               .config = config_,
               .journal = journal_,
               .journal_exchange = recorder_.exchange(),
               .troubles = troubles_,
               .random = member.random,
               .log = member.log,
               .leader_needs = std::make_shared<LeaderNeeds>(member.kernel, options.election_timeout),
               .member = MemberKernel::own(),
               .users = [&kernel = member.kernel]() -> const storage::AuthTable& {
                 return kernel.rights().table();
               },
               .level = [&kernel = member.kernel] { return kernel.store().level(); },
               .usage = access_.usage(),
               .queries = member.queries,
               .upgrades = member.upgrades,
               .holds = member.holds,
               .syncs = member.syncs,
               .security = [this] { return access_.State(); },
               .add_metrics = [this](MetricFamilies* out) { AddMetrics(out); },
               .add_named_metrics = std::bind_front(&Troubles::AddMetrics, &troubles_),
               .add_findings = std::bind_front(&Frontend::AddFindings, this)},
      listeners_({options, member.loop, member.tls.clients(), access_.gate(), member.log}) {
  access_.RegisterServices(context_, listeners_.grpc());
  for (const Protocol* protocol : Protocols()) {
    listeners_.UseDialect(*protocol->dialect);
    if (std::unique_ptr<Api> api = protocol->start(context_, listeners_)) apis_.push_back(std::move(api));
  }
}

absl::Status Frontend::Open() {
  journal_.Load();
  const absl::Status audit = access_.StartAuditLog();
  return audit.ok() ? listeners_.Open() : audit;
}

void Frontend::Close(absl::Duration grace, absl::AnyInvocable<void()> done) {
  for (const std::unique_ptr<Api>& api : apis_) api->Stop();
  health_checks_.Stop();
  registry_.Stop();
  config_.Stop();
  listeners_.Stop(grace, std::move(done));
}

void Frontend::AddFindings(const Caller& caller, v1::DiagnoseResponse* out, std::function<void()> done) {
  for (const std::string& url : strays_()) *out->add_findings() = JudgeStray(url);
  if (const std::optional<v1::Finding> files = judge_files_()) *out->add_findings() = *files;
  AddCheckFindings(context_.options.name, context_.kernel.self(), health_checks_.stats(), out);
  AddIdConflicts(registry_.conflicts(), context_.kernel.VisibleTo(caller, internal::SERVICE_READ).Untracked(),
                 context_.kernel.loop().Now(), out);
  const auto left = std::make_shared<size_t>(apis_.size() + 1);
  const std::function<void()> one_done = [left, done = std::move(done)] {
    if (--*left == 0) done();
  };
  for (const std::unique_ptr<Api>& api : apis_) api->AddFindings(caller, out, one_done);
  context_.holds.CollectFindings([out, one_done](std::vector<v1::Finding> findings) {
    for (v1::Finding& finding : findings) *out->add_findings() = std::move(finding);
    one_done();
  });
}

void Frontend::AddMetrics(MetricFamilies* out) const {
  add_metrics_(out);
  access_.AddMetrics(out);
  AddRegistryMetrics(registry_.stats(), out);
  out->Gauge("cairn_registry_history_bytes", "Memory that the history of services takes at this member.",
             history_.bytes());
  AddConfigMetrics(config_.stats(), out);
  health_checks_.AddMetrics(out);
  for (const std::unique_ptr<Api>& api : apis_) api->AddMetrics(out);
}

}  // namespace cairn::server
