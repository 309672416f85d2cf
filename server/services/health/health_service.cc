#include "server/services/health/health_service.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/names/checks.h"
#include "server/services/listing/listed.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"

namespace cairn::server {

namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
// The first run of a check that is new to this member begins within this time.
constexpr absl::Duration kFirstRunWithin = absl::Seconds(1);
// Another member may have run a check until this long ago.
constexpr absl::Duration kTakeOverWithin = absl::Seconds(10);
// Of the interval, to both sides.
constexpr double kJitter = 0.1;
// Runs begin at multiples of this time, so that many share each wake-up of a thread.
constexpr absl::Duration kRunsBeginEvery = absl::Milliseconds(50);
// A program still answers for a while after it has deregistered, and may be back soon.
constexpr absl::Duration kTakenPortIsFreeAfter = absl::Minutes(1);
// A program registers within this time after it has opened its port.
constexpr absl::Duration kNewcomerRegistersWithin = absl::Minutes(1);
constexpr char kTakenAddressNote[] =
    "a newer instance has taken this address and port. If both share them, register this one again";

void NotePassedRun(RunningCheck& running, absl::Duration now) {
  if (running.has_passed && running.gone_at.has_value()) {
    running.recent_death = {running.passed_at, *running.gone_at, now + kNewcomerRegistersWithin};
  } else if (running.recent_death.has_value() && now > running.recent_death->newcomers_until) {
    running.recent_death.reset();
  }
  running.passed_at = now;
  running.has_passed = true;
  running.gone_at.reset();
}

std::string WatchedKey(const ServiceName& service, const std::string& id) {
  return storage::InstanceKeyOf({service.name_space, service.service, id});
}

// A check of something else, such as a database, says nothing about who has the instance's port. An only
// check can use a port for management.
bool ChecksOwnProgram(const v1::Check& check, const v1::Instance& instance) {
  if (!check.address().empty() && check.address() != instance.address()) return false;
  return check.port() == 0 || instance.checks_size() == 1 ||
         std::ranges::count(instance.ports(), check.port(), &v1::Port::number) > 0;
}

bool IsPlan(const storage::Event& event) {
  return event.space == storage::Space::kSystem && event.key.size() == 1 &&
         event.key[0] == storage::kHealthPlanTable;
}

}  // namespace

HealthService::HealthService(const HealthOptions& options, const Dependencies& dependencies)
    : options_(options),
      kernel_(dependencies.kernel),
      registry_(dependencies.registry),
      random_(dependencies.random),
      targets_(dependencies.targets),
      prober_(dependencies.prober) {
  if (Lessor* lessor = kernel_.lessor())
    expiries_.emplace(kernel_.loop(), *lessor, expiry_sources_, options_.max_expiry_delay);
  kernel_.AddSystemListener(kernel_.own(), this);
  registry_.SetObserver(this);
  ReadPlan(kernel_.store());
  LearnMembers();
  addresses_.OnRebuilt();
  host_marks_.OnRebuilt();
  ports_.OnRebuilt(registry_.catalog());
  ReconcileAll();
  tick_ = kernel_.loop().After(kTick, [this] { Tick(); });
}

HealthService::~HealthService() {
  Stop();
  registry_.SetObserver(nullptr);
  kernel_.RemoveSystemListener(this);
}

void HealthService::Stop() {
  stopped_ = true;
  tick_.reset();
  watched_.clear();
}

// --- The plan ---

void HealthService::ReadPlan(storage::Store& store) {
  const auto value = store.FindSystem(std::string(1, storage::kHealthPlanTable));
  plan_.Clear();
  if (value.ok() && value->has_value()) {
    CAIRN_CHECK(plan_.ParseFromString(*(*value)->bytes)) << "the stored health plan does not parse";
  }
}

void HealthService::OnApplied(std::span<const storage::RevisionEvents> events) {
  bool is_new = false;
  for (const storage::RevisionEvents& revision : events)
    revision.ForEach(storage::Space::kSystem,
                     [&](const storage::Event& event) { is_new = is_new || IsPlan(event); });
  if (!is_new) return;
  ReadPlan(kernel_.store());
  ReconcileAll();
}

