#include "server/services/config/rollout/pilot.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"
#include "storage/tables/config/limits.h"

namespace cairn::server {
namespace {

using internal::ConfigDeparture;
using internal::ConfigRolloutProgress;

// If two looks are further apart, the leader has stalled and has heard nothing meanwhile.
constexpr absl::Duration kLongestTimeBetweenLooks = absl::Seconds(2);
constexpr absl::Duration kTimeToSettle = absl::Seconds(5);
// An unreachable member extends a deadline by at most this time.
constexpr absl::Duration kLongestExcuse = absl::Minutes(10);

template <typename Predicate>
bool AnyMember(const ConfigNamespace& name_space, const Predicate& holds) {
  return std::ranges::any_of(name_space.totals,
                             [&holds](const auto& entry) { return entry.first != 0 && holds(entry.second); });
}

// An entry must stay until each member has dropped its departure. Otherwise it would be counted twice.
// Returns the number of dropped entries.
uint32_t DropSurplus(const std::set<uint64_t>& still_named,
                     google::protobuf::RepeatedPtrField<ConfigDeparture>& list) {
  constexpr auto kKept = static_cast<int>(config_limits::kGoneNamed);
  if (list.size() <= kKept) return 0;
  const auto dropped = std::stable_partition(
      list.begin() + kKept, list.end(),
      [&still_named](const ConfigDeparture& one) { return still_named.contains(one.client()); });
  const auto count = static_cast<uint32_t>(list.end() - dropped);
  list.erase(dropped, list.end());
  return count;
}

void CountCrash(const ConfigDeparture& crash, int change, ConfigRolloutProgress* progress) {
  auto& groups = *progress->mutable_namespaces();
  const auto known = std::ranges::find(groups, crash.group(), &internal::ConfigRunMemory::group);
  internal::ConfigRunMemory& memory = known == groups.end() ? *groups.Add() : *known;
  memory.set_group(crash.group());
  if (crash.attempt() == ConfigDeparture::START_WITHOUT)
    return memory.set_crashed_without(memory.crashed_without() + change);
  if (change > 0 || memory.crashes() > 0) memory.set_crashes(memory.crashes() + change);
  if (crash.attempt() == ConfigDeparture::APPLY) memory.set_apply_crashes(memory.apply_crashes() + change);
  if (crash.attempt() == ConfigDeparture::START) memory.set_start_crashes(memory.start_crashes() + change);
}

void AddHashes(const google::protobuf::RepeatedField<uint64_t>& more,
               google::protobuf::RepeatedField<uint64_t>& list) {
  std::set<uint64_t> known(list.begin(), list.end());
  for (const uint64_t hash : more) {
    if (known.size() < config_limits::kGoneNamed && known.insert(hash).second) list.Add(hash);
  }
}

// Totals change only when their clients do, so those of a member that hangs would look like good news.
bool MembersHaveAnswered(const ConfigNamespace& name_space, ConfigRolloutProgress* progress) {
  if (progress->question() == 0) progress->set_question(progress->serial() + 1);
  return !AnyMember(name_space, [progress](const internal::ConfigTotals& totals) {
    return !SaysNothing(totals) && totals.answer() != progress->question();
  });
}

v1::RolloutWait WhyTheClockStands(const ConfigNamespace& name_space, const storage::RolloutSum& sum,
                                  bool reaches_members, bool had_clients) {
  const internal::ConfigRolloutRecord& rollout = name_space.head.rollout();
  const auto is_behind = [&](const internal::ConfigTotals& totals) {
    return !SaysNothing(totals) &&
           (totals.step() != rollout.step() || totals.names_seen() < name_space.canaries.step_serial());
  };
  if (rollout.has_paused_by()) return v1::ROLLOUT_WAIT_PAUSED;
  if (!reaches_members || AnyMember(name_space, is_behind)) return v1::ROLLOUT_WAIT_MEMBER;
  if (!had_clients) return v1::ROLLOUT_WAIT_NO_CLIENT;
  if (!name_space.HasNamedStep()) return v1::ROLLOUT_WAIT_MEMBER;
  // A release that makes programs hang gets no reports, and no rejections either.
  const bool lacks_reports =
      (sum.applied() == 0 && sum.selected() > sum.gone()) || uint64_t{sum.unanswered()} * 10 > sum.selected();
  return lacks_reports ? v1::ROLLOUT_WAIT_NOT_APPLIED : v1::ROLLOUT_WAIT_UNSPECIFIED;
}

internal::ConfigRolloutMove MoveOf(const ConfigNamespace& name_space, internal::ConfigRolloutMove::Kind kind,
                                   const std::string& reason, uint64_t group = 0) {
  const bool aborts = kind == internal::ConfigRolloutMove::ABORT;
  const v1::RolloutFetchers fetchers = name_space.Fetchers().Shown();
  internal::ConfigRolloutMove move;
  move.set_kind(kind);
  move.set_id(name_space.head.rollout().id());
  move.set_step(name_space.head.rollout().step());
  move.set_author(aborts ? "guard" : kind == internal::ConfigRolloutMove::COMPLETE ? "repair" : kBakeAuthor);
  move.set_reason(!aborts
                      ? reason
                      : absl::StrCat("guard: ", reason,
                                     fetchers.judged() + fetchers.unseen() == 0
                                         ? ""
                                         : "; refresh or restart the Spring clients that have fetched it"));
  move.set_group(group);
  return move;
}

// Each note is a revision of the store, so a long step gets fewer of them.
bool IsWorthANote(const ConfigRolloutProgress& noted, ConfigRolloutProgress next, uint32_t bake_s) {
  const uint64_t interval_ms = std::clamp<uint64_t>(uint64_t{bake_s} * 10, 2'000, 30'000);
  if (next.baked_ms() < noted.baked_ms() || next.baked_ms() >= noted.baked_ms() + interval_ms) return true;
  if (next.waited_ms() + next.excused_ms() >= noted.waited_ms() + noted.excused_ms() + 30'000) return true;
  if (AreMetricsWorthANote(noted.metrics(), next.metrics())) return true;
  *next.mutable_metrics() = noted.metrics();
  next.set_baked_ms(noted.baked_ms());
  next.set_waited_ms(noted.waited_ms());
  next.set_excused_ms(noted.excused_ms());
  return next.SerializeAsString() != noted.SerializeAsString();
}

}  // namespace

bool SaysNothing(const internal::ConfigTotals& totals) {
  return totals.selected() == 0 && totals.leaving().empty() && totals.departures().empty() &&
         totals.returned().empty() && totals.instances() == 0 && totals.fetchers().empty() &&
         totals.namespaces().empty();
}

bool DeparturesCouldBreak(const v1::RolloutGuard& guard, const storage::RolloutSum& sum) {
  const uint32_t undecided = sum.undecided(),
                 worst = (guard.lost_limit_is_implied() ? 0 : sum.lost()) + undecided;
  if (undecided == 0 || (!guard.has_max_lost() && !guard.has_max_lost_percent())) return false;
  return undecided >= config_limits::kGoneNamed ||  // A member may have more than it names.
         (guard.has_max_lost() && worst > guard.max_lost()) ||
         (guard.has_max_lost_percent() &&
          100.0 * worst > guard.max_lost_percent() * (sum.reached() + undecided));
}

RolloutPilot::Decision RolloutPilot::Look(const ConfigNamespace& name_space, const Conditions& conditions) {
  passed_ = std::min(conditions.now - last_look_.value_or(conditions.now), kLongestTimeBetweenLooks);
  last_look_ = conditions.now;
  watched_ += passed_;

  const RolloutVerdict& verdict = conditions.verdict;
  Decision decision;
  if (verdict.kind == RolloutVerdict::kAborts)
    return {.move = MoveOf(name_space, internal::ConfigRolloutMove::ABORT, verdict.why, verdict.group)};
  if (verdict.kind == RolloutVerdict::kCompletes)
    return {.move = MoveOf(name_space, internal::ConfigRolloutMove::COMPLETE, verdict.why)};

  sum_ = name_space.RolloutTotals();
  const ConfigRolloutProgress& noted = name_space.RolloutProgress();
  ConfigRolloutProgress progress = noted;
  progress.mutable_namespaces()->Assign(verdict.memory.begin(), verdict.memory.end());
  *progress.mutable_metrics() = verdict.metrics.states;
  DecideDepartures(name_space, &progress);
  for (const auto& [member, totals] : name_space.totals) {
    if (totals.had_clients()) progress.set_had_clients(true);
    if (totals.was_applied()) progress.set_was_applied(true);
    AddHashes(totals.unhealthy_by(), *progress.mutable_was_unhealthy());
    AddHashes(totals.unhealthy_before(), *progress.mutable_unhealthy_before());
  }
  name_space.Fetchers().Remember(&progress);
  const bool has_trouble = verdict.kind == RolloutVerdict::kHasTrouble;
  progress.set_concern(has_trouble ? verdict.why : verdict.metrics.why);
  progress.set_concerned_group(has_trouble ? verdict.group : 0);
  // An idle step by hand writes nothing.
  const bool has_deadline = conditions.deadline > absl::ZeroDuration();
  if (name_space.bake_s > 0 || has_deadline || !progress.concern().empty())
    EnterStep(name_space.head.rollout().step(), &progress);
  if (name_space.bake_s > 0) decision.move = Bake(name_space, conditions, &progress);
  if (has_deadline && !decision.move.has_value())
    decision.move = WatchDeadline(name_space, conditions, &progress);
  if (IsWorthANote(noted, progress, name_space.bake_s)) {
    progress.set_serial(noted.serial() + 1);
    decision.progress = std::move(progress);
  }
  return decision;
}

void RolloutPilot::DecideDepartures(const ConfigNamespace& name_space, Progress* progress) {
  auto& lost = *progress->mutable_lost();
  // A run that is back was only cut off.
  const auto is_back = [this](const ConfigDeparture& one) { return sum_.HasReturned(one.run()); };
  lost.erase(std::remove_if(lost.begin(), lost.end(), is_back), lost.end());
  auto& crashes = *progress->mutable_crashes();
  for (const ConfigDeparture& crash : crashes) {
    if (is_back(crash)) CountCrash(crash, -1, progress);
  }
  crashes.erase(std::remove_if(crashes.begin(), crashes.end(), is_back), crashes.end());

  std::map<uint64_t, absl::Duration> undecided;
  std::set<uint64_t> named, newly_lost;
  const auto decide = [&](const ConfigDeparture& departure) {
    named.insert(departure.client());
    if (!sum_.IsUndecided(departure)) return;
    const absl::Duration since = departed_at_.try_emplace(departure.run(), watched_).first->second;
    if (!undecided.emplace(departure.run(), since).second) return;
    const bool is_lost = watched_ - since >= config_limits::kTakenForLost;
    if (!is_lost) *progress->add_departures() = departure;
    if (is_lost && departure.attempt() != ConfigDeparture::START_WITHOUT &&
        !sum_.IsLost(departure.client()) && newly_lost.insert(departure.client()).second) {
      ConfigDeparture& added = *lost.Add() = departure;
      if (static_cast<size_t>(lost.size()) > storage::config_limits::kIdsKept) added.clear_id();
    }
    if (!is_lost || !departure.has_attempt()) return;
    (*progress->add_crashes() = departure).clear_id();
    CountCrash(departure, 1, progress);
  };
  progress->clear_departures();
  for (const ConfigDeparture& departure : name_space.RolloutProgress().departures()) decide(departure);
  for (const auto& [member, totals] : name_space.totals) {
    for (const ConfigDeparture& departure : totals.departures()) decide(departure);
  }
  departed_at_ = std::move(undecided);
  progress->set_earlier_lost(progress->earlier_lost() + DropSurplus(named, lost));
  DropSurplus(named, crashes);
}

void RolloutPilot::EnterStep(uint32_t step, Progress* progress) {
  if (progress->step() != step) {
    progress->set_step(step);
    progress->clear_baked_ms();
    progress->clear_clock_restarts();
    progress->clear_waited_ms();
    progress->clear_excused_ms();
  }
  if (std::exchange(step_, step) == step) return;
  RestartClock(absl::Milliseconds(progress->baked_ms()));
  waited_ = absl::Milliseconds(progress->waited_ms());
  excused_ = absl::Milliseconds(progress->excused_ms());
}

void RolloutPilot::RestartClock(absl::Duration baked) {
  baked_ = baked;
  was_baking_ = false;
  unbaked_at_ = watched_;
  baked_since_ = last_look_.value_or(baked_since_);
  settled_at_ = watched_ + kTimeToSettle;
}

// In a large fleet, some client is always between two members. A departure after the step's time therefore
// holds up the rollout only if it could break the guard.
bool RolloutPilot::AwaitsDepartures(const v1::RolloutGuard& guard) const {
  const auto left_in_step = [this](const auto& entry) { return entry.second <= unbaked_at_ + kTimeToSettle; };
  return std::ranges::any_of(departed_at_, left_in_step) || DeparturesCouldBreak(guard, sum_);
}

// A member that restarts has forgotten who left it and who was healthy. The time so far then proves nothing.
void RolloutPilot::NoteReporters(const ConfigNamespace& name_space, Progress* progress) {
  const auto has_vanished = [&name_space](const ConfigRolloutProgress::Reporter& reporter) {
    const auto totals = name_space.totals.find(reporter.member_id());
    return totals == name_space.totals.end() || totals->second.started_ms() != reporter.started_ms();
  };
  if (std::any_of(progress->reporters().begin(), progress->reporters().end(), has_vanished)) {
    RestartClock(absl::ZeroDuration());
    progress->set_clock_restarts(progress->clock_restarts() + 1);
  }
  progress->clear_reporters();
  for (const auto& [member, totals] : name_space.totals) {
    if (totals.selected() == 0 && totals.departures().empty()) continue;
    ConfigRolloutProgress::Reporter& reporter = *progress->add_reporters();
    reporter.set_member_id(member);
    reporter.set_started_ms(totals.started_ms());
  }
}

RolloutPilot::Move RolloutPilot::Bake(const ConfigNamespace& name_space, const Conditions& conditions,
                                      Progress* progress) {
  NoteReporters(name_space, progress);
  const RolloutVerdict& verdict = conditions.verdict;
  v1::RolloutWait wait =
      WhyTheClockStands(name_space, sum_, conditions.reaches_members, progress->had_clients());
  // In the first seconds, the members may simply not have counted their clients yet.
  if (wait == v1::ROLLOUT_WAIT_NO_CLIENT && watched_ < settled_at_) wait = v1::ROLLOUT_WAIT_MEMBER;
  const MetricVerdict& metrics = verdict.metrics;
  if (metrics.kind == MetricVerdict::kRestartsClock) baked_ = absl::ZeroDuration();
  if (metrics.kind != MetricVerdict::kAllows && wait == v1::ROLLOUT_WAIT_UNSPECIFIED)
    wait = v1::ROLLOUT_WAIT_METRIC;
  const bool bakes = wait == v1::ROLLOUT_WAIT_UNSPECIFIED;
  const absl::Duration bake = absl::Seconds(name_space.bake_s);
  if (std::exchange(was_baking_, bakes) && bakes) baked_ = std::min(baked_ + passed_, bake);
  const bool is_baked = bakes && baked_ >= bake && verdict.kind <= RolloutVerdict::kAwaitsDeparture;
  if (bakes && baked_ >= bake && !is_baked) {
    wait = v1::ROLLOUT_WAIT_EVIDENCE;
    progress->set_concern(verdict.why);
    progress->set_concerned_group(verdict.group);
  }
  if (!is_baked) {
    unbaked_at_ = watched_;
    baked_since_ = conditions.now;
    progress->clear_question();
  }
  awaits_metrics_ = is_baked && metrics.asked_at <= baked_since_;
  if (awaits_metrics_) wait = v1::ROLLOUT_WAIT_METRIC;
  if (is_baked && !MembersHaveAnswered(name_space, progress)) wait = v1::ROLLOUT_WAIT_MEMBER;
  if (is_baked && conditions.awaits_guard) wait = v1::ROLLOUT_WAIT_GUARD;
  if (is_baked && (name_space.judges_crashes ? verdict.kind == RolloutVerdict::kAwaitsDeparture
                                             : AwaitsDepartures(name_space.guard)))
    wait = v1::ROLLOUT_WAIT_DEPARTURE;
  progress->set_baked_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(baked_)));
  progress->set_wait(wait);
  if (!is_baked || wait != v1::ROLLOUT_WAIT_UNSPECIFIED) return std::nullopt;
  internal::ConfigRolloutMove promotion =
      MoveOf(name_space, internal::ConfigRolloutMove::PROMOTE,
             verdict.why.empty() && !metrics.why.empty() ? "warning: " + metrics.why : verdict.why);
  promotion.set_faults_seen(sum_.faults());
  return promotion;
}

