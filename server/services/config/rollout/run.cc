#include "server/services/config/rollout/run.h"

#include <algorithm>
#include <utility>

namespace cairn::server {
namespace {

using internal::ConfigDeparture;

constexpr absl::Duration kTimeToReport = absl::Seconds(3);
// A crash within this time of applying the target is a failed attempt. A start also needs it to be healthy
// for certain.
constexpr absl::Duration kMomentAfterChange = absl::Seconds(5);
// By then, the member that a run has left no longer counts it.
constexpr absl::Duration kMoveIsOver = absl::Seconds(10);
// It exceeds Kubernetes' longest pause between two starts. A fleet that scales all day would never satisfy a
// longer proof.
constexpr absl::Duration kLongestMemory = absl::Minutes(10);

}  // namespace

absl::Duration TimeToProve(uint32_t span_s) {
  return std::min(absl::Seconds(uint64_t{span_s} * 2 / 3), kLongestMemory);
}

void RolloutRun::Observe(const ConfigNamespace& rollout, const RolloutClient& client,
                         const std::optional<InstanceHealth>& instance, absl::Duration now) {
  const bool speaks = client.state != v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
  if (speaks) {
    has_reported = true;
    says_unhealthy =
        client.is_unhealthy || (client.state == v1::CONFIG_CLIENT_STATE_REJECTED && !client.has_target);
    needs_restart = client.needs_restart;
  }
  if (!client.identity.has_run_id || (speaks && (client.has_target || !target_at.has_value()))) {
    if (owes_report_since.has_value() && attempt == ConfigDeparture::APPLY)
      attempt_ends = now + kMomentAfterChange;
    owes_report_since.reset();
  }
  is_silent = client.is_silent;
  ended_at.reset();
  if (instance.has_value()) {
    const bool is_first = !last_instance.has_value(),
               is_renewed = !is_first && (last_instance->generation != instance->generation ||
                                          last_instance->create_revision != instance->create_revision);
    is_booting = is_first ? is_start : is_booting;
    has_stale_instance = now - opened_at < instance->recheck &&
                         (is_first ? is_start && !only_fetches && seen_at == absl::ZeroDuration()
                                   : has_stale_instance && !is_renewed);
    // Only a new registration shows that a fetcher has restarted.
    if (only_fetches && is_renewed && health == Health::kHealthy) health_since = now;
    last_instance = instance;
  }
  seen_at = now;

  const bool warns = instance.has_value() && instance->warns && rollout.judges_health;
  const bool drains =
      instance.has_value() ? instance->is_by_hand : last_instance.has_value() && !last_instance->has_failed;
  const bool fails = last_instance.has_value() && (!last_instance->is_healthy || warns);
  const bool is_late = now - owes_report_since.value_or(now) > kTimeToReport;
  const Health next = drains                                            ? Health::kDraining
                      : fails || says_unhealthy || is_silent || is_late ? Health::kUnhealthy
                                                                        : Health::kHealthy;
  if (std::exchange(health, next) != next) health_since = now;
  if (health == Health::kHealthy && !owes_report_since.has_value()) {
    was_unhealthy_before = false;
    if (instance.has_value() ? !has_stale_instance : HealthyFor(now) >= kMomentAfterChange)
      is_booting = false;
  }
  ObserveTarget(rollout, client, now);
}

void RolloutRun::ObserveTarget(const ConfigNamespace& rollout, const RolloutClient& client,
                               absl::Duration now) {
  if (!client.is_selected) target_at.reset();
  if (!client.is_selected || target_at.has_value()) return;
  target_at = now;
  // A watch that gets the target in its first answer belongs to a start, or to a run that has moved.
  const bool ran_on_base = !client.has_target && !client.version.empty();
  // A young run that is not healthy yet may be doomed already, so its crash counts only as that of a start.
  const bool is_starting =
      ran_on_base ? health != Health::kHealthy && now - opened_at < absl::Seconds(rollout.span_s())
                  : client.has_target || !has_reported;
  attempt = is_start && is_starting ? ConfigDeparture::START
            : ran_on_base           ? ConfigDeparture::APPLY
                                    : ConfigDeparture::NONE;
  attempt_ends = attempt == ConfigDeparture::START ? opened_at + absl::Seconds(rollout.span_s())
                                                   : now + kMomentAfterChange;
  was_unhealthy_before = ran_on_base && health != Health::kHealthy;
  is_booting = is_booting && !(ran_on_base && has_reported);
  if (client.identity.has_run_id && !client.has_target) owes_report_since = now;
}

void RolloutRun::TakeOver(const ConfigDeparture& departure, absl::Duration moved_at) {
  if (!target_at.has_value()) return;
  target_at = std::min(*target_at, moved_at - absl::Seconds(departure.well_s()));
  was_unhealthy_before = was_unhealthy_before || (!departure.has_well_s() && health != Health::kHealthy);
}

void RolloutRun::End(uint32_t span_s, absl::Duration now) {
  ended_at = now;
  if (now >= attempt_ends && !(attempt == ConfigDeparture::APPLY && owes_report_since.has_value()))
    attempt = ConfigDeparture::NONE;
  missed_until = now + (attempt == ConfigDeparture::NONE ? std::min(absl::Seconds(span_s), kLongestMemory)
                                                         : kLongestMemory);
}

absl::Duration RolloutRun::HealthyFor(absl::Duration now) const {
  return health == Health::kHealthy ? now - health_since : -absl::InfiniteDuration();
}

absl::Duration RolloutRun::HealthyOnTargetFor(absl::Duration now) const {
  return std::min(HealthyFor(now), now - target_at.value_or(now));
}

uint64_t RolloutRun::Order(uint32_t tie_break, absl::Duration now) const {
  const uint64_t rank = health != Health::kHealthy || !has_reported ? 2
                        : HealthyFor(now) < absl::Minutes(1)        ? 1
                                                                    : 0;
  return rank << 32 | tie_break;
}

bool RolloutRun::Lasts(uint32_t span_s, absl::Duration now) const {
  return ended_at.value_or(now) - opened_at >= absl::Seconds(span_s) ||
         (is_older_than_rollout && !is_start) || resumes_from_before || last_instance.has_value();
}

void RolloutRun::Count(uint32_t span_s, absl::Duration now, bool is_forgiven,
                       internal::ConfigRunCounts& counts) const {
  const bool is_healthy = health == Health::kHealthy, has_instance = last_instance.has_value();
  if (!ended_at.has_value()) {
    const bool is_counted_once = is_start || now - opened_at >= (only_fetches ? kTimeToReport : kMoveIsOver);
    counts.set_steady(counts.steady() +
                      (is_older_than_rollout && HealthyFor(now) >= absl::Seconds(span_s) && is_counted_once));
    counts.set_lasting(counts.lasting() + Lasts(span_s, now));
    counts.set_clients(counts.clients() + 1);
    counts.set_fetching(counts.fetching() + only_fetches);
    counts.set_settled(counts.settled() + (HealthyFor(now) >= absl::Minutes(1)));
    counts.set_with_instance(counts.with_instance() + (is_older_than_rollout && has_instance));
    counts.set_without_instance(counts.without_instance() + (is_older_than_rollout && !has_instance));
  }
  if (!target_at.has_value()) {
    counts.set_others(counts.others() + 1);
    return counts.set_unhealthy_others(counts.unhealthy_others() + !is_healthy);
  }
  // Wait for a fetcher's TTL too, because only the expiry shows that it has died.
  const absl::Duration proof =
      TimeToProve(span_s) + (only_fetches && has_instance ? last_instance->recheck : absl::ZeroDuration());
  const bool is_proven =
      is_forgiven || (!needs_restart && !owes_report_since.has_value() && HealthyOnTargetFor(now) >= proof);
  const bool has_turned = !is_healthy && !was_unhealthy_before;
  const bool stays = now - std::max(health_since, *target_at) >= absl::Minutes(1);
  counts.set_canaries(counts.canaries() + 1);
  counts.set_occupying(counts.occupying() + (!ended_at.has_value() && !needs_restart));
  counts.set_proven(counts.proven() + is_proven);
  counts.set_unregistered(counts.unregistered() + (is_proven && !has_instance));
  counts.set_unhealthy(counts.unhealthy() + has_turned);
  counts.set_harmed(counts.harmed() + (has_turned && stays && health == Health::kUnhealthy && !is_booting));
  counts.set_needing_restart(counts.needing_restart() + needs_restart);
  counts.set_minute_old(counts.minute_old() + (!is_start || now - opened_at >= absl::Minutes(1)));
  counts.set_survivors(counts.survivors() + (attempt != ConfigDeparture::START && now >= attempt_ends &&
                                             !owes_report_since.has_value()));
  counts.set_started(counts.started() + (attempt == ConfigDeparture::START && !ended_at.has_value()));
}

}  // namespace cairn::server
