#include "server/services/config/rollout/verdict.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/services/config/rollout/canaries.h"
#include "server/services/config/rollout/run.h"

namespace cairn::server {
namespace {

using internal::ConfigDeparture;

constexpr absl::Duration kTimeToReplace = absl::Minutes(3);
constexpr absl::Duration kTimeWithoutCanary = absl::Seconds(90);
// A step without a bake may last for weeks, in which a fleet shrinks for other reasons.
constexpr absl::Duration kTimeToKeepSize = absl::Minutes(15);
// The leader waits this long for a member that has not counted yet. A repair waits until a lost member's
// clients have moved.
constexpr absl::Duration kTimeToCount = absl::Seconds(3), kTimeToMove = absl::Seconds(20);

// Returns the limit that `count` exceeds as a text, or "".
std::string BrokenLimit(uint32_t count, uint32_t of, bool has_most, uint32_t most, bool has_percent,
                        double percent) {
  if (has_most && count > most) return absl::StrCat(most);
  return has_percent && 100.0 * count > percent * of ? absl::StrCat(percent, " %") : "";
}

std::string BrokenLimitOnHealth(const v1::RolloutGuard& guard, uint32_t unhealthy, uint32_t of) {
  return BrokenLimit(unhealthy, of, guard.has_max_unhealthy(), guard.max_unhealthy(),
                     guard.has_max_unhealthy_percent(), guard.max_unhealthy_percent());
}

template <typename Ids>
std::string Named(const Ids& ids, uint32_t count) {
  std::set<std::string> few(ids.begin(), ids.end());
  while (few.size() > storage::config_limits::kIdsKept) few.erase(std::prev(few.end()));
  return few.empty() ? ""
                     : absl::StrCat(": ", absl::StrJoin(few, ", "), count > few.size() ? " and others" : "");
}

uint32_t Surplus(uint32_t a, uint32_t b) { return a - std::min(a, b); }
bool IsOverATenth(uint32_t part, uint32_t whole) { return uint64_t{part} * 10 > whole; }

// The first rule that applies decides. Rules 1 and 2 are in canaries.cc, and rule 8 is in pilot.cc.
class ClientJudge {
 public:
  explicit ClientJudge(const RolloutFacts& facts) : facts_(facts) {
    for (const internal::ConfigTotals* totals : facts.totals) sum_.Add(*totals);
    for (const auto& [run, each] : sum_.departures())
      undecided_[{each.group(), each.attempt()}] += sum_.IsUndecided(each);
  }

  RolloutVerdict Judge() {
    if (std::string why = JudgeReports(); !why.empty()) return {RolloutVerdict::kAborts, std::move(why)};
    // Rule 4. Clients that were down at the start show only when they start again without the release.
    const bool may_skip = rollout_.repair && !rollout_.head.rollout().has_paused_by();
    const bool is_outage =
        may_skip && (rollout_.canaries.steps() == 0
                         ? 2 * all_.settled() <= all_.clients()
                         : 2 * (all_.unhealthy_others() + groups_.crashed_without) > all_.clients());
    const bool has_counts =
        facts_.has_fresh_counts &&
        (facts_.hears_all_members || facts_.step_age >= (is_outage ? kTimeToMove : kTimeToCount));
    if (is_outage && has_counts)
      return {RolloutVerdict::kCompletes,
              "the repair skipped its steps, because most clients were down, or had not been healthy for a "
              "minute"};
    if (std::string why = JudgeOwnLimits(); !why.empty()) return {RolloutVerdict::kAborts, std::move(why)};
    RolloutVerdict worst = JudgeTogether();
    for (auto& [hash, group] : groups_.by_hash) {
      if (rollout_.bake_s == 0 && (facts_.step_age > kTimeToKeepSize || facts_.has_older_members))
        FollowFleet(hash, group);
      RolloutVerdict verdict = group.IsReached() && !facts_.unreachable_groups.contains(hash)
                                   ? JudgeGroup(hash, group)
                                   : RolloutVerdict();
      if (verdict.kind == RolloutVerdict::kAborts && facts_.may_lack_clients)
        verdict.kind = RolloutVerdict::kHasTrouble;
      if (std::pair(verdict.kind, !verdict.why.empty()) > std::pair(worst.kind, !worst.why.empty()))
        worst = {verdict.kind, std::move(verdict.why), hash};
    }
    // Without a bake, a person decides whether the proof suffices.
    if (rollout_.bake_s == 0 && worst.kind < RolloutVerdict::kHasTrouble) worst = {};
    for (const auto& [hash, group] : groups_.by_hash) worst.memory.push_back(group.memory);
    // A canary that only moves between members must not free its place.
    if (has_counts && groups_.had_clients && !(rollout_.HasNamedStep() && facts_.may_lack_clients))
      worst.canaries = ChooseCanaries(rollout_, groups_);
    worst.timers = std::move(timers_);
    return worst;
  }

