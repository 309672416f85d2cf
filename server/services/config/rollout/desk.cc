#include "server/services/config/rollout/desk.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/services/config/limits.h"
#include "server/services/config/rollout/plan.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kLookInterval = absl::Seconds(1);
// By then, the clients of a member that is gone have reported to others.
constexpr absl::Duration kClientsComeBack = absl::Seconds(5);

// Only a namespace without clients needs the look, because members count no client that the rollout cannot
// reach.
std::set<uint64_t> UnreachableGroups(const ConfigCatalog& catalog, const ConfigNamespace& rollout) {
  std::set<uint64_t> groups;
  for (const internal::ConfigRunMemory& memory : rollout.RolloutProgress().namespaces())
    groups.insert(memory.group());
  for (const auto& [member, totals] : rollout.totals) {
    for (const internal::ConfigRunCounts& counts : totals.namespaces()) {
      if (counts.clients() > 0) groups.erase(counts.group());
    }
  }
  for (auto next = catalog.namespaces().begin(); next != catalog.namespaces().end() && !groups.empty();
       ++next) {
    const uint64_t group = ConfigGroupHash(next->first);
    if (groups.contains(group) &&
        std::ranges::count(catalog.ChainFor(next->first, {}).not_given, rollout.head.rollout().id(),
                           &ConfigChain::Given::rollout) > 0)
      groups.erase(group);
  }
  return groups;
}

}  // namespace

RolloutDesk::RolloutDesk(MemberKernel& kernel, const ConfigCatalog& catalog, Clients clients, Sources sources,
                         ProposeConfigCommand propose, TakeBack take_back)
    : kernel_(kernel),
      catalog_(catalog),
      clients_(clients),
      sources_(std::move(sources)),
      propose_(std::move(propose)),
      take_back_(std::move(take_back)) {}

void RolloutDesk::OnChanged() {
  if (timer_ != nullptr || catalog_.indexes().rolling_out.empty()) return;
  led_term_ = LedTerm();
  timer_ = kernel_.loop().After(kLookInterval, [this] { Look(); });
}

void RolloutDesk::Look() {
  timer_.reset();
  if (!paused_) clients_.runs.ForgetEnded(catalog_);
  if (led_term_ != LedTerm()) reached_at_.clear();
  std::erase_if(led_, [this](const auto& entry) {
    return entry.second.term != LedTerm() || catalog_.FindRollout(entry.first, entry.second.id) == nullptr;
  });
  for (const auto& [name, rollout] : catalog_.namespaces()) {
    if (paused_ || !rollout.rolling_out()) continue;
    Count(rollout);
    if (LedTerm() != 0) Judge(rollout, Lead(rollout));
  }
  led_term_ = LedTerm();
  OnChanged();
}

void RolloutDesk::Propose(const ConfigNamespace& rollout, internal::ConfigTotals totals) const {
  internal::ConfigCommand command;
  command.set_namespace_(rollout.name);
  totals.set_rollout(rollout.head.rollout().id());
  *command.mutable_totals() = std::move(totals);
  propose_(std::move(command));
}

void RolloutDesk::Count(const ConfigNamespace& rollout) {
  internal::ConfigTotals totals;
  totals.set_rollout(rollout.head.rollout().id());
  totals.set_member_id(kernel_.self().value());
  std::vector<RolloutClient> clients = clients_.watches.ClientsOf(rollout);
  TakeBackElsewhere(rollout, clients);
  clients_.fetchers.Count(rollout, clients, totals);
  clients_.runs.Count(rollout, clients, totals);
  if (kernel_.store().level() < storage::Level::kSafeChoices) totals.clear_services();
  totals.set_step(rollout.head.rollout().step());
  totals.set_started_ms(started_ms_);
  totals.set_answer(rollout.RolloutProgress().question());
  // Compare with the log, because an earlier proposal may have been lost.
  const auto known = rollout.totals.find(totals.member_id());
  // The leader names canaries as soon as it has heard all members, also those without clients.
  if (known == rollout.totals.end()
          ? !SaysNothing(totals) || totals.had_clients() || rollout.guard.names_canaries()
          : known->second.SerializeAsString() != totals.SerializeAsString())
    Propose(rollout, std::move(totals));
}