// Rule 8.
RolloutPilot::Move RolloutPilot::WatchDeadline(const ConfigNamespace& name_space,
                                               const Conditions& conditions, Progress* progress) {
  const RolloutVerdict& verdict = conditions.verdict;
  const bool may_wait =
      (verdict.kind == RolloutVerdict::kNeedsRestart && verdict.metrics.kind == MetricVerdict::kAllows) ||
      (verdict.kind == RolloutVerdict::kNeedsPerson && name_space.deadline_s == 0 && !name_space.repair);
  progress->set_nears_deadline(!name_space.head.rollout().has_paused_by() && !may_wait);
  if (progress->nears_deadline())
    (!conditions.reaches_members && excused_ < kLongestExcuse ? excused_ : waited_) += passed_;
  progress->set_waited_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(waited_)));
  progress->set_excused_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(excused_)));
  if (!progress->nears_deadline() || waited_ < conditions.deadline) return std::nullopt;
  // A metric that stops the clock keeps the step from ending, whatever the clients do.
  const bool is_of_metric =
      verdict.metrics.kind != MetricVerdict::kAllows && verdict.kind != RolloutVerdict::kHasTrouble;
  const bool has_cause = verdict.kind != RolloutVerdict::kReady && !is_of_metric;
  const std::string cause =
      is_of_metric                                       ? verdict.metrics.why
      : has_cause                                        ? verdict.why
      : name_space.bake_s == 0                           ? "nobody promoted it"
      : progress->wait() == v1::ROLLOUT_WAIT_MEMBER      ? "a member did not count its clients"
      : progress->wait() == v1::ROLLOUT_WAIT_NOT_APPLIED ? "clients did not apply the release"
      : name_space.guard.metrics().empty()
          ? "its bake was delayed, so give it a longer deadline"
          : "its bake was delayed or began again, so see its metrics in cairn config rollout status";
  const std::string why = absl::StrCat("step ", name_space.head.rollout().step() + 1, " did not end within ",
                                       absl::FormatDuration(conditions.deadline), ": ", cause);
  if (name_space.repair)
    return MoveOf(name_space, internal::ConfigRolloutMove::COMPLETE,
                  "warning: the repair is unproven, because " + why);
  return MoveOf(name_space, internal::ConfigRolloutMove::ABORT, why, has_cause ? verdict.group : 0);
}

}  // namespace cairn::server
