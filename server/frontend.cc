#include "server/frontend.h"

#include <utility>

#include "absl/time/clock.h"
#include "server/protocols.h"
#include "server/services/config/config_metrics.h"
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

ConfigOptions ConfigOptionsOf(const SecretKeysInUse& secret_keys, Logger& log) {
  ConfigOptions config;
  config.secret_keys = &secret_keys;
  config.on_deleted = [&log](const ConfigDeleted& deleted) {
    log.Info("a configuration was deleted",
             {{"namespace", deleted.name_space}, {"release", deleted.release}, {"author", deleted.author}});
  };
  config.wall_clock_ms = [] { return absl::ToUnixMillis(absl::Now()); };
  return config;
}

}  // namespace

Frontend::Frontend(const Options& options, const Dependencies& member)
    : add_metrics_(member.add_metrics),
      check_targets_(CheckTargetsOf(options)),
      registry_(member.kernel, member.queries,
                RegistryOptionsOf(options, check_targets_, member.kernel, member.random)),
      config_(member.kernel, member.queries, ConfigOptionsOf(member.secret_keys, member.log)),
      prober_(member.loop, check_targets_),
      health_checks_({.floor_percent = options.health_floor_percent,
                      .floor_is_explicit = options.health_floor_is_explicit},
                     {member.kernel, registry_, member.random, check_targets_, prober_}),
      key_fetcher_(member.loop, check_targets_, options.security.issuer_token_file),
      access_(options, {member.kernel, member.queries, member.tls, member.log,
                        [this] { return registry_.stats().services > 0; }, [this] { listeners_.Recheck(); },
                        std::bind_front(&KeyFetcher::Fetch, &key_fetcher_)}),
      context_{.options = options,
               .kernel = member.kernel,
               .registry = registry_,
               .config = config_,
               .random = member.random,
               .log = member.log,
               .leader_needs = std::make_shared<LeaderNeeds>(member.kernel, options.election_timeout),
               .member = MemberKernel::own(),
               .users = [&kernel = member.kernel]() -> const storage::AuthTable& {
                 return kernel.rights().table();
               },
               .usage = access_.usage(),
               .queries = member.queries,
               .upgrades = member.upgrades,
               .syncs = member.syncs,
               .security = [this] { return access_.State(); },
               .add_metrics = [this](MetricFamilies* out) { AddMetrics(out); },
               .add_findings = std::bind_front(&Frontend::AddFindings, this)},
      listeners_({options, member.loop, member.tls.clients(), access_.gate(), member.log}) {
  access_.RegisterServices(context_, listeners_.grpc());
  for (const Protocol* protocol : Protocols()) {
    listeners_.UseDialect(*protocol->dialect);
    if (std::unique_ptr<Api> api = protocol->start(context_, listeners_)) apis_.push_back(std::move(api));
  }
}

absl::Status Frontend::Open() {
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
  const auto left = std::make_shared<size_t>(apis_.size() + 1);
  const std::function<void()> one_done = [left, done = std::move(done)] {
    if (--*left == 0) done();
  };
  for (const std::unique_ptr<Api>& api : apis_) api->AddFindings(caller, out, one_done);
  one_done();
}

void Frontend::AddMetrics(MetricFamilies* out) const {
  add_metrics_(out);
  access_.AddMetrics(out);
  AddRegistryMetrics(registry_.stats(), out);
  AddConfigMetrics(config_.stats(), out);
  health_checks_.AddMetrics(out);
  for (const std::unique_ptr<Api>& api : apis_) api->AddMetrics(out);
}

}  // namespace cairn::server
