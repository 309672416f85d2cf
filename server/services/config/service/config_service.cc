#include "server/services/config/service/config_service.h"

#include <algorithm>
#include <set>

#include "server/services/config/key_uses.h"

namespace cairn::server {

ConfigService::ConfigService(MemberKernel& kernel, MemberQueries& queries, const ConfigOptions& options)
    : store_(kernel, *this, options.wall_clock_ms),
      secrets_(kernel, options.secret_keys),
      runs_(kernel, options.find_instance),
      fetchers_(kernel.loop(), store_.catalog(), runs_, options.visit_instances),
      watches_(
          TableWatches::PortsOf(kernel), store_.catalog(), views_, secrets_,
          [this](storage::Revision revision, uint64_t age_ms) { return store_.Header(revision, age_ms); },
          runs_, std::bind_front(&CanaryPlaces::Claims, &places_), options.wall_clock_ms),
      clients_(store_, rights_, secrets_, watches_, fetchers_.recent(), queries),
      metric_queries_(kernel.loop(), options.ask_metric),
      rollouts_(store_, rights_, secrets_, protection_checks_, {watches_, runs_, fetchers_}, queries,
                {options.wall_clock_ms, options.has_overdue_instances, metric_queries_}),
      removals_(store_, rights_, protection_checks_, clients_, options.on_deleted) {
  store_.feed().Start();
}

void ConfigService::Stop() {
  if (store_.feed().stopped()) return;
  clients_.Stop();
  rollouts_.Stop();
  rollouts_.desk().SetPaused(true);
  removals_.sweeper().SetPaused(true);
  store_.feed().Stop();
}

bool ConfigService::AwaitsPlace(const ConfigFetch& fetch, absl::Duration started_at) {
  if (!rollouts_.desk().HasRollouts() || fetch.is_person) return false;
  const ConfigIdentity client = ConfigIdentity::Of(fetch.client, fetch.peer_address);
  bool waits = false;
  for (const ConfigChain::Given& each : store_.catalog().ChainFor(fetch.name_space, client).not_given) {
    const ConfigNamespace& rollout = *store_.catalog().FindRollout(each.target.name_space, each.rollout);
    if (!rollout.canaries.places().empty() && fetchers_.IsStarting(rollout, client))
      waits = places_.Claims(rollout, fetch.name_space, client, started_at) || waits;
  }
  return waits;
}

// --- The catalog ---

void ConfigService::OnReading(storage::Revision revision) { store_.catalog().BeginAt(revision); }

void ConfigService::OnStored(std::string_view key, std::string_view value, storage::Revision mod_revision) {
  store_.catalog().Apply(key, &value, mod_revision);
}

void ConfigService::OnChanged(std::string_view key, const std::string_view* value,
                              storage::Revision revision) {
  store_.catalog().Apply(key, value, revision);
}

void ConfigService::OnRead() {
  store_.catalog().TakeChanged();
  rollouts_.desk().OnChanged();  // these rollouts began before: while it is paused
  rollouts_.desk().SetPaused(store_.feed().stopped());
  removals_.sweeper().SetPaused(store_.feed().stopped());
  removals_.sweeper().OnChanged();
  watches_.OnRead();
  store_.fresh_reads().OnAdvanced();
}

void ConfigService::OnAdvanced(storage::Revision revision) {
  store_.catalog().Advance(revision);
  // Not yet whole after a start, or a new state: OnRead follows.
  if (!store_.feed().ready()) return;
  const std::set<std::string> changed = store_.catalog().TakeChanged();
  watches_.OnChanged(changed);
  for (const std::string& name : changed) {
    if (!store_.catalog().IsDeleted(name)) continue;
    views_.Forget(name);
    store_.releases().Forget(name);
  }
  if (!changed.empty()) {
    rollouts_.desk().OnChanged();
    removals_.sweeper().OnChanged();
  }
  store_.fresh_reads().OnAdvanced();
}

void ConfigService::OnLeaving(bool /*was_ready*/) {
  rollouts_.desk().SetPaused(true);
  removals_.sweeper().SetPaused(true);
  watches_.OnLeaving();
  store_.records().FailAll(absl::UnavailableError("this member gets another state: ask again"));
  store_.releases().Forget();
  views_.Forget();
}

void ConfigService::FailAll(const absl::Status& why) {
  watches_.EndAll(why);
  store_.records().FailAll(why);
  publisher_.FailWaiting(why);
  metric_queries_.FailTrials(why);
  checks_.FailAll(why);
  store_.fresh_reads().FailAll(why);
}

ConfigStats ConfigService::stats() const {
  ConfigStats stats;
  stats.gets = reads_.gets();
  stats.publications = publisher_.published();
  stats.refused_publications = publisher_.refused();
  stats.guard_aborts = rollouts_.guard_aborts();
  for (const auto& [name, name_space] : store_.catalog().namespaces()) {
    stats.namespaces += name_space.exists() ? 1 : 0;
    stats.rollouts += name_space.rolling_out() ? 1 : 0;
  }
  for (const auto& [id, use] : CountKeyUses(store_.catalog())) {
    if (use.current + use.pinned > 0 && !secrets_.keys().Has(id)) ++stats.missing_secret_keys;
  }
  stats.protections = store_.catalog().protections().size();
  if (const auto& emergencies = store_.catalog().emergencies().latest(); !emergencies.empty())
    stats.last_emergency_ms = emergencies.rbegin()->time_ms();
  stats.rollout_troubles = rollouts_.Troubles();
  stats.ready = store_.feed().ready();
  stats.watches = watches_.stats();
  stats.clients = watches_.CountAllClients().clients;
  return stats;
}

ConfigHealth ConfigService::health() const {
  ConfigHealth health;
  health.secret_keys = secrets_.keys().ids();
  health.key_file_problem = secrets_.in_use().file_problem;
  health.key_uses = CountKeyUses(store_.catalog());
  health.old_drafts = CountOldDrafts(store_.catalog());
  health.rejecting_clients = watches_.CountAllClients().rejecting;
  health.rollouts = rollouts_.Troubles();
  health.lacks_prometheus =
      !metric_queries_.has_source() &&
      std::ranges::any_of(store_.catalog().namespaces(), [](const auto& entry) {
        return !entry.second.guard.metrics().empty() || !entry.second.head.rollout().metrics().empty();
      });
  health.orphaned_clients = clients_.CountOrphaned();
  protections_.FillHealth(&health);
  return health;
}

}  // namespace cairn::server
