#include "server/services/config/rollout/runs.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"

namespace cairn::server {
namespace {

using Fate = RolloutRun::Fate;
using config_limits::kGoneNamed;
using storage::config_limits::kCanariesShown;
using storage::config_limits::kIdsKept;

// A shorter failure of an instance may be an outage of something else. Eureka's client also reports DOWN for
// a few seconds before it deregisters.
constexpr absl::Duration kShortFailure = absl::Seconds(15);

template <typename List>
bool HasRoom(const List& list, size_t limit) {
  return static_cast<size_t>(list.size()) < limit;
}

// Lists the client for the leader's next choice, if a percentage could select it.
void AddShare(const ConfigNamespace& rollout, const RolloutClient& client, const RolloutRun& run,
              absl::Duration began_at, absl::Duration now, internal::ConfigRunCounts& counts) {
  const internal::ConfigRolloutRecord& record = rollout.head.rollout();
  const uint32_t share = rollout.selection->ShareOf(record.step(), client.identity);
  counts.set_shares(counts.shares() + share);
  if (share == 0 || client.is_selected) return;
  // A step's canaries follow the hash, so that they agree in all namespaces. A refill takes the newest
  // client.
  constexpr int64_t kYearS = int64_t{366} * 86'400;
  const int64_t age_s =
      run.is_start ? std::clamp(absl::ToInt64Seconds(began_at - run.opened_at), -kYearS, kYearS) : kYearS;
  const uint32_t drawn =
      RolloutSelection::DrawOf(record.id(), client.identity) * RolloutSelection::kAll / share;
  internal::ConfigRunCounts::Candidate& candidate = *counts.add_candidates();
  candidate.set_name(CanaryName(counts.group(), client.identity.id));
  candidate.set_order(run.Order(rollout.HasNamedStep() ? static_cast<uint32_t>(age_s + kYearS) : drawn, now));
}

}  // namespace

// One call of Count().
class RolloutRuns::Tally {
 public:
  Tally(RolloutRuns& owner, const ConfigNamespace& rollout, internal::ConfigTotals& totals)
      : owner_(owner), rollout_(rollout), totals_(totals) {
    for (const auto& [member, said] : rollout.totals) {
      for (const auto& counts : said.namespaces()) starts_[counts.group()] += counts.started();
      if (member == totals.member_id())
        continue;  // Its own answers are outdated if the run has left it since.
      elsewhere_.insert(said.returned().begin(), said.returned().end());
      const internal::ConfigRolloutProgress& progress = said.progress();
      unhealthy_before_.insert(progress.unhealthy_before().begin(), progress.unhealthy_before().end());
      for (const auto& memory : progress.namespaces()) had_canary_[memory.group()] = memory.had_canary();
      for (const auto* list :
           {&said.departures(), &progress.departures(), &progress.lost(), &progress.crashes()}) {
        for (const internal::ConfigDeparture& one : *list) missed_.insert(one.run());
      }
    }
  }

  void CountAll(const std::vector<RolloutClient>& clients) {
    if (++state_.counts == 1) state_.missed_start = rollout_.totals.contains(totals_.member_id());
    for (const RolloutClient& client : clients) CountPresent(client);
    state_.runs = state_.rejections = 0;
    for (auto next = state_.clients.begin(); next != state_.clients.end();)
      next = CountRecord(next->first, next->second) ? std::next(next) : state_.clients.erase(next);
    ListRejections();
    for (const uint64_t run : missed_) {
      if (returned_.contains(run) || owner_.closed_.contains(run)) totals_.add_returned(run);
    }
    totals_.set_lost_selected(static_cast<uint32_t>(lost_selected_.size()));
    totals_.set_had_clients(state_.had_clients);
    ListNamespaces();
  }

 private:
  internal::ConfigRunCounts& GroupOf(uint64_t group) {
    groups_[group].set_group(group);
    return groups_[group];
  }
  void NoteSelected(uint64_t client) {
    if (sum_.IsLost(client)) lost_selected_.insert(client);
  }