void HealthService::OnStateLeaving() { watched_.clear(); }
void HealthService::OnStateReplaced() { ReadPlan(kernel_.store()); }
void HealthService::SetOutOfService(std::string_view reason) {
  out_of_service_ = !reason.empty();
  ReconcileAll();
}

void HealthService::Tick() {
  tick_ = kernel_.loop().After(kTick, [this] { Tick(); });
  LearnMembers();
  KeepPlan();
  addresses_.Tick();
  host_marks_.ProposeSoon();
  unreachable_.Tick();
}

void HealthService::LearnMembers() {
  std::vector<Url> urls;
  for (const MemberInfo& member : kernel_.Members()) {
    for (const auto* list : {&member.peer_urls, &member.client_urls}) {
      for (const std::string& text : *list) {
        absl::StatusOr<Url> url = ParseUrl(text);
        if (url.ok()) urls.push_back(*std::move(url));
      }
    }
  }
  targets_.SetMembers(std::move(urls));
}

void HealthService::KeepPlan() {
  // Without instances there is nothing to plan, and a cluster that is used as etcd alone sees no revision
  // that is not its own.
  const bool has_instances = registry_.ready() && registry_.catalog().instances() > 0;
  if (kernel_.leader() != kernel_.self() || !has_instances) return keeper_.Forget();
  const KernelStatus status = kernel_.GetStatus();
  std::vector<PlanKeeper::Member> members;
  for (const MemberInfo& member : kernel_.Members()) {
    if (!member.votes) continue;
    const bool heard =
        member.id == kernel_.self() ||
        (!IsInQuarantine(kernel_.store(), member.id) &&
         std::any_of(status.peers.begin(), status.peers.end(), [&](const raft::PeerStatus& peer) {
           // One that receives a state knows neither the instances nor the plan of now.
           return peer.id == member.id && peer.active && !peer.snapshot;
         }));
    members.push_back({member.id, heard});
  }
  const bool last_resort = !options_.floor_is_explicit;
  auto next = keeper_.Next(kernel_.loop().Now(), plan_, members, options_.floor_percent, last_resort);
  if (next.has_value() && !proposing_plan_) ProposePlan(*std::move(next));
}

void HealthService::ProposePlan(internal::HealthPlan plan) {
  proposing_plan_ = true;
  ++counted_.plans;
  internal::RegistryCommand command;
  *command.mutable_health_plan() = std::move(plan);
  // Whatever became of it: the next tick looks at the plan that there is then.
  kernel_.Propose(kernel_.own(), storage::CommandOf(command),
                  lifetime_.Guard([this](storage::Result&&) { proposing_plan_ = false; }));
}

// --- Whose checks this member runs ---

void HealthService::OnInstancesChanged(const CatalogChanges& changes) {
  for (const auto& [service, instances] : changes) {
    for (const InstanceChanged& change : instances) {
      Reconcile(service, change.id, change.after.get());
      addresses_.OnChanged(change);
      host_marks_.OnChanged(change);
      ports_.OnChanged(change, kernel_.loop().Now());
      unreachable_.OnChanged(change);
      if (!expiries_.has_value()) continue;
      expiry_sources_.OnChanged(change);
      expiries_->OnChanged(change);
    }
  }
}

void HealthService::OnInstancesRebuilt() {
  addresses_.OnRebuilt();
  host_marks_.OnRebuilt();
  ports_.OnRebuilt(registry_.catalog());
  ReconcileAll();
}

void HealthService::ReconcileAll() {
  if (!registry_.ready()) return;
  std::erase_if(watched_, [this](const auto& watched) {
    const Watched& one = watched.second;
    return registry_.catalog().FindInstance(one.name_space, one.service, one.id) == nullptr;
  });
  registry_.catalog().VisitServices({}, {}, [this](const CatalogService& service) {
    for (const auto& [id, instance] : service.instances) Reconcile(service.name, id, instance.get());
    return true;
  });
}