// Another member remembers a client that rejected the target there or left without a report, until it hears
// better.
void RolloutDesk::TakeBackElsewhere(const ConfigNamespace& rollout,
                                    const std::vector<RolloutClient>& clients) const {
  for (const auto& [member, totals] : rollout.totals) {
    const std::set<uint64_t> rejected(totals.rejected_by().begin(), totals.rejected_by().end());
    std::set<uint64_t> left(totals.gone_by().begin(), totals.gone_by().end());
    left.insert(totals.leaving().begin(), totals.leaving().end());
    if (raft::NodeId(member) == kernel_.self() || (rejected.empty() && left.empty())) continue;
    size_t told = 0;
    for (const RolloutClient& client : clients) {
      const bool has_applied = client.has_target && client.state == v1::CONFIG_CLIENT_STATE_APPLIED;
      if (!left.contains(client.client) && !(has_applied && rejected.contains(client.client))) continue;
      if (++told > config_limits::kTakenBackAtOnce) break;
      ClientReport back{std::optional<std::string>(client.user), {}};
      back.request.set_namespace_(client.name_space);
      back.request.set_client_id(client.identity.id);
      back.request.set_run_id(std::string(client.run_id));
      if (has_applied) back.request.set_version(std::string(client.version));
      take_back_(raft::NodeId(member), back);
    }
  }
}

RolloutDesk::Led& RolloutDesk::Lead(const ConfigNamespace& rollout) {
  const uint32_t step = rollout.head.rollout().step();
  Led& led = led_.try_emplace(rollout.name, Led{rollout.head.rollout().id(), LedTerm()}).first->second;
  if (std::exchange(led.step, step) == step) return led;
  const auto clock = rollout.totals.find(0);
  const bool is_noted = clock != rollout.totals.end() && clock->second.step() == step;
  led.since = kernel_.loop().Now();
  led.was_taken_over = led_term_ != led.term;
  led.before = led.noted = absl::Milliseconds(is_noted ? clock->second.elapsed_ms() : 0);
  led.is_judged = is_noted && clock->second.judged();
  if (led.metrics.empty()) led.metrics = rollout.RolloutProgress().metrics();
  for (v1::RolloutMetricState& metric : led.metrics) {
    if (rollout.RolloutProgress().step() != step) metric.clear_beyond_ms();
  }
  return led;
}

bool RolloutDesk::GatherTotals(RolloutFacts& facts) {
  const ConfigNamespace& rollout = facts.rollout;
  const KernelStatus status = kernel_.GetStatus();
  const auto has_counted = [&rollout](uint64_t member) {
    const auto said = rollout.totals.find(member);
    return said != rollout.totals.end() && said->second.started_ms() != 0 &&
           said->second.step() == rollout.head.rollout().step() &&
           said->second.names_seen() == rollout.canaries.serial();
  };
  std::vector<raft::NodeId> connected = status.connected;
  facts.has_fresh_counts = true;
  facts.hears_all_members = has_counted(kernel_.self().value());
  for (const raft::PeerStatus& peer : status.peers) {
    if (!peer.active) std::erase(connected, peer.id);  // The connections of a frozen member stay open.
    facts.hears_all_members = facts.hears_all_members && has_counted(peer.id.value());
  }
  bool reaches_members = true;
  for (const auto& [member, said] : rollout.totals) {
    const raft::NodeId id(member);
    // A member in quarantine has sent its clients away, and cannot correct its totals.
    const bool is_reached = member == 0 || id == kernel_.self() ||
                            (std::ranges::count(connected, id) > 0 && !IsInQuarantine(kernel_.store(), id));
    absl::Duration& reached_at = reached_at_.try_emplace(member, facts.now).first->second;
    if (is_reached) reached_at = facts.now;
    const bool counts = facts.now - reached_at < kClientsComeBack;
    if (counts) facts.totals.push_back(&said);
    if (member == 0 || SaysNothing(said)) continue;
    reaches_members = reaches_members && facts.now - reached_at < kLookInterval / 2;
    facts.has_fresh_counts = facts.has_fresh_counts && has_counted(member);
    internal::ConfigTotals none;
    none.set_member_id(member);
    if (!counts) Propose(rollout, std::move(none));
  }
  return reaches_members;
}

MetricFacts RolloutDesk::GatherMetrics(const ConfigNamespace& rollout, Led& led) const {
  if (rollout.guard.metrics().empty()) return {};
  const absl::Duration now = kernel_.loop().Now();
  const int64_t start_ms = rollout.head.rollout().time_ms();
  return {
      .readings = sources_.metrics.Poll(rollout.guard, start_ms, led.pilot.awaits_metrics(), &led.answers),
      .states = led.metrics,
      .passed = std::min(now - std::exchange(led.judged_at, now).value_or(now), 2 * kLookInterval),
      .age_s = static_cast<uint32_t>(std::max<int64_t>(sources_.wall_clock_ms() - start_ms, 0) / 1000),
      .has_reached_clients =
          rollout.RolloutProgress().was_applied() || rollout.RolloutTotals().selected() > 0};
}