  void CountPresent(const RolloutClient& client) {
    if (missed_.contains(client.run)) returned_.insert(client.run);
    auto [record, run] = owner_.Follow(rollout_, client);
    run.is_older_than_rollout = run.is_older_than_rollout && !state_.missed_start;
    if (std::exchange(run.counted, state_.counts) == 0 && unhealthy_before_.contains(client.run))
      run.was_unhealthy_before = true;
    if (!client.is_silent) run.starts_before_hang = starts_[record.group];
    if (const auto moved = sum_.departures().find(client.run);
        moved != sum_.departures().end() && !run.is_start)
      run.TakeOver(moved->second, client.opened_at);
    // Two processes with one id are one client.
    if (std::exchange(record.counted, state_.counts) == state_.counts) return;
    const bool has_applied =
        client.has_target && (record.applied.has_value() || client.state == v1::CONFIG_CLIENT_STATE_APPLIED);
    const bool rejects =
        client.has_target && !has_applied && client.state == v1::CONFIG_CLIENT_STATE_REJECTED;
    CountRun(client, record, run, rejects);
    if (!client.is_selected) return;
    NoteSelected(client.client);
    // A host that hangs or loses power closes no connection.
    const bool is_unanswered = client.is_silent || (client.identity.has_run_id && !has_applied && !rejects);
    if (is_unanswered && !run.was_unhealthy_before) totals_.set_unanswered(totals_.unanswered() + 1);
    if (rejects && !record.rejection.has_value()) rejections_.emplace(client.key, client.reason);
    // A client that is back, and has said nothing else, still rejects the target.
    if (rejects || record.rejection.has_value()) return;
    totals_.set_selected(totals_.selected() + 1);
    totals_.set_applied(totals_.applied() + has_applied);
  }

  void CountRun(const RolloutClient& client, const Client& record, const RolloutRun& run, bool rejects) {
    internal::ConfigRunCounts& counts = GroupOf(record.group);
    AddShare(rollout_, client, run, state_.began_at, now_, counts);
    if (client.is_selected && !rollout_.selection->SelectsAll(step_) && HasRoom(canaries_, kCanariesShown))
      canaries_.emplace_back(client.name_space, client.identity.id);
    if (const WatchedService& at = record.found.first;
        !at.service.empty() && HasRoom(services_, kCanariesShown))
      services_.emplace(client.name_space, at.name_space, at.service);
    if (run.was_unhealthy_before && HasRoom(totals_.unhealthy_before(), kGoneNamed))
      totals_.add_unhealthy_before(client.run);
    if (!rejects) return CountCanary(record, run, !rollout_.judges_crashes && sum_.IsLost(client.client));
    counts.set_clients(counts.clients() + 1);
    counts.set_rejecting(counts.rejecting() + 1);
  }

  void CountCanary(const Client& record, const RolloutRun& run, bool is_forgiven) {
    internal::ConfigRunCounts& counts = GroupOf(record.group);
    const uint32_t unhealthy = counts.unhealthy();
    run.Count(rollout_.span_s(), now_, is_forgiven, counts);
    if (counts.unhealthy() > unhealthy && record.may_be_named && HasRoom(counts.unhealthy_ids(), kIdsKept))
      counts.add_unhealthy_ids(record.id);
  }

  // Returns false if the record is no longer needed.
  bool CountRecord(uint64_t client, Client& record) {
    const bool is_present = record.counted == state_.counts;
    for (auto next = record.runs.begin(); next != record.runs.end();) {
      const bool keeps =
          next->second.counted == state_.counts || FollowAbsent(client, record, next->first, next->second);
      next = keeps ? std::next(next) : record.runs.erase(next);
    }
    state_.runs += record.runs.size();
    if (!is_present) CountMissing(record);
    CountInstance(record);
    if (record.rejection.has_value()) {
      ++state_.rejections;
      rejections_.insert(*record.rejection);
      NoteSelected(client);
    }
    if (record.left_silently.has_value() && record.left_silently->first == step_ && !is_present) {
      const bool is_gone = now_ - record.left_silently->second >= config_limits::kTakenForGone;
      auto& names = *(is_gone ? totals_.mutable_gone_by() : totals_.mutable_leaving());
      if (HasRoom(names, kGoneNamed)) names.Add(client);
      if (is_gone) NoteSelected(client);
      totals_.set_gone(totals_.gone() + is_gone);
      totals_.set_selected(totals_.selected() + is_gone);
    }
    return !record.runs.empty() || record.rejection.has_value() ||
           (record.had_target_at.has_value() && state_.clients.size() <= config_limits::kRunsRemembered);
  }