void HealthService::Reconcile(const ServiceName& service, const std::string& id,
                              const CatalogInstance* instance) {
  // Its owner reports the others.
  if (instance == nullptr ||
      static_cast<size_t>(instance->shown.checks_size()) == instance->ttl_checks.size()) {
    if (!watched_.empty()) watched_.erase(WatchedKey(service, id));
    return;
  }
  const std::string key = WatchedKey(service, id);
  if (stopped_ || out_of_service_ || OwnerOf(plan_, key) != kernel_.self()) {
    watched_.erase(key);
    return;
  }
  Watched& watched = watched_[key];
  watched.address_is_taken = instance->address_is_taken;
  if (!watched.address_is_taken) watched.port_free_since.reset();
  if (watched.generation == instance->shown.generation()) return;
  watched.name_space = service.name_space;
  watched.service = service.service;
  watched.id = id;
  watched.generation = instance->shown.generation();
  StartChecks(instance->whole(), &watched);
}

void HealthService::StartChecks(const cairn::v1::Instance& instance, Watched* watched) {
  const std::string key = WatchedKey({watched->name_space, watched->service}, watched->id);
  auto former = std::exchange(watched->checks, {});
  for (const cairn::v1::Check& check : instance.checks()) {
    if (check.has_ttl()) continue;
    std::shared_ptr<Running>& running = watched->checks[check.id()];
    const uint64_t fingerprint = FingerprintOf(check, instance);
    const auto same = former.find(check.id());
    // An instance that registers anew goes on failing from where it was.
    const bool goes_on = same != former.end() && same->second->fingerprint == fingerprint;
    running = goes_on ? same->second : std::make_shared<Running>();
    auto target = std::make_shared<ProbeTarget>(TargetOfCheck(instance, check));
    target->is_silent = goes_on && running->target->is_silent;
    if (!goes_on) running->passed_at = kernel_.loop().Now() - IntervalOf(check) - kTakeOverWithin;
    running->has_passed = false;
    running->recent_death.reset();
    running->target = std::move(target);
    running->fingerprint = fingerprint;
    const bool same_interval = running->interval == IntervalOf(check);
    running->interval = IntervalOf(check);
    running->passing_after = PassingAfter(check);
    running->failing_after = FailingAfter(check);
    if (!goes_on || (!same_interval && !running->under_way)) {
      Schedule(key, running, Chance(std::min(running->interval, kFirstRunWithin)));
    }
  }
}

// --- Running them ---

absl::Duration HealthService::Chance(absl::Duration below) {
  constexpr uint64_t kParts = 1 << 20;
  return below * (static_cast<double>(random_.Next() % kParts) / static_cast<double>(kParts));
}

void HealthService::Schedule(const std::string& key, const std::shared_ptr<Running>& running,
                             absl::Duration delay) {
  running->due = kernel_.loop().Now() + delay;
  running->timer = kernel_.loop().After(delay, [this, key, weak = std::weak_ptr(running)] {
    if (const auto due = weak.lock()) Run(key, due);
  });
}

void HealthService::Run(const std::string& key, const std::shared_ptr<Running>& running) {
  const absl::Duration now = kernel_.loop().Now();
  ++counted_.under_way;
  running->under_way = true;
  const raft::NodeId helper = unreachable_.BeforeRun(running);
  runs_.Run(helper, helper ? watched_.at(key).Key() : internal::InstanceKey(), running->target,
            lifetime_.Guard([this, key, weak = std::weak_ptr(running), now,
                             late = now - running->due](ProbeResult result) {
              --counted_.under_way;
              counted_.lag.Add(late + result.waited);
              counted_.took.Add(result.took);
              // What belongs to another member by now, or is gone, is of no interest.
              if (const auto current = weak.lock()) OnResult(key, current, now, std::move(result));
            }));
}

