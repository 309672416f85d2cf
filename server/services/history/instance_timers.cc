#include "server/services/history/instance_timers.h"

#include <algorithm>
#include <optional>
#include <string>

#include "server/services/listing/listed.h"
#include "storage/tables/registry/last_resort.h"

namespace cairn::server {

internal::InstanceTimers TimersOf(const CatalogInstance& instance, MemberKernel& kernel,
                                  const ExpiryDriver& expiries) {
  const Lessor& lessor = *kernel.lessor();
  const auto ms_until = [&lessor](absl::Duration time) {
    return std::max<int64_t>(absl::ToInt64Milliseconds(time - lessor.counted()), 0);
  };
  const v1::Instance& shown = instance.shown;
  internal::InstanceTimers timers;
  absl::Duration seen_at = listing_limits::kNever;
  for (const int64_t lease : HeartbeatLeasesOf(instance)) {
    if (const std::optional<LeaseTimes> times = lessor.TimesOf(storage::LeaseId(lease)))
      seen_at = std::max(seen_at, times->seen_at);
    if (const std::optional<ExpiryVerdict> wait = expiries.WaitOf(storage::LeaseId(lease))) {
      timers.set_kept_by(TextOf(wait->reason).rule);
      timers.set_kept_because(TextOf(wait->reason).sentence);
      timers.set_kept_for_ms(ms_until(wait->until));
    }
  }
  if (seen_at != listing_limits::kNever)
    timers.set_silent_ms(std::max<int64_t>(absl::ToInt64Milliseconds(lessor.counted() - seen_at), 0));
  if (const auto removal = shown.expired() ? lessor.TimesOf(storage::LeaseId(instance.lease)) : std::nullopt)
    timers.set_removal_in_ms(ms_until(removal->deadline));
  if (!shown.held()) return timers;

  // A hold ends with the lease of the failure. Beside a healthy sibling, it ends with that of the service's
  // count.
  const auto end_of = [&](const std::string& key) {
    const std::optional<storage::TableValue> record = kernel.store().FindSystem(key).value_or(std::nullopt);
    const auto times = record.has_value() ? lessor.TimesOf(storage::LeaseId(record->lease)) : std::nullopt;
    return times.has_value() ? times->deadline : absl::InfiniteDuration();
  };
  absl::Duration ends = end_of(
      storage::FailureKeyOf(storage::InstanceKeyOf({shown.namespace_(), shown.service(), shown.id()})));
  const std::string count_key = storage::ServiceCountKeyOf(shown.namespace_(), shown.service());
  const std::optional<storage::TableValue> stored =
      kernel.store().FindSystem(count_key).value_or(std::nullopt);
  internal::ServiceCount count;
  if (stored.has_value() && count.ParseFromString(*stored->bytes) &&
      count.expects() != internal::ServiceCount::FAILURES)
    ends = std::min(ends, end_of(count_key));
  if (ends != absl::InfiniteDuration()) timers.set_kept_for_ms(ms_until(ends));
  return timers;
}

}  // namespace cairn::server