 private:
  bool Lasts(uint64_t group, RolloutCondition condition, bool holds, absl::Duration time) {
    if (!holds) return false;
    const auto known = facts_.timers.find({group, condition});
    const absl::Duration since = known == facts_.timers.end() ? facts_.now : known->second;
    timers_[{group, condition}] = since;
    return facts_.now - since >= time;
  }

  // Rule 3. Returns the reason for an abort, or "".
  std::string JudgeReports() const {
    const uint32_t selected = sum_.selected();
    const std::string limit =
        BrokenLimit(sum_.rejected(), selected, guard_.has_max_rejected(), guard_.max_rejected(),
                    guard_.has_max_rejected_percent() && selected > 0, guard_.max_rejected_percent());
    if (!limit.empty())
      return absl::StrCat(sum_.rejected(), " of ", selected, " clients rejected it, and at most ", limit,
                          " may");
    if (!facts_.step_over.has_value() ||
        (selected > 0 && 100.0 * sum_.applied() >= guard_.min_applied_percent() * selected))
      return "";
    return absl::StrCat(sum_.applied(), " of ", selected, " clients have applied it",
                        sum_.gone() == 0 ? "" : absl::StrCat(" (", sum_.gone(), " sent it and gone)"), " ",
                        guard_.within_s(), " s after step ", *facts_.step_over + 1, " began, and at least ",
                        guard_.min_applied_percent(), " % must");
  }

  // The user's thresholds for rules 5 and 6, which count all namespaces together. Returns the same.
  std::string JudgeOwnLimits() const {
    const uint32_t instances = std::max(sum_.instances(), sum_.unhealthy());
    std::string limit = BrokenLimitOnHealth(guard_, sum_.unhealthy(), instances);
    if (!rollout_.judges_health && !limit.empty()) {
      return absl::StrCat(sum_.unhealthy(), " of ", instances, " instances of ", guard_.service(),
                          " became unhealthy on ", release_, ", and at most ", limit, " may",
                          Named(sum_.unhealthy_ids(), sum_.unhealthy()));
    }
    limit = BrokenLimit(sum_.lost(), sum_.reached(), guard_.has_max_lost(), guard_.max_lost(),
                        guard_.has_max_lost_percent(), guard_.max_lost_percent());
    if (rollout_.judges_crashes || limit.empty()) return "";
    return absl::StrCat(sum_.lost(), " of ", sum_.reached(), " clients were lost on ", release_,
                        ", and at most ", limit, " may be", Named(sum_.lost_ids(), sum_.lost()));
  }

  // Forgets the clients that have closed, and the crashes that have been replaced.
  void FollowFleet(uint64_t hash, RolloutGroup& group) {
    internal::ConfigRunMemory& memory = group.memory;
    const uint32_t clients = group.counts.clients();
    memory.set_size(
        std::min(memory.size(), clients + memory.crashes() + undecided_[{hash, ConfigDeparture::NONE}]));
    memory.set_crashes(std::min(memory.crashes(), Surplus(memory.size(), clients)));
  }

  RolloutVerdict JudgeTogether() const {
    const internal::ConfigRolloutRecord& record = rollout_.head.rollout();
    if (!groups_.had_clients) {
      const bool needs_person =
          !rollout_.selection->IsOpenToAll(record.step()) || groups_.fetchers.HasApplications();
      return {needs_person ? RolloutVerdict::kNeedsPerson : RolloutVerdict::kLacksProof,
              "no client with an id follows the namespace, or the step selects none"};
    }
    if (facts_.has_overdue_instances)
      return {RolloutVerdict::kLacksProof, "heartbeats of the clients' instances are overdue"};
    if (std::string unseen = groups_.fetchers.MissingEvidence(
            all_.canaries() - std::min(all_.needing_restart(), groups_.fetchers.Awaited()));
        !unseen.empty())
      return {RolloutVerdict::kNeedsPerson, std::move(unseen)};
    if (record.step() + 1 >= record.steps() && !groups_.was_applied)
      return {RolloutVerdict::kLacksProof, "no client has applied the release"};
    return {};
  }