void HealthService::OnResult(const std::string& key, const std::shared_ptr<Running>& running,
                             absl::Duration began, ProbeResult result) {
  running->under_way = false;
  const absl::Duration now = kernel_.loop().Now();
  // A helper that gives no answer is no sign of a shortage here.
  if (running->doubt.helper) {
    running->skipped.reset();
  } else {
    NoteDelay(*running, result.ran ? began + result.waited : now, result);
  }
  if (result.unreachable()) running->silent_at = now - result.took / 2;
  if (result.ran)
    ++(result.state == cairn::v1::INSTANCE_STATE_PASSING   ? counted_.passing
       : result.state == cairn::v1::INSTANCE_STATE_WARNING ? counted_.warning
                                                           : counted_.critical);
  const absl::Duration next =
      began + running->interval * (1 - kJitter) + Chance(running->interval * (2 * kJitter));
  const absl::Duration step = std::min(kRunsBeginEvery, running->interval / 50);
  Schedule(key, running, std::max(absl::Floor(next, step) - now, absl::ZeroDuration()));
  if (result.ran) return Decide(key, running, std::move(result));
  UnreachableChecks::OnResult(result, running->doubt);
}

void HealthService::NoteDelay(Running& running, absl::Duration until, const ProbeResult& result) {
  const Running::Skipped delay = running.skipped.value_or(Running::Skipped{running.due, result.shortage});
  backlog_.Add(kernel_.loop().Now(), {until - delay.since, delay.shortage});
  running.skipped = result.ran ? std::nullopt : std::optional(delay);
}

void HealthService::Decide(const std::string& key, const std::shared_ptr<Running>& running,
                           ProbeResult result) {
  const auto watched = watched_.find(key);
  if (watched == watched_.end()) return;
  UnreachableChecks::OnResult(result, running->doubt);
  if (storage::IsHealthy(result.state)) {
    if (IsAnsweredByNewcomer(watched->second, *running)) return ReportTakenAddress(watched->second, running);
    NotePassedRun(*running, kernel_.loop().Now());
  } else if (!running->gone_at.has_value() &&
             (result.port_closed ||
              (result.unreachable() && running->streak.failures() + 1 >= running->failing_after))) {
    running->gone_at = kernel_.loop().Now();
  }
  if (result.timed_out != running->target->is_silent) {
    auto target = std::make_shared<ProbeTarget>(*running->target);
    target->is_silent = result.timed_out;
    running->target = std::move(target);
  }
  auto decided = running->streak.Add(result.state, running->passing_after, running->failing_after);
  // A warning counts as healthy, so a failure must not lift a critical check to it.
  const cairn::v1::Check& check = running->target->check;
  if (!decided.has_value() && check.warning_after() != 0 &&
      running->streak.failures() >= check.warning_after() &&
      RecordedResult(watched->second, check.id(), /*needs_port=*/false).state ==
          cairn::v1::INSTANCE_STATE_PASSING)
    decided = cairn::v1::INSTANCE_STATE_WARNING;
  if (!decided.has_value()) return;
  running->decided = *decided;
  running->note = std::move(result.note);
  running->port_closed = result.port_closed && *decided == cairn::v1::INSTANCE_STATE_CRITICAL;
  if (!result.unreachable() || *decided != cairn::v1::INSTANCE_STATE_CRITICAL)
    return Report(watched->second, running, unreachable_.TimeForReturns(watched->second, *running));
  const bool is_change = RecordedResult(watched->second, check.id(), /*needs_port=*/false).state != *decided;
  unreachable_.OnFailed(key, running, is_change);
}

