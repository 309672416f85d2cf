#include "server/services/config/watches.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/core/kernel/client_status.h"
#include "server/core/kernel/table_feed.h"
#include "server/services/config/limits.h"
#include "server/services/config/secrets/secret_reasons.h"

namespace cairn::server {

using storage::Revision;

struct ConfigWatches::Client : Watcher {
  // Any caller can report for a watch without a login, because that caller could drop its own login too.
  bool Accepts(const ClientReport& report) const {
    return caller.user().empty() || !report.user.has_value() || *report.user == caller.user();
  }

  std::vector<std::string>& SecretSources() {
    std::vector<std::string>* shared = sink->SharedSecretSources();
    return shared != nullptr ? *shared : secret_sources;
  }

  CountedClient Counted() const {
    const bool is_pending = has == nullptr || due || behind || step != nullptr;
    return {name_space, identity.id,  has.get(),  applied.get(), state,
            reason,     has_reported, is_pending, needs_restart, is_unhealthy};
  }

  RolloutClient Described(bool is_selected, const ConfigView* view, const ReleaseName& target) const {
    return {.name_space = name_space,
            .identity = identity,
            .instance_id = identity.id,
            .name = client_name,
            .key = key,
            .run_id = run_id,
            .user = counts_by_user ? std::optional(caller.user()) : std::nullopt,
            .caller = &caller,
            .client = client,
            .run = run,
            .opened_at = since,
            .is_start = IsStart(),
            .resumes_from = after.value(),
            .is_selected = is_selected,
            .has_target = is_selected && view != nullptr && view->Has(target),
            .version = view == nullptr ? std::string_view() : view->version(),
            .reason = reason,
            .state = state,
            .has_reported = has_reported,
            .needs_restart = needs_restart,
            .is_unhealthy = is_unhealthy};
  }

  // Spring's streams and the member's own watches also ask for namespaces that need not exist.
  bool MissesDeletedNamespace() const {
    return !caller.is_member() && (had_release || client_name != "spring");
  }

  bool IsStart() const { return after == Revision(0) && (identity.has_run_id || after_version.empty()); }

  Caller caller = Caller::Anonymous();
  SecretMode secret_mode = SecretMode::kValues;
  std::string key;  // ConfigClientKey
  std::string run_id;
  uint64_t client = 0;  // ConfigClientHash
  uint64_t run = 0;     // ConfigRunHash
  bool counts_by_user = false;
  std::string name_space;
  ConfigIdentity identity;
  std::string after_version;

  bool begun = false;                // has, revision and reset say from where it goes on
  bool reset = false;                // the full state that comes says so
  ConfigViewPtr has;                 // null: nothing yet
  Withheld withheld;                 // in `has`
  bool withheld_is_unknown = false;  // as in ClientView
  // By rollouts, in what it is to have: as of the last look, which is outdated while it is due or behind.
  std::vector<ConfigChain::Given> given, not_given;
  bool was_answered = false;
  std::unique_ptr<Timer> place_timer;  // while its first answer waits for a place among canaries
  bool selected = false;               // by the namespace's own rollout

  ConfigWatchStepPtr step;  // under way
  size_t next_part = 0;
  ClientView to;

