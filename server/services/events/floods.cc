#include "server/services/events/floods.h"

#include <algorithm>

namespace cairn::server {

// The members' clocks differ, so the previous minute can return. An earlier one follows a clock that was
// wrong.
void Floods::MoveTo(int64_t time_ms) {
  const int64_t minute = time_ms / 60'000;
  if (minute == minute_ || minute == minute_ - 1) return;
  minute_ = minute;
  services_.clear();
  expiries_ = 0;
}

bool Floods::AdmitsInstanceEvent(const ServiceName& name, uint32_t instances, int64_t time_ms) {
  constexpr uint32_t kEventsOfService = 100;
  constexpr uint32_t kEventsOfInstance = 4;
  MoveTo(time_ms);
  Count& count = services_[name];
  count.most_instances = std::max(count.most_instances, instances);
  const bool admits = ++count.events <= kEventsOfService + kEventsOfInstance * count.most_instances;
  if (!admits) ++sums_.of_services[name];
  return admits;
}

bool Floods::AdmitsExpiry(int64_t time_ms) {
  constexpr uint32_t kExpiriesInMinute = 1000;
  MoveTo(time_ms);
  const bool admits = ++expiries_ <= kExpiriesInMinute;
  if (!admits) ++sums_.expiries;
  return admits;
}

}  // namespace cairn::server