bool HealthService::IsAnsweredByNewcomer(Watched& watched, const Running& running) {
  std::optional<PortUsers::Death> death = running.recent_death;
  if (running.has_passed && running.gone_at.has_value()) death = {running.passed_at, *running.gone_at};
  if (!watched.address_is_taken && running.has_passed && !death.has_value()) return false;
  const CatalogInstance* instance = InstanceOf(watched);
  // Heartbeats show whether their own program lives.
  if (instance == nullptr || !HeartbeatLeasesOf(*instance).empty() ||
      !ChecksOwnProgram(running.target->check, instance->shown))
    return false;
  if (!watched.address_is_taken && death.has_value()) return ports_.HasNewcomer(instance->shown, death);
  // This member has taken over the check, or the instance has registered again.
  if (!watched.address_is_taken) {
    return ports_.HasNewcomer(instance->shown, std::nullopt) &&
           (running.gone_at.has_value() ||
            RecordedResult(watched, running.target->check.id(), /*needs_port=*/true).port_closed);
  }
  if (ports_.IsInUse(instance->shown)) {
    watched.port_free_since.reset();
    return true;
  }
  const absl::Duration now = kernel_.loop().Now();
  const absl::Duration free_since = watched.port_free_since.value_or(now);
  watched.port_free_since = free_since;
  return now - free_since < kTakenPortIsFreeAfter;
}

void HealthService::ReportTakenAddress(const Watched& watched, const std::shared_ptr<Running>& running) {
  const auto is_reported = [&running](const v1::CheckStatus& check) {
    return check.id() == running->target->check.id() && check.note() == kTakenAddressNote;
  };
  if (running->proposing || (watched.address_is_taken &&
                             std::ranges::any_of(InstanceOf(watched)->shown.check_status(), is_reported)))
    return;
  internal::CheckResult result;
  result.set_state(v1::INSTANCE_STATE_CRITICAL);
  result.set_note(kTakenAddressNote);
  result.set_address_taken(true);
  ProposeResult(watched, running, std::move(result));
}

bool HealthService::MayHold() const { return plan_.last_resort(); }

const CatalogInstance* HealthService::InstanceOf(const Watched& watched) const {
  return registry_.catalog().FindInstance(watched.name_space, watched.service, watched.id);
}

HealthService::Recorded HealthService::RecordedResult(const Watched& watched, const std::string& check,
                                                      bool needs_port) {
  const std::string key = WatchedKey({watched.name_space, watched.service}, watched.id);
  const auto window = kernel_.store().FindSystem(storage::FlapKeyOf(key, check));
  internal::FlapRecord flaps;
  if (window.ok() && window->has_value() && flaps.ParseFromString(*(*window)->bytes) &&
      flaps.held_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED) {
    return {flaps.held_state(), flaps.held_port_closed()};
  }
  const auto quiet =
      kernel_.store().FindSystem(storage::QuietKeyOf({watched.name_space, watched.service, watched.id}));
  internal::QuietRecord record;
  if (quiet.ok() && quiet->has_value() && record.ParseFromString(*(*quiet)->bytes)) {
    for (const internal::CheckRecord& each : record.pending()) {
      if (each.id() == check) return {each.state()};
    }
  }
  if (needs_port) {
    const auto stored = kernel_.store().FindSystem(key);
    if (!stored.ok() || !stored->has_value()) return {};
    const internal::InstanceRecord instance = storage::ParseInstanceRecord(**stored);
    for (const internal::CheckRecord& each : instance.checks()) {
      if (each.id() == check) return {each.state(), each.port_closed()};
    }
  }
  const CatalogInstance* instance =
      registry_.catalog().FindInstance(watched.name_space, watched.service, watched.id);
  if (instance == nullptr) return {};
  for (const cairn::v1::CheckStatus& each : instance->shown.check_status()) {
    if (each.id() == check) return {each.state()};
  }
  return {};
}