  // Returns false if the run can be forgotten.
  bool FollowAbsent(uint64_t client, Client& record, uint64_t hash, RolloutRun& run) {
    if (run.only_fetches && !run.ended_at.has_value()) EndFetcher(record, run);
    if (!run.ended_at.has_value())
      return !run.only_fetches && now_ - run.seen_at < 2 * config_limits::kTakenForLost;
    const bool is_back = elsewhere_.contains(hash) ||
                         (run.fate == Fate::kCrashed && !run.only_fetches && !sum_.HasCrashed(hash) &&
                          HasRoom(rollout_.RolloutProgress().crashes(), kGoneNamed));
    if (is_back || (run.fate == Fate::kUndecided && owner_.closed_.contains(hash))) {
      record.instance = {};
      run.fate = Fate::kClosed;
      if (is_back) return false;
    }
    if (run.fate == Fate::kUndecided) ListDeparture(client, record, hash, run);
    if (run.fate != Fate::kClosed && run.is_silent && rollout_.judges_crashes) {
      run.starts_before_hang = std::min(run.starts_before_hang, starts_[record.group]);
      run.is_silent = starts_[record.group] <= run.starts_before_hang;
      if (run.is_silent) return true;
    }
    run.is_silent = false;
    return run.fate == Fate::kUndecided || now_ < run.missed_until;
  }

  // A fetcher has ended if its instance has expired or gone. Otherwise another member judges it now, or it
  // watches.
  void EndFetcher(Client& record, RolloutRun& run) {
    const std::optional<InstanceHealth> instance = owner_.HealthAt(record.found);
    if (instance.has_value() && !instance->is_silent) return;
    const bool has_died = instance.has_value() || (run.health == RolloutRun::Health::kUnhealthy &&
                                                   now_ - run.health_since > kShortFailure);
    run.End(rollout_.span_s(), now_);
    run.fate = has_died ? Fate::kCrashed : Fate::kClosed;
    state_.dead_fetchers[record.group] += has_died;
    if (!has_died) record.instance = {.was_healthy = record.instance.was_healthy};
  }

  void ListDeparture(uint64_t client, const Client& record, uint64_t hash, RolloutRun& run) {
    internal::ConfigDeparture departure;
    departure.set_client(client);
    departure.set_run(hash);
    if (record.may_be_named && HasRoom(totals_.departures(), kIdsKept)) departure.set_id(record.id);
    departure.set_group(record.group);
    departure.set_attempt(run.attempt);
    const absl::Duration healthy =
        std::max(run.HealthyOnTargetFor(run.ended_at.value_or(now_)), absl::ZeroDuration());
    if (!run.was_unhealthy_before && (!run.is_booting || healthy > absl::ZeroDuration()))
      departure.set_well_s(static_cast<uint32_t>(absl::ToInt64Seconds(healthy)));
    if (sum_.IsCounted(departure)) {
      run.fate = Fate::kCrashed;
    } else if (HasRoom(totals_.departures(), kGoneNamed)) {
      *totals_.add_departures() = std::move(departure);
    }
  }

  // Without the runs that have left, a restart loop would look healthy whenever its programs are down.
  void CountMissing(const Client& record) {
    bool has_left = false;
    for (const auto& [hash, run] : record.runs) {
      if (!run.HasEndedOnTarget()) continue;
      if (run.is_silent) return CountCanary(record, run, /*is_forgiven=*/false);
      if (run.Lasts(rollout_.span_s(), now_)) GroupOf(record.group).set_lasting(1);
      // Report every ended run until the leader has learnt that the namespace had a canary.
      has_left = has_left || !had_canary_[record.group] ||
                 (!run.needs_restart && (rollout_.judges_crashes || run.fate == Fate::kClosed));
    }
    if (has_left) GroupOf(record.group).set_left(GroupOf(record.group).left() + 1);
  }