  RolloutVerdict JudgeGroup(uint64_t hash, RolloutGroup& group) {
    const internal::ConfigRunCounts& counts = group.counts;
    const internal::ConfigRunMemory& memory = group.memory;
    const auto lost_ids = [&] {
      return groups_.by_hash.size() == 1 ? Named(sum_.lost_ids(), sum_.lost()) : "";
    };
    // Rule 5.
    const uint32_t survivors = std::max(counts.canaries() - counts.started(), memory.survivors());
    if (rollout_.judges_crashes && memory.apply_crashes() > survivors) {
      return {RolloutVerdict::kAborts,
              absl::StrCat(memory.apply_crashes(), " of ", memory.apply_crashes() + survivors,
                           " clients were lost within five seconds of applying ", release_, lost_ids())};
    }
    group.memory.set_survivors(std::max(memory.survivors(), counts.survivors()));
    const uint32_t excused = 2 * memory.crashed_without();
    if (rollout_.judges_crashes &&
        Surplus(memory.start_crashes(), excused) > std::max(counts.started(), 1U)) {
      return {RolloutVerdict::kAborts,
              absl::StrCat(memory.start_crashes(), " of ", memory.start_crashes() + counts.started(),
                           " starts on ", release_, " were lost soon afterwards", lost_ids())};
    }
    // Rule 6.
    const bool is_calm = Lasts(hash, RolloutCondition::kCalm,
                               2 * counts.unhealthy_others() <= counts.others(), absl::Minutes(1));
    if (rollout_.judges_health && is_calm && IsOverATenth(counts.harmed(), counts.canaries())) {
      return {RolloutVerdict::kAborts,
              absl::StrCat(counts.harmed(), " of ", counts.canaries(),
                           " clients have been unhealthy or silent on ", release_, " for a minute",
                           Named(counts.unhealthy_ids(), counts.unhealthy()))};
    }
    const uint32_t crashes = memory.crashes() + counts.dead_fetchers();
    const uint32_t missing =
                       Surplus(memory.size(), counts.clients() + (rollout_.judges_crashes ? 0 : crashes)),
                   dead = std::min(missing, crashes);
    const bool are_dead = rollout_.judges_crashes && dead > 1 && IsOverATenth(dead, memory.size());
    // A member that restarts forgets its fetchers, which then look as if they had left.
    const bool is_short =
        (facts_.hears_all_members || facts_.step_age >= kTimeToCount) &&
        (are_dead || (!memory.had_fetchers() && missing > 1 && 2 * missing > memory.size()));
    const std::string shortage =
        !is_short ? ""
                  : absl::StrCat(are_dead ? dead : missing, " of ", memory.size(),
                                 are_dead ? " clients were lost on " : " clients have left during ", release_,
                                 ", and are not back", are_dead ? lost_ids() : "");
    if (Lasts(hash, RolloutCondition::kShort, is_short, kTimeToReplace))
      return {RolloutVerdict::kAborts, shortage};

    RolloutVerdict proof = JudgeProof(hash, group);
    if (is_short) return {RolloutVerdict::kHasTrouble, shortage};
    if (!ToleratesUnhealthy() && IsOverATenth(counts.unhealthy(), counts.canaries())) {
      return {RolloutVerdict::kHasTrouble,
              absl::StrCat(counts.unhealthy(), " of ", counts.canaries(),
                           " canaries are unhealthy, silent, starting or draining",
                           Named(counts.unhealthy_ids(), counts.unhealthy()))};
    }
    const uint32_t starts = undecided_[{hash, ConfigDeparture::START}];
    const bool is_open = undecided_[{hash, ConfigDeparture::APPLY}] > 0 ||
                         (starts > 0 && memory.start_crashes() + starts > excused);
    if (proof.kind == RolloutVerdict::kReady && rollout_.judges_crashes && is_open)
      return {RolloutVerdict::kAwaitsDeparture, "clients keep leaving soon after they get the release"};
    return proof;
  }

