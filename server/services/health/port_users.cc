#include "server/services/health/port_users.h"

#include <algorithm>

#include "server/services/listing/listed.h"
#include "server/services/listing/taken_addresses.h"

namespace cairn::server {
namespace {

// An instance can name one port twice, for two protocols.
Places DistinctPlacesOf(const CatalogInstance* instance) {
  if (instance == nullptr || instance->address_is_taken) return {};
  Places places = PlacesOf(instance->shown);
  std::ranges::sort(places);
  places.erase(std::unique(places.begin(), places.end()), places.end());
  return places;
}

}  // namespace

void PortUsers::OnChanged(const InstanceChanged& change, absl::Duration now) {
  const Places before = DistinctPlacesOf(change.before.get());
  const bool was_healthy = change.before != nullptr && IsListedOnMerit(*change.before);
  const bool is_healthy = change.after != nullptr && IsListedOnMerit(*change.after);
  for (const uint64_t place : before) {
    --uses_[place].instances;
    if (was_healthy) --uses_[place].healthy;
  }
  for (const uint64_t place : DistinctPlacesOf(change.after.get())) {
    Use& use = uses_[place];
    ++use.instances;
    if (is_healthy && ++use.healthy > 1) use.shared_at = std::min(use.shared_at, now);
    if (!std::ranges::binary_search(before, place)) {
      use.arrived_at = now;
    } else if (!is_healthy && change.before->shown.generation() != change.after->shown.generation()) {
      use.failed_at = absl::InfiniteDuration();
    } else if (was_healthy && !is_healthy) {
      use.failed_at = now;
    }
  }
  for (const uint64_t place : before) {
    // The newcomer did not share the port with the instance that it has displaced.
    if (change.after != nullptr && change.after->address_is_taken && uses_[place].instances < 2)
      uses_[place].shared_at = absl::InfiniteDuration();
    if (uses_[place].instances == 0) uses_.erase(place);
  }
}

// Nothing is known about the past, so all instances at one port count as sharing it.
void PortUsers::OnRebuilt(const Catalog& catalog) {
  uses_.clear();
  catalog.VisitServices({}, {}, [this](const CatalogService& service) {
    for (const auto& [id, instance] : service.instances) {
      for (const uint64_t place : DistinctPlacesOf(instance.get())) {
        Use& use = uses_[place];
        if (++use.instances > 1) use.shared_at = -absl::InfiniteDuration();
        if (IsListedOnMerit(*instance)) ++use.healthy;
      }
    }
    return true;
  });
}

const PortUsers::Use* PortUsers::UseOfFirstPort(const v1::Instance& instance) const {
  const auto found = instance.ports().empty() ? uses_.end() : uses_.find(PlacesOf(instance)[0]);
  return found == uses_.end() ? nullptr : &found->second;
}

bool PortUsers::HasNewcomer(const v1::Instance& instance, absl::Duration last_life,
                            absl::Duration gone_at) const {
  const Use* use = UseOfFirstPort(instance);
  return use != nullptr && use->instances > 1 && use->arrived_at > last_life && use->shared_at > gone_at;
}

bool PortUsers::HasNewcomerSinceFailure(const v1::Instance& instance) const {
  const Use* use = UseOfFirstPort(instance);
  return use != nullptr && HasNewcomer(instance, use->failed_at, use->failed_at);
}

}  // namespace cairn::server