  void CountInstance(Client& record) {
    Client::Instance& known = record.instance;
    if (!known.was_healthy || !instance_ids_.emplace(record.found.first.service, record.id).second) return;
    const std::optional<InstanceHealth> health = owner_.HealthAt(record.found);
    // A successor with the same id may begin as critical, as Consul's instances do.
    if (!health.has_value() || health->create_revision != known.revision) return known.revision.reset();
    totals_.set_instances(totals_.instances() + 1);
    if (!health->has_failed) return;
    totals_.set_unhealthy(totals_.unhealthy() + 1);
    if (HasRoom(totals_.unhealthy_by(), kGoneNamed)) totals_.add_unhealthy_by(ConfigClientHash(record.id));
    if (record.may_be_named && HasRoom(totals_.unhealthy_ids(), kIdsKept))
      totals_.add_unhealthy_ids(record.id);
  }

  void ListRejections() {
    totals_.set_rejected(static_cast<uint32_t>(rejections_.size()));
    totals_.set_selected(totals_.selected() + totals_.rejected());
    for (const auto& [key, reason] : rejections_) {
      if (!HasRoom(totals_.rejected_by(), config_limits::kRejectionsRemembered)) break;
      totals_.add_rejected_by(ConfigClientHash(key));
      const size_t end = key.find('\0');
      const std::string from = key.substr(0, std::min(end, key.find(' ')));
      if (HasRoom(totals_.rejections(), 3))
        totals_.add_rejections(
            absl::StrCat(key.substr(end + 1), from == rollout_.name ? "" : " of " + from, ": ", reason));
    }
  }

  // Those that have left fill the list up, because they are the ones to look at after an abort.
  void ListCanaries() {
    for (const auto& earlier : state_.canaries) {
      if (HasRoom(canaries_, kCanariesShown) && !absl::c_linear_search(canaries_, earlier))
        canaries_.push_back(earlier);
    }
    for (const auto& [name_space, id] : state_.canaries = std::move(canaries_)) {
      v1::RolloutCanary& shown = *totals_.add_canaries();
      shown.set_namespace_(name_space);
      shown.set_id(id);
    }
  }

  void ListNamespaces() {
    ListCanaries();
    for (const auto& names : services_) {
      v1::RolloutService& shown = *totals_.add_services();
      std::tie(*shown.mutable_namespace_(), *shown.mutable_service_namespace(), *shown.mutable_service()) =
          names;
    }
    totals_.set_names_seen(rollout_.canaries.serial());
    totals_.set_was_applied(state_.was_applied);
    for (const auto& [group, dead] : state_.dead_fetchers) GroupOf(group).set_dead_fetchers(dead);
    const size_t each = rollout_.HasNamedStep()
                            ? 1
                            : std::clamp<size_t>(kGoneNamed / std::max<size_t>(groups_.size(), 1), 1,
                                                 config_limits::kHashFrom / 2);
    for (auto& [group, counts] : groups_) {
      auto& candidates = *counts.mutable_candidates();
      const int kept =
          HasRoom(totals_.namespaces(), kGoneNamed) ? std::min(candidates.size(), static_cast<int>(each)) : 0;
      std::partial_sort(candidates.pointer_begin(), candidates.pointer_begin() + kept,
                        candidates.pointer_end(),
                        [](const auto* a, const auto* b) { return a->order() < b->order(); });
      candidates.DeleteSubrange(kept, candidates.size() - kept);
      totals_.add_namespaces()->Swap(&counts);
    }
  }