  // Of the view it has.
  cairn::v1::ConfigClientState state = cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
  std::string reason;
  size_t reason_hash = 0;  // of the text before it was sealed
  ConfigViewPtr applied;   // the last one that it has reported as applied; may be null
  bool has_reported = false;
  bool needs_restart = false;
  bool is_unhealthy = false;  // It outlasts a change of the view, until the next report.
  bool had_release = false;   // of the namespace itself, in an earlier view
  // Of all views that it has been sent. A client that rejects a release still runs an earlier one.
  std::vector<std::string> secret_sources;
};

struct ConfigWatches::Namespace : Group {
  std::set<std::string> ancestry;
};

ConfigWatches::ConfigWatches(Ports ports, ConfigCatalog& catalog, ConfigViews& views, const Secrets& secrets,
                             HeaderFor header, RolloutObserver& rollouts, ClaimsPlace claims_place,
                             std::function<int64_t()> wall_clock_ms)
    : TableWatches(std::move(ports),
                   {config_limits::kProgressInterval, config_limits::kWatchAheadTimeLimit, absl::Seconds(1)}),
      catalog_(catalog),
      views_(views),
      secrets_(secrets),
      header_(std::move(header)),
      wall_clock_ms_(std::move(wall_clock_ms)),
      rollouts_(rollouts),
      claims_place_(std::move(claims_place)),
      steps_(catalog, secrets, [this](Revision revision) { return header_(revision, TellAgeMs()); }) {}

ConfigWatches::~ConfigWatches() { EndAll(TableFeed::Stopping()); }

absl::StatusOr<std::unique_ptr<TableWatch>> ConfigWatches::Add(const cairn::v1::WatchConfigRequest& request,
                                                               const Caller& caller, bool counts_by_user,
                                                               std::string peer_address,
                                                               TableWatchSink* sink) {
  WatchPlace place = caller.TakeWatch(&Usage::watches, watchers().size(), config_limits::kWatches);
  if (place.refusal == ClientError::kWatchLimit) return WatchLimitOfStream();
  if (place.refusal != ClientError::kOk) {
    return absl::ResourceExhaustedError(
        absl::StrCat("this member has ", config_limits::kWatches,
                     " watches of configurations already: use another member"));
  }
  auto watcher = std::make_shared<Client>();
  watcher->name_space = request.namespace_();
  watcher->identity = ConfigIdentity::Of(request.client(), peer_address);
  watcher->caller = caller;
  watcher->secret_mode = SecretModeOf(request);
  watcher->counts_by_user = counts_by_user;
  watcher->key =
      ConfigClientKey(watcher->name_space, watcher->identity.id, counts_by_user ? caller.user() : "");
  watcher->client = ConfigClientHash(watcher->key);
  watcher->run_id = request.client().run_id();
  watcher->run = ConfigRunHash(watcher->client, watcher->run_id);
  watcher->sink = sink;
  watcher->holding = std::move(place.holding);
  watcher->client_name = request.client_name();
  watcher->peer_address = std::move(peer_address);
  watcher->after_version = request.after_version();
  watcher->after = Revision(request.after_revision());
  if (!watcher->identity.id.empty())
    by_client_.emplace(ConfigClientKey(watcher->name_space, watcher->identity.id), watcher.get());
  std::shared_ptr<Namespace>& group = groups_[watcher->name_space];
  if (group == nullptr) {
    group = std::make_shared<Namespace>();
    if (ready()) Refresh(watcher->name_space);
  }
  watcher->group = group;
  std::unique_ptr<TableWatch> watch = Open(watcher);
  if (!watcher->waiting) Begin(*watcher);
  return watch;
}

void ConfigWatches::OnRemoved(Watcher& removed, bool client_left) {
  auto& watcher = static_cast<Client&>(removed);
  watcher.place_timer.reset();
  if (client_left && ready() && watcher.has != nullptr && !watcher.identity.id.empty()) {
    for (const auto* rollouts : {&watcher.given, &watcher.not_given})
      ForEachRollout(watcher, *rollouts, watcher.has.get(),
                     std::bind_front(&RolloutObserver::OnLeave, &rollouts_));
  }
  if (client_left && watcher.state == cairn::v1::CONFIG_CLIENT_STATE_REJECTED)
    departed_.Add(watcher.key, watcher.Counted(), ports_.loop.Now());
  const auto [first, last] = by_client_.equal_range(ConfigClientKey(watcher.name_space, watcher.identity.id));
  const auto own = std::find_if(first, last, [&](const auto& entry) { return entry.second == &watcher; });
  if (own != last) by_client_.erase(own);
  if (!watcher.group->watchers.empty()) return;
  SetAncestry(watcher.name_space, {});
  groups_.erase(watcher.name_space);
}

void ConfigWatches::ForEachRollout(
    const Client& watcher, const std::vector<ConfigChain::Given>& rollouts, const ConfigView* view,
    absl::FunctionRef<void(const ConfigNamespace&, RolloutClient)> visit) const {
  for (const ConfigChain::Given& each : rollouts) {
    if (const ConfigNamespace* rollout = catalog_.FindRollout(each.target.name_space, each.rollout))
      visit(*rollout, watcher.Described(/*is_selected=*/&rollouts == &watcher.given, view, each.target));
  }
}

// A change of the canaries schedules the watch again. A watch without a run id may be a person's, and takes
// no place.
bool ConfigWatches::AwaitsPlace(Client& watcher) {
  bool waits = false;
  if (!watcher.was_answered && watcher.IsStart() && watcher.identity.has_run_id) {
    ForEachRollout(
        watcher, watcher.not_given, nullptr, [&](const ConfigNamespace& rollout, const RolloutClient&) {
          waits = claims_place_(rollout, watcher.name_space, watcher.identity, watcher.since) || waits;
        });
  }
  watcher.was_answered = !waits;
  watcher.place_timer =
      !waits ? nullptr
             : ports_.loop.After(watcher.since + config_limits::kWaitForPlace - ports_.loop.Now(),
                                 [this, &watcher] { Schedule(watcher); });
  return waits;
}

// --- What changes ---

void ConfigWatches::SetAncestry(const std::string& name, std::set<std::string> ancestry) {
  Namespace& group = *groups_.at(name);
  for (const std::string& former : group.ancestry) {
    const auto affected = affected_.find(former);
    affected->second.erase(name);
    if (affected->second.empty()) affected_.erase(affected);
  }
  for (const std::string& ancestor : ancestry) affected_[ancestor].insert(name);
  group.ancestry = std::move(ancestry);
}

void ConfigWatches::Refresh(const std::string& name) {
  SetAncestry(name, catalog_.AncestryOf(name));
  for (const auto& [number, watcher] : groups_.at(name)->watchers) Schedule(*watcher);
}

void ConfigWatches::OnChanged(const std::set<std::string>& changed) {
  if (!ready()) return;
  std::set<std::string> names;
  for (const std::string& name : changed) {
    const auto affected = affected_.find(name);
    if (affected != affected_.end()) names.insert(affected->second.begin(), affected->second.end());
  }
  for (const std::string& name : names) Refresh(name);
  PlaceWaiting();
}

void ConfigWatches::OnRead() {
  SetReady(true);
  for (const auto& [name, group] : groups_) Refresh(name);
  PlaceWaiting();
}

// --- Where a watch begins ---

// Begin() follows when the watch is served, because very many can be placed at once.
bool ConfigWatches::Place(Watcher& watcher) {
  return watcher.after <= catalog_.revision() || watcher.after_is_void;
}

// The client has seen a revision that no quorum has declared void, so another member has it.
void ConfigWatches::OnLate(Watcher& watcher) {
  End(watcher, absl::UnavailableError(absl::StrCat("this member is at revision ", catalog_.revision().value(),
                                                   " and has not reached ", watcher.after.value(),
                                                   ", which the client has seen: use another member")));
}

void ConfigWatches::Begin(Client& watcher) {
  watcher.begun = true;
  // Of another cluster, or of an older copy of this one: nothing that it says counts.
  const bool unknown = watcher.after > catalog_.revision();
  if (!unknown) watcher.revision = watcher.after;
  if (!watcher.after_version.empty()) {
    const auto had = ConfigChain::ParseVersion(watcher.after_version);
    if (!unknown && had.has_value() && had->front().name_space == watcher.name_space) {
      watcher.has = views_.Find(watcher.after_version, *had);
      // A restored cluster goes on far above the revisions of the old one, and gives the numbers of releases
      // that the backup has not to others.
      const bool others =
          watcher.has != nullptr && watcher.after != Revision(0) && watcher.has->published() > watcher.after;
      if (others) watcher.has = nullptr;
    }
    watcher.reset = watcher.has == nullptr;
    if (watcher.has != nullptr && !watcher.has->secret_sources().empty()) {
      watcher.secret_sources = watcher.has->secret_sources();
      if (watcher.secret_mode == SecretMode::kWithheld) watcher.withheld = watcher.has->secret_sources();
      watcher.withheld_is_unknown = watcher.secret_mode == SecretMode::kValuesOrWithheld;
    }
  } else {
    watcher.reset = unknown;
  }
}

// --- Sending ---

// The first watch that needs a configuration reads and assembles it, which can take the whole slice.
bool ConfigWatches::Deliver(Watcher& served) {
  auto& watcher = static_cast<Client&>(served);
  if (!std::exchange(watcher.due, false)) return false;
  while (!watcher.ended && !watcher.behind) {
    if (watcher.step == nullptr && !BeginStep(watcher)) break;
    if (HasOutlivedSecrets(watcher)) {
      // After UNAVAILABLE, a client opens the watch again with its current token.
      End(watcher, absl::UnavailableError(StatusOf(ClientError::kInvalidAuthToken).message()));
      break;
    }
    const ConfigWatchStepPtr step = watcher.step;
    const auto& part = step->parts[watcher.next_part++];
    if (watcher.next_part == step->parts.size()) {
      // The rollout's next look could be too late, because the client may have failed by then.
      ForEachRollout(watcher, watcher.given, watcher.has.get(),
                     std::bind_front(&RolloutObserver::OnTarget, &rollouts_));
      watcher.had_release = watcher.had_release || (watcher.has != nullptr && watcher.has->release() != 0);
      watcher.has = std::move(watcher.to.view);
      watcher.withheld = std::move(watcher.to.withheld);
      watcher.withheld_is_unknown = false;
      watcher.revision = step->revision;
      watcher.step = nullptr;
      watcher.next_part = 0;
      watcher.state = cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
      watcher.reason.clear();
      watcher.needs_restart = false;
    }
    Send(watcher, part);
  }
  if (!watcher.ended && !watcher.behind && watcher.progress_due && watcher.has != nullptr &&
      watcher.was_answered) {
    watcher.revision = catalog_.revision();
    Send(watcher, steps_.Progress());
    watcher.sent = false;  // An idle watch gets progress in every interval.
  }
  return true;
}

// True if the step under way shows secrets, and the watch's JWT has expired.
bool ConfigWatches::HasOutlivedSecrets(const Client& watcher) const {
  const JwtLogin* jwt = watcher.caller.jwt();
  return jwt != nullptr && watcher.to.view->secret_sources().size() > watcher.to.withheld.size() &&
         jwt->expires_unix_s <= wall_clock_ms_() / 1000;
}

// False: the client has what it is to have.
bool ConfigWatches::BeginStep(Client& watcher) {
  if (!watcher.begun) Begin(watcher);
  ConfigChain chain = catalog_.ChainFor(watcher.name_space, watcher.identity);
  watcher.selected = chain.selected_here;
  watcher.given = std::move(chain.given);
  watcher.not_given = std::move(chain.not_given);
  if (AwaitsPlace(watcher)) return false;
  const std::string version = chain.Version();
  const bool has_version = watcher.has != nullptr && watcher.has->version() == version;
  if (has_version && watcher.has->secret_sources().empty()) return false;
  const ConfigViewPtr view = has_version ? watcher.has : views_.Find(version, chain.releases);
  if (view == nullptr) return false;  // damaged data: the state is about to be replaced
  absl::StatusOr<Withheld> withheld =
      secrets_.Decide(watcher.caller, watcher.secret_mode, view->secret_sources());
  if (!withheld.ok()) {
    Refuse(watcher, *view, withheld.status());
    return false;
  }
  for (const std::string& source : view->secret_sources()) {
    if (std::ranges::count(watcher.SecretSources(), source) == 0) watcher.SecretSources().push_back(source);
  }
  const ClientView from{watcher.has, watcher.withheld, watcher.withheld_is_unknown};
  ClientView to{view, *std::move(withheld)};
  if (from == to) return false;
  absl::StatusOr<ConfigWatchStepPtr> step =
      steps_.Between(from, to, chain.changed, watcher.revision, std::exchange(watcher.reset, false));
  if (!step.ok()) {
    End(watcher, step.status());
    return false;
  }
  if (watcher.has == nullptr) ++counted_.full_states_sent;
  watcher.step = *std::move(step);
  watcher.to = std::move(to);
  watcher.next_part = 0;
  return true;
}

// A service that may not read a new secret cannot run the release, so it counts as a rejection.
void ConfigWatches::Refuse(Client& watcher, const ConfigView& to, const absl::Status& why) {
  if (!watcher.identity.id.empty()) {
    const std::string reason = "the client lacks the right config reveal for a secret";
    ForEachRollout(watcher, watcher.given, &to, [&](const ConfigNamespace& rollout, RolloutClient client) {
      client.state = cairn::v1::CONFIG_CLIENT_STATE_REJECTED;
      client.reason = reason;
      rollouts_.OnReport(rollout, client);
    });
    departed_.Add(watcher.key,
                  {watcher.name_space, watcher.identity.id, &to, watcher.applied.get(),
                   cairn::v1::CONFIG_CLIENT_STATE_REJECTED, reason, true, false},
                  ports_.loop.Now());
  }
  End(watcher, why);
}

// --- What clients report ---

bool ConfigWatches::Close(const ClientReport& report) {
  const cairn::v1::ReportConfigRequest& request = report.request;
  const std::string key =
      ConfigClientKey(request.namespace_(), request.client_id(), report.user.value_or(""));
  const uint64_t run = ConfigRunHash(ConfigClientHash(key), request.run_id());
  rollouts_.OnClose(run);
  const auto [first, last] =
      by_client_.equal_range(ConfigClientKey(request.namespace_(), request.client_id()));
  return std::any_of(first, last, [run](const auto& entry) { return entry.second->run == run; });
}

bool ConfigWatches::Report(const ClientReport& report) {
  const cairn::v1::ReportConfigRequest& request = report.request;
  if (request.closing()) return Close(report);
  const auto [first, last] =
      by_client_.equal_range(ConfigClientKey(request.namespace_(), request.client_id()));
  if (!request.rejected()) TakeBack(report);
  bool counted = false, is_news = false, is_new_rejection = false;
  for (auto client = first; client != last; ++client) {
    Client& watcher = *client->second;
    if (!watcher.Accepts(report)) continue;
    const bool is_of_this_run =
        request.run_id().empty() || watcher.run == ConfigRunHash(watcher.client, request.run_id());
    // Behind a proxy, the watch of an earlier run can linger here while the reporting run watches elsewhere.
    if (!is_of_this_run && watcher.identity.has_run_id) continue;
    if (is_of_this_run) watcher.sink->OnReport();
    if (watcher.has == nullptr || watcher.has->version() != request.version()) continue;
    counted = true;
    // An acceptance that names no run may come from another run with this id.
    const bool may_be_others =
        request.run_id().empty() && watcher.identity.has_run_id && std::next(first) != last;
    if (may_be_others && !request.rejected() && watcher.state == cairn::v1::CONFIG_CLIENT_STATE_REJECTED)
      continue;
    const cairn::v1::ConfigClientState state =
        request.rejected() ? cairn::v1::CONFIG_CLIENT_STATE_REJECTED : cairn::v1::CONFIG_CLIENT_STATE_APPLIED;
    // Ignore a repeated report, because HTTP clients answer pings with it.
    const size_t reason_hash = std::hash<std::string>()(request.reason());
    const bool needs_restart = request.needs_restart() && !request.rejected();
    if (watcher.state == state && watcher.reason_hash == reason_hash &&
        watcher.needs_restart == needs_restart && watcher.is_unhealthy == request.unhealthy())
      continue;
    is_new_rejection = is_new_rejection ||
                       (request.rejected() && (watcher.state != state || watcher.reason_hash != reason_hash));
    is_news = true;
    watcher.needs_restart = needs_restart;
    watcher.is_unhealthy = request.unhealthy();
    watcher.state = state;
    watcher.reason_hash = reason_hash;
    const bool has_reason = request.rejected() || request.unhealthy() || needs_restart;
    watcher.reason = has_reason ? request.reason() : "";
    if (!request.reason_has_no_secret())
      watcher.reason = SealReason(secrets_, watcher.caller, watcher.SecretSources(), watcher.reason);
    watcher.has_reported = true;
    if (!request.rejected()) watcher.applied = watcher.has;
    departed_.Remove(watcher.key);
    ForEachRollout(watcher, watcher.given, watcher.has.get(),
                   [this](const ConfigNamespace& rollout, const RolloutClient& reporter) {
                     if (reporter.has_target) rollouts_.OnReport(rollout, reporter);
                   });
  }
  if (!is_news) return counted;
  ++counted_.reports;
  if (is_new_rejection) ++counted_.rejections;
  return true;
}

void ConfigWatches::TakeBack(const ClientReport& applied) {
  const cairn::v1::ReportConfigRequest& request = applied.request;
  const auto [first, last] =
      by_client_.equal_range(ConfigClientKey(request.namespace_(), request.client_id()));
  const std::string key =
      ConfigClientKey(request.namespace_(), request.client_id(), applied.user.value_or(""));
  const auto may_be_reporter = [&](const auto& entry) {
    return entry.second->key == key && (request.run_id().empty() || entry.second->run_id == request.run_id());
  };
  const uint64_t client = ConfigClientHash(key);
  if (std::none_of(first, last, may_be_reporter))
    rollouts_.OnElsewhere(client, ConfigRunHash(client, request.run_id()), request.version());
}

std::vector<RolloutClient> ConfigWatches::ClientsOf(const ConfigNamespace& rollout) const {
  std::vector<RolloutClient> clients;
  const auto groups = affected_.find(rollout.name);
  if (groups == affected_.end()) return clients;
  const int64_t id = rollout.head.rollout().id();
  const ReleaseName target{rollout.name, rollout.head.rollout().target()};
  const auto lists = [id](const auto& rollouts) {
    return std::ranges::count(rollouts, id, &ConfigChain::Given::rollout) > 0;
  };
  for (const std::string& name : groups->second) {
    const bool is_reached =
        !rollout.rolling_out() ||
        lists(catalog_.ChainFor(name, {}).not_given);  // A child may have pinned a release.
    for (const auto& [number, one] : groups_.at(name)->watchers) {
      const auto& watcher = static_cast<const Client&>(*one);
      const bool is_current = rollout.rolling_out() && !watcher.waiting && !watcher.due && !watcher.behind;
      if (watcher.identity.id.empty() ||
          !(is_current ? lists(watcher.given) || lists(watcher.not_given) : is_reached))
        continue;
      const bool is_selected = is_current ? lists(watcher.given) : rollout.Selects(name, watcher.identity);
      RolloutClient& client = clients.emplace_back(watcher.Described(is_selected, watcher.has.get(), target));
      client.is_silent = client.has_target && !watcher.sink->CheckPeer();
    }
  }
  return clients;
}

void ConfigWatches::List(const cairn::v1::ListConfigClientsRequest& request, uint32_t limit,
                         cairn::v1::ListConfigClientsResponse* response) const {
  const std::string& only = request.namespace_();
  for (const auto& [name, group] : groups_) {
    const bool is_asked = only.empty() || name == only;
    if (!is_asked &&
        !(request.only_needing_restart() && static_cast<const Namespace&>(*group).ancestry.contains(only)))
      continue;
    const bool is_deleted = catalog_.IsDeleted(name);
    if (request.only_orphaned() && !is_deleted) continue;
    for (const auto& [number, one] : group->watchers) {
      const auto& watcher = static_cast<const Client&>(*one);
      if (request.only_needing_restart() && !watcher.needs_restart) continue;
      const bool is_orphaned = is_deleted && watcher.MissesDeletedNamespace();
      if (request.only_orphaned() && !is_orphaned) continue;
      if (static_cast<uint32_t>(response->clients_size()) >= limit) return response->set_more(true);
      cairn::v1::ConfigClientInfo* client = response->add_clients();
      client->set_member_id(header_(catalog_.revision(), 0).member_id());
      client->set_namespace_(name);
      client->set_client_id(watcher.identity.id);
      client->set_client_name(watcher.client_name);
      client->set_peer_address(watcher.peer_address);
      if (watcher.has != nullptr) {
        client->set_version(watcher.has->version());
        client->set_release(watcher.has->release());
      }
      client->set_state(watcher.state);
      client->set_reason(watcher.reason);
      client->set_watching_ms(WatchingMs(watcher));
      client->set_selected(watcher.selected);
      if (watcher.needs_restart) client->set_needs_restart(true);
      if (watcher.is_unhealthy) client->set_unhealthy(true);
      if (is_orphaned) client->set_orphaned(true);
    }
  }
}

cairn::v1::ConfigClientCounts ConfigWatches::CountClients(const ConfigNamespace& name_space,
                                                          uint64_t current) const {
  ClientCounter counter(name_space, current);
  if (const auto groups = affected_.find(name_space.name); groups != affected_.end()) {
    for (const std::string& name : groups->second) CountGroup(*groups_.at(name), &counter);
  }
  departed_.ForEach(name_space.name, ports_.loop.Now(),
                    [&counter](const auto& client) { counter.Add(client); });
  return counter.Take();
}

std::set<std::string> ConfigWatches::Suspects() const {
  const std::vector<std::string> departed = departed_.namespaces();
  std::set<std::string> names(departed.begin(), departed.end());
  const auto has_rejected = [](const auto& watcher) {
    return static_cast<const Client&>(*watcher.second).state == v1::CONFIG_CLIENT_STATE_REJECTED;
  };
  for (const auto& [name, group] : groups_) {
    if (std::ranges::any_of(group->watchers, has_rejected))
      names.insert(group->ancestry.begin(), group->ancestry.end());
  }
  return names;
}

ConfigWatches::ClientTotals ConfigWatches::CountAllClients() const {
  std::map<std::string, ClientCounter> counters;
  const auto counter_of = [&](const std::string& name) -> ClientCounter* {
    const ConfigNamespace* name_space = catalog_.Find(name);
    if (name_space == nullptr || name_space->head.current() == 0) return nullptr;
    return &counters.try_emplace(name, *name_space, name_space->head.current()).first->second;
  };
  for (const auto& [name, group] : groups_) {
    if (ClientCounter* counter = counter_of(name)) CountGroup(*group, counter);
  }
  for (const std::string& name : departed_.namespaces()) {
    ClientCounter* counter = counter_of(name);
    departed_.ForEach(name, ports_.loop.Now(), [&](const DepartedClients::Client& client) {
      if (counter != nullptr && client.name_space == name) counter->Add(client);
    });
  }
  ClientTotals totals;
  for (auto& [name, counter] : counters) {
    cairn::v1::ConfigClientCounts counts = counter.Take();
    if (counts.rejected()) totals.rejecting += counts.rejecting() + counts.left_after_rejecting();
    counts.clear_rejections();
    AddClientCounts(counts, &totals.clients);
  }
  return totals;
}

void ConfigWatches::CountGroup(const Namespace& group, ClientCounter* counter) {
  for (const auto& [number, one] : group.watchers) {
    const auto& watcher = static_cast<const Client&>(*one);
    if (!watcher.caller.is_member()) counter->Add(watcher.Counted());
  }
}

ConfigWatchStats ConfigWatches::stats() const {
  ConfigWatchStats stats = counted_;
  stats.responses_made = steps_.responses_made();
  CountWatches(&stats);
  return stats;
}

}  // namespace cairn::server