void HealthService::Report(const Watched& watched, const std::shared_ptr<Running>& running,
                           absl::Duration siblings_follow) {
  const std::string& check = running->target->check.id();
  if (running->proposing) return;
  // Only the last resort needs to know of a closed port.
  const bool port_closed = running->port_closed && plan_.last_resort();
  const Recorded recorded = RecordedResult(watched, check, port_closed);
  if (recorded.state == running->decided && (recorded.port_closed || !port_closed)) return;
  if (const CatalogInstance* instance = InstanceOf(watched);
      instance != nullptr && !storage::IsHealthy(running->decided) &&
      addresses_.IsTaken(instance->shown, kernel_.loop().Now() - running->passed_at))
    addresses_.PreventHold(instance->shown);
  internal::CheckResult result;
  result.set_siblings_follow_s(
      static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(siblings_follow, absl::Seconds(1)))));
  result.set_state(running->decided);
  result.set_note(running->note);
  result.set_port_closed(port_closed);
  ProposeResult(watched, running, std::move(result));
}

void HealthService::ProposeResult(const Watched& watched, const std::shared_ptr<Running>& running,
                                  internal::CheckResult result) {
  running->proposing = true;
  ++counted_.reports;
  *result.mutable_key() = watched.Key();
  result.set_check(running->target->check.id());
  result.set_epoch(plan_.epoch());
  internal::RegistryCommand command;
  *command.mutable_check_result() = std::move(result);
  registry_.pacer().Propose(kernel_.own(), std::move(command),
                            lifetime_.Guard([this, weak = std::weak_ptr(running)](storage::Result&& done) {
                              const bool dropped = done.error == ClientError::kInstanceReplaced ||
                                                   done.error == ClientError::kHealthPlanOutdated;
                              if (dropped) ++counted_.reports_dropped;
                              if (const auto current = weak.lock()) current->proposing = false;
                            }));
}

HealthCheckStats HealthService::stats() const {
  HealthCheckStats stats = counted_;
  stats.epoch = plan_.epoch();
  stats.members = static_cast<size_t>(plan_.member_ids_size());
  stats.instances = watched_.size();
  stats.behind =
      std::ranges::max(backlog_.Longest(kernel_.loop().Now()), prober_.LongestWait(), {}, &CheckDelay::time);
  for (const auto& [key, watched] : watched_) {
    stats.checks += watched.checks.size();
    for (const auto& [id, running] : watched.checks)
      stats.handed_over +=
          running->doubt.helper && running->doubt.is_blind && running->streak.failures() == 0 ? 1 : 0;
  }
  return stats;
}

void HealthService::AddMetrics(MetricFamilies* out) const {
  const HealthCheckStats now = stats();
  out->Gauge("cairn_health_plan_epoch",
             "Number of the plan that says who runs checks; the same on all members.", now.epoch);
  out->Gauge("cairn_health_members", "Members that take part in running checks.", now.members);
  out->Gauge("cairn_health_instances", "Instances whose checks this member runs.", now.instances);
  out->Gauge("cairn_health_checks", "Checks that this member runs.", now.checks);
  out->Gauge("cairn_health_checks_handed_over",
             "Checks that another member runs, because this one cannot reach their instances.",
             now.handed_over);
  out->Gauge("cairn_health_checks_under_way", "Runs of checks that have begun or wait for their turn.",
             now.under_way);
  out->Gauge("cairn_health_checks_behind_seconds",
             "The longest wait of a check for its start, among those that wait or have just run.",
             absl::ToDoubleSeconds(now.behind.time));
  const std::string runs = "cairn_health_check_runs_total";
  const std::string help = "Runs of checks, by outcome.";
  out->Counter(runs, help, now.passing, {{"outcome", "passing"}});
  out->Counter(runs, help, now.warning, {{"outcome", "warning"}});
  out->Counter(runs, help, now.critical, {{"outcome", "critical"}});
  out->Counter("cairn_health_reports_total", "Changes of a check's state that this member proposed.",
               now.reports);
  out->Counter("cairn_health_reports_dropped_total",
               "Results of checks that were dropped, because the instance or the plan had changed.",
               now.reports_dropped);
  out->Counter("cairn_health_plans_total", "Plans that this member proposed.", now.plans);
  out->Histogram("cairn_health_check_seconds", "How long runs of checks took.", now.took);
  out->Histogram("cairn_health_check_lag_seconds", "How much later than meant runs of checks began.",
                 now.lag);
}

}  // namespace cairn::server