  RolloutRuns& owner_;
  const ConfigNamespace& rollout_;
  internal::ConfigTotals& totals_;
  Rollout& state_ = owner_.Of(rollout_);
  const absl::Duration now_ = owner_.loop_.Now();
  const uint32_t step_ = rollout_.head.rollout().step();
  const storage::RolloutSum sum_ = rollout_.RolloutTotals();
  std::set<uint64_t> missed_, returned_, elsewhere_, lost_selected_, unhealthy_before_;
  absl::flat_hash_set<std::pair<std::string, std::string>> instance_ids_;  // with their service
  std::vector<std::pair<std::string, std::string>> canaries_;
  std::set<std::tuple<std::string, std::string, std::string>> services_;  // as in RolloutService
  std::map<std::string, std::string> rejections_;                         // by key
  std::map<uint64_t, uint32_t> starts_;                                   // by group, at all members
  std::map<uint64_t, internal::ConfigRunCounts> groups_;
  std::map<uint64_t, bool> had_canary_;  // by group, as the leader has stored it
};

void RolloutRuns::Count(const ConfigNamespace& rollout, const std::vector<RolloutClient>& clients,
                        internal::ConfigTotals& totals) {
  Tally(*this, rollout, totals).CountAll(clients);
}

internal::ConfigRunCounts RolloutRuns::CountAlone(const ConfigNamespace& rollout,
                                                  const RolloutClient& client) {
  Rollout& state = Of(rollout);
  RolloutRun run{client.opened_at, client.is_start, !client.is_start, client.only_fetches};
  Client record;
  run.Observe(rollout, client, InstanceOf(rollout, client, record), loop_.Now());
  internal::ConfigRunCounts counts;
  counts.set_group(ConfigGroupHash(client.name_space));
  run.Count(rollout.span_s(), loop_.Now(), /*is_forgiven=*/false, counts);
  AddShare(rollout, client, run, state.began_at, loop_.Now(), counts);
  state.had_clients = state.had_clients || counts.shares() > 0;
  return counts;
}

RolloutRuns::Rollout& RolloutRuns::Of(const ConfigNamespace& rollout) {
  const internal::ConfigRolloutRecord& record = rollout.head.rollout();
  if (const auto known = rollouts_.find(record.id()); known != rollouts_.end()) return known->second;
  return rollouts_[record.id()] = {{rollout.name, record.target()}, loop_.Now()};
}

std::pair<RolloutRuns::Client&, RolloutRun&> RolloutRuns::Follow(const ConfigNamespace& rollout,
                                                                 const RolloutClient& client) {
  const absl::Duration now = loop_.Now();
  Rollout& state = Of(rollout);
  Client& record = state.clients[client.client];
  if (record.id != client.instance_id) record.instance = {};
  record.id = client.instance_id;
  record.group = ConfigGroupHash(client.name_space);
  record.may_be_named = client.name_space == rollout.name;
  const bool is_older = client.only_fetches ? !client.is_start : client.opened_at <= state.began_at;
  RolloutRun& run = record.runs
                        .try_emplace(client.run, RolloutRun{client.opened_at, client.is_start, is_older,
                                                            client.only_fetches})
                        .first->second;
  run.resumes_from_before = client.resumes_from != 0 && client.resumes_from < rollout.head.rollout().id();
  const std::optional<InstanceHealth> health = InstanceOf(rollout, client, record);
  run.Observe(rollout, client, health, now);
  state.had_clients = state.had_clients || client.is_selected ||
                      rollout.selection->ShareOf(rollout.head.rollout().step(), client.identity) > 0;
  if (!client.is_selected) return {record, run};
  record.had_target_at = now;
  state.was_applied =
      state.was_applied || (client.has_target && client.state == v1::CONFIG_CLIENT_STATE_APPLIED);
  // A client that rejects the target still runs the base. A closed run may report DOWN while a proxy holds
  // its watch open.
  if ((client.has_target && client.state == v1::CONFIG_CLIENT_STATE_REJECTED &&
       !record.applied.has_value()) ||
      closed_.contains(client.run)) {
    record.instance = {};
  } else if (health.has_value() && !record.instance.revision.has_value()) {
    // The instance may have failed while its client was at another member.
    const bool has_failed_before =
        health->has_failed &&
        absl::c_linear_search(rollout.RolloutProgress().was_unhealthy(), ConfigClientHash(record.id));
    if (health->is_healthy || has_failed_before) record.instance.revision = health->create_revision;
    record.instance.was_healthy = record.instance.was_healthy || record.instance.revision.has_value();
  }
  return {record, run};
}

void RolloutRuns::OnReport(const ConfigNamespace& rollout, const RolloutClient& client) {
  Rollout& state = Of(rollout);
  Client& record = state.clients[client.client];
  const size_t version = std::hash<std::string_view>()(client.version);
  record.left_silently.reset();
  if (client.state == v1::CONFIG_CLIENT_STATE_APPLIED) {
    record.TakeBackRejection(client.run);
    if (!record.rejection.has_value()) record.applied = record.applied.value_or(version);
  } else if (record.applied.value_or(version) == version) {
    // If the client has applied the target in another version, it rejects only what else has changed since.
    record.applied.reset();
    if (record.rejection.has_value() || state.rejections++ < config_limits::kRejectionsRemembered) {
      record.rejection.emplace(client.key, client.reason);
      if (HasRoom(record.rejecting_runs, config_limits::kRejectionsRemembered))
        record.rejecting_runs.insert(client.run);
    }
  }
  Follow(rollout, client);
}

void RolloutRuns::OnLeave(const ConfigNamespace& rollout, const RolloutClient& client) {
  Rollout& state = Of(rollout);
  if (++state.runs > config_limits::kRunsRemembered) return;
  const absl::Duration now = loop_.Now();
  RolloutClient last = client;
  last.is_silent = state.clients[client.client].runs.contains(client.run) &&
                   state.clients[client.client].runs.at(client.run).is_silent;
  auto [record, run] = Follow(rollout, last);
  // A rejection counts by itself. A watch without a run id and without reports may be a person's.
  const bool rejects =
      client.has_target && client.state == v1::CONFIG_CLIENT_STATE_REJECTED && !record.applied.has_value();
  const bool may_have_crashed =
      !rejects && (client.identity.has_run_id || client.has_reported) && !closed_.contains(client.run);
  const bool is_young_start =
      !client.is_selected && run.is_start && now - run.opened_at < absl::Seconds(rollout.span_s());
  if (!client.has_target && !is_young_start) return;
  run.End(rollout.span_s(), now);
  run.fate = may_have_crashed ? Fate::kUndecided : Fate::kClosed;
  if (!client.has_target) {
    run.attempt = internal::ConfigDeparture::START_WITHOUT;
    run.missed_until = now;
    return;
  }
  if (!may_have_crashed) record.instance = {};
  const uint32_t step = rollout.head.rollout().step();
  const bool has_answered = client.state != v1::CONFIG_CLIENT_STATE_UNSPECIFIED ||
                            record.applied.has_value() || record.rejection.has_value();
  if (!has_answered && (!record.left_silently.has_value() || record.left_silently->first != step))
    record.left_silently.emplace(step, now);
}

void RolloutRuns::OnClose(uint64_t run) {
  if (!closed_.insert(run).second) return;
  closed_in_order_.push_back(run);
  if (closed_in_order_.size() <= config_limits::kClosedRemembered) return;
  closed_.erase(closed_in_order_.front());
  closed_in_order_.pop_front();
}

void RolloutRuns::OnElsewhere(uint64_t client, uint64_t run, const std::string& version) {
  for (auto& [id, state] : rollouts_) {
    const auto record = state.clients.find(client);
    if (record == state.clients.end()) continue;
    record->second.left_silently.reset();
    if (absl::c_linear_search(ConfigChain::ParseVersion(version).value_or(std::vector<ReleaseName>()),
                              state.target))
      record->second.TakeBackRejection(run);
  }
}

void RolloutRuns::ForgetEnded(const ConfigCatalog& catalog) {
  std::erase_if(rollouts_, [&catalog](const auto& entry) {
    return catalog.FindRollout(entry.second.target.name_space, entry.first) == nullptr;
  });
}

std::optional<InstanceHealth> RolloutRuns::HealthAt(const InstanceName& name) const {
  return name.first.service.empty() || !find_instance_ ? std::nullopt
                                                       : find_instance_(name.first, name.second);
}

std::optional<InstanceHealth> RolloutRuns::InstanceOf(const ConfigNamespace& rollout,
                                                      const RolloutClient& client, Client& record) const {
  // A fetcher's address can pass to another instance.
  if (const auto health = client.only_fetches ? std::nullopt : HealthAt(record.found)) return health;
  // Most instances appear soon after their client, so the search slows down for an old one.
  const absl::Duration now = loop_.Now();
  if (now < record.next_search && record.found.second.empty()) return std::nullopt;
  record.next_search = now + std::min((now - client.opened_at) / 5, absl::Seconds(5));
  for (InstanceName& name : InstanceNamesOf(rollout.guard, client, kernel_)) {
    const std::optional<InstanceHealth> health = HealthAt(name);
    if (!health.has_value()) continue;
    record.found = {std::move(name.first), health->id.empty() ? name.second : health->id};
    return health;
  }
  return std::nullopt;
}

std::optional<absl::Duration> RolloutRuns::LastSeen(const ConfigNamespace& rollout, uint64_t client) {
  const auto record = Of(rollout).clients.find(client);
  return record == Of(rollout).clients.end() ? std::nullopt : record->second.had_target_at;
}

}  // namespace cairn::server