void RolloutDesk::Judge(const ConfigNamespace& rollout, Led& led) {
  const absl::Duration now = kernel_.loop().Now();
  // The time for `min_applied_percent` begins when the canaries are named.
  if (!rollout.HasNamedStep() &&
      (rollout.RolloutProgress().had_clients() || now - led.since < kClientsComeBack))
    led.before = led.since - now;
  const absl::Duration age = led.before + now - led.since;
  RolloutFacts facts{rollout, led.timers, now, now - led.since};
  const bool has_settled = !led.was_taken_over || now - led.since >= kClientsComeBack;
  const bool reaches_members = GatherTotals(facts) && has_settled;
  if (!reaches_members) led.missed_member_at = now;
  facts.has_fresh_counts = facts.has_fresh_counts && reaches_members;
  facts.may_lack_clients = now - led.missed_member_at < config_limits::kTakenForLost;
  facts.has_older_members = kernel_.store().level() < storage::Level::kSafeChoices;
  facts.unreachable_groups = UnreachableGroups(catalog_, rollout);
  const auto check_heartbeats = [&](const WatchedService& name) {
    if (!name.service.empty() && sources_.has_overdue && sources_.has_overdue(name))
      facts.has_overdue_instances = true;
  };
  for (const internal::ConfigTotals* said : facts.totals) {
    for (const auto& found : said->services()) check_heartbeats({found.service_namespace(), found.service()});
  }
  check_heartbeats(ServiceOf(rollout.guard));
  facts.metrics = GatherMetrics(rollout, led);
  // `min_applied_percent` is judged once in a step. It waits for clients that have just left, which may come
  // back.
  const bool is_leaving =
      std::ranges::any_of(facts.totals, [](const auto* said) { return !said->leaving().empty(); });
  const bool awaits_guard = rollout.guard.min_applied_percent() > 0 && !led.is_judged;
  if (awaits_guard && has_settled &&
      age >= absl::Seconds(rollout.guard.within_s()) +
                 (is_leaving ? config_limits::kTakenForGone : absl::ZeroDuration()))
    facts.step_over = led.step;
  RolloutVerdict verdict = JudgeRollout(facts);
  led.timers = std::move(verdict.timers);
  led.metrics = verdict.metrics.states;
  if (verdict.kind != RolloutVerdict::kAborts && rollout.guard.min_applied_percent() > 0) {
    led.is_judged = led.is_judged || facts.step_over.has_value();
    NoteClock(rollout, age, led);
  }
  RolloutPilot::Decision decision = led.pilot.Look(
      rollout, {now, verdict, reaches_members, DeadlineOf(rollout), awaits_guard && !led.is_judged});
  if (decision.move.has_value()) {
    *decision.move->mutable_metrics() = led.metrics;
    return MoveIfLeading(rollout, *std::move(decision.move));
  }
  if (!verdict.canaries.has_value() && !decision.progress.has_value()) return;
  internal::ConfigCommand command;
  command.set_namespace_(rollout.name);
  // Free places can change at each look, so they must not crowd out the progress.
  const bool adds_names =
      verdict.canaries.has_value() &&
      (!rollout.HasNamedStep() || verdict.canaries->names_size() > rollout.canaries.names_size());
  led.wrote_canaries =
      verdict.canaries.has_value() && (adds_names || !decision.progress.has_value() || !led.wrote_canaries);
  if (led.wrote_canaries) {
    *command.mutable_canaries() = *std::move(verdict.canaries);
  } else if (decision.progress.has_value()) {
    command.mutable_totals()->set_rollout(led.id);
    *command.mutable_totals()->mutable_progress() = *std::move(decision.progress);
  }
  propose_(std::move(command));
}

void RolloutDesk::NoteClock(const ConfigNamespace& rollout, absl::Duration age, Led& led) const {
  const auto noted = rollout.totals.find(0);
  const bool is_final =
      noted != rollout.totals.end() && noted->second.step() == led.step && noted->second.judged();
  if (led.is_judged ? is_final : age < led.noted + absl::Seconds(2)) return;
  led.noted = age;
  internal::ConfigTotals clock;
  clock.set_step(rollout.head.rollout().step());
  clock.set_elapsed_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(age)));
  clock.set_judged(led.is_judged);
  Propose(rollout, std::move(clock));
}

// A leader that has stalled may have been replaced without knowing it. So its verdict counts only if a quorum
// still follows it, and the rollout is where it was.
void RolloutDesk::MoveIfLeading(const ConfigNamespace& rollout, internal::ConfigRolloutMove move) {
  kernel_.LinearizableBarrier(
      kernel_.own(), lifetime_.Guard([this, name = rollout.name, term = LedTerm(),
                                      move = std::move(move)](ClientError error) mutable {
        const ConfigNamespace* now = catalog_.FindRollout(name, move.id());
        if (error != ClientError::kOk || LedTerm() != term || now == nullptr ||
            now->head.rollout().step() != move.step())
          return;
        if (move.kind() == internal::ConfigRolloutMove::ABORT && !std::exchange(led_[name].is_aborting, true))
          ++aborts_;
        internal::ConfigCommand command;
        command.set_namespace_(name);
        *command.mutable_move_rollout() = std::move(move);
        propose_(std::move(command));
      }));
}

}  // namespace cairn::server
