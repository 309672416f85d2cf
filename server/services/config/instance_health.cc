#include "server/services/config/instance_health.h"

#include <algorithm>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

InstanceHealth HealthOf(const v1::Instance& instance) {
  const v1::InstanceState state = instance.state();
  const bool is_by_hand = instance.draining() || instance.set_state() != v1::INSTANCE_STATE_UNSPECIFIED;
  // The health floor shows a held instance as healthy, although it has failed.
  const bool has_failed = state == v1::INSTANCE_STATE_CRITICAL || instance.expired() || instance.held();
  const bool serves = state == v1::INSTANCE_STATE_PASSING || state == v1::INSTANCE_STATE_WARNING;
  absl::Duration recheck = absl::Seconds(instance.ttl_s());
  for (const v1::Check& check : instance.checks()) {
    constexpr uint32_t kDefaultIntervalMs = 10'000;  // as in v1::Check
    const absl::Duration interval =
        absl::Milliseconds(check.interval_ms() == 0 ? kDefaultIntervalMs : check.interval_ms());
    const absl::Duration runs = interval * 1.1 * std::max(check.passing_after(), 1U);
    recheck = std::max(recheck, check.has_ttl() ? absl::Seconds(check.ttl().ttl_s()) : runs);
  }
  return {!is_by_hand && serves && !has_failed,
          !is_by_hand && has_failed,
          instance.create_revision(),
          is_by_hand,
          recheck,
          instance.expired(),
          instance.generation(),
          state == v1::INSTANCE_STATE_WARNING};
}

}  // namespace cairn::server