  // Unhealthy canaries hold no step while they fit into the user's own limit, unless none has ever been
  // healthy.
  bool ToleratesUnhealthy() const {
    return !rollout_.judges_health && all_.proven() + sum_.unhealthy() > 0 &&
           BrokenLimitOnHealth(guard_, all_.unhealthy(), all_.canaries()).empty();
  }

  RolloutVerdict JudgeWithoutRestart() const {
    if (rollout_.repair)
      return {RolloutVerdict::kReady,
              "warning: the repair is unproven, because all its clients need a restart to use it"};
    if (rollout_.requires_restart)
      return {RolloutVerdict::kHasTrouble,
              "the plan requires a restart, and no canary has restarted on the release"};
    return {RolloutVerdict::kNeedsRestart,
            "the release is unproven, because all its canaries need a restart to use it"};
  }

  // Rule 7, and the timer of rule 2.
  RolloutVerdict JudgeProof(uint64_t hash, RolloutGroup& group) {
    const internal::ConfigRunCounts& counts = group.counts;
    const internal::ConfigRunMemory& memory = group.memory;
    // If a young namespace has lost all its clients, nothing shows that they were jobs.
    const bool has_died_out = rollout_.judges_crashes && counts.clients() == 0 &&
                              memory.crashes() + undecided_[{hash, ConfigDeparture::NONE}] > 0;
    const uint32_t places = std::max<uint32_t>(group.Places(memory.share()), has_died_out);
    const uint32_t unregistered = memory.had_instances() && !memory.had_others() ? counts.unregistered() : 0;
    group.needs_refill = Lasts(hash, RolloutCondition::kEmpty,
                               places > 0 && counts.minute_old() <= unregistered, kTimeWithoutCanary);

    const uint32_t testing = group.Testing();
    const uint32_t needed = std::min(places, std::max(testing, 1U));
    const uint32_t proven = counts.proven() - unregistered + (ToleratesUnhealthy() ? counts.unhealthy() : 0);
    if (!IsOverATenth(Surplus(needed, proven), needed)) return {};
    if (group.NeedsRestart()) return JudgeWithoutRestart();
    if (testing == 0 && counts.rejecting() > 0) return {};  // The user's own limit tolerates them.
    if (testing == 0 && memory.had_fetchers() && counts.dead_fetchers() == 0)
      return {RolloutVerdict::kNeedsPerson,
              "no known Spring client has the release: refresh or restart them"};
    std::string why = absl::StrCat(proven, " of ", needed, " canaries have been healthy for ",
                                   absl::FormatDuration(TimeToProve(rollout_.bake_s)), ", and 90% must");
    if (counts.clients() == 0) absl::StrAppend(&why, "; all clients have left");
    if (counts.settled() == 0 && counts.minute_old() > 0)
      absl::StrAppend(&why, "; no client has been healthy for a minute, so see cairn config clients");
    if (counts.left() > 0) absl::StrAppend(&why, "; ", counts.left(), " left lately");
    if (unregistered > 0) absl::StrAppend(&why, "; ", unregistered, " without an instance");
    return {RolloutVerdict::kLacksProof, std::move(why)};
  }

  const RolloutFacts& facts_;
  storage::RolloutSum sum_;
  const ConfigNamespace& rollout_ = facts_.rollout;
  const v1::RolloutGuard& guard_ = rollout_.guard;
  const std::string release_ = absl::StrCat("release ", rollout_.head.rollout().target());
  RolloutGroups groups_{facts_.totals};
  const internal::ConfigRunCounts& all_ = groups_.all;
  std::map<std::pair<uint64_t, ConfigDeparture::Attempt>, uint32_t> undecided_;
  RolloutTimers timers_;
};

}  // namespace

RolloutVerdict JudgeRollout(const RolloutFacts& facts) {
  const ConfigNamespace& rollout = facts.rollout;
  const internal::ConfigRolloutRecord& record = rollout.head.rollout();
  RolloutVerdict verdict = ClientJudge(facts).Judge();
  verdict.metrics =
      JudgeMetrics({rollout.guard, record.target(), record.step(), rollout.repair}, facts.metrics, facts.now);
  if (verdict.metrics.kind == MetricVerdict::kAborts && verdict.kind < RolloutVerdict::kCompletes)
    std::tie(verdict.kind, verdict.why, verdict.group) =
        std::tuple(RolloutVerdict::kAborts, verdict.metrics.why, 0);
  return verdict;
}

}  // namespace cairn::server
