// What a member remembers of one run of a client's program during a rollout.
//
// Thread safety: a value.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUN_H_

#include <cstdint>
#include <optional>

#include "server/services/config/catalog.h"
#include "server/services/config/instance_health.h"

namespace cairn::server {

// How long a canary must be healthy. Harm that shows after half a step still needs time to be noticed.
absl::Duration TimeToProve(uint32_t span_s);

struct RolloutRun {
  enum class Health : uint8_t { kHealthy, kUnhealthy, kDraining };

  // Takes over the present state of the run. `instance` is that of the guard's service.
  void Observe(const ConfigNamespace& rollout, const RolloutClient& client,
               const std::optional<InstanceHealth>& instance, absl::Duration now);
  // Continues the time that another member has counted.
  void TakeOver(const internal::ConfigDeparture& departure, absl::Duration moved_at);
  void End(uint32_t span_s, absl::Duration now);
  // Adds the run to the counts of its namespace. `is_forgiven`: the user's own limit tolerates its earlier
  // loss.
  void Count(uint32_t span_s, absl::Duration now, bool is_forgiven, internal::ConfigRunCounts& counts) const;
  // False for a run that may be a short job.
  bool Lasts(uint32_t span_s, absl::Duration now) const;
  // The leader names the client with the lowest order first.
  uint64_t Order(uint32_t tie_break, absl::Duration now) const;
  absl::Duration HealthyFor(absl::Duration now) const;
  absl::Duration HealthyOnTargetFor(absl::Duration now) const;
  bool HasEndedOnTarget() const { return ended_at.has_value() && target_at.has_value(); }

  absl::Duration opened_at;  // of its first watch at this member
  bool is_start = false, is_older_than_rollout = false, only_fetches = false;
  bool resumes_from_before = false;  // It has moved here, and had got its last answer before the rollout.
  absl::Duration seen_at = {};
  uint64_t counted = 0;  // the last count at which it was present

  Health health = Health::kHealthy;
  // An unknown past counts as healthy, so that a lost member does not look like an outage.
  absl::Duration health_since = is_start ? opened_at : -absl::InfiniteDuration();
  bool is_booting = is_start;         // It has not been healthy for certain yet.
  bool was_unhealthy_before = false;  // It has been unhealthy since before it got the target.
  bool says_unhealthy = false, needs_restart = false, is_silent = false, has_reported = false;
  std::optional<absl::Duration> owes_report_since = opened_at;
  std::optional<InstanceHealth> last_instance = {};
  bool has_stale_instance = false;  // The instance may still show the health of the run before.

  std::optional<absl::Duration> target_at = {};
  internal::ConfigDeparture::Attempt attempt = internal::ConfigDeparture::NONE;
  absl::Duration attempt_ends = {};

  std::optional<absl::Duration> ended_at = {};
  absl::Duration missed_until = {};  // The step counts it as missing until then.
  enum class Fate : uint8_t { kClosed, kUndecided, kCrashed } fate = Fate::kClosed;
  uint32_t starts_before_hang = 0;  // If it hangs, a further start on the target replaces it.

 private:
  void ObserveTarget(const ConfigNamespace& rollout, const RolloutClient& client, absl::Duration now);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUN_H_
