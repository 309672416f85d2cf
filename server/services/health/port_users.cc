#include "server/services/health/port_users.h"

#include <xxhash.h>

#include <algorithm>

#include "server/services/listing/listed.h"
#include "server/services/listing/taken_addresses.h"

namespace cairn::server {
namespace {

// A port with more users, such as that of an ingress, is shared anyway.
constexpr int kMostUsersVisited = 32;

uint64_t HashOfName(const v1::Instance& instance) {
  return XXH3_64bits_withSeed(instance.id().data(), instance.id().size(),
                              XXH3_64bits(instance.service().data(), instance.service().size()));
}

}  // namespace

template <typename Predicate>
bool PortUsers::HasOther(const Key& own, const Predicate& holds) const {
  auto user = users_.lower_bound({own.first, 0});
  for (int left = kMostUsersVisited; left > 0 && user != users_.end() && user->first.first == own.first;
       --left, ++user) {
    if (user->first != own && !user->second.has_lost_port && holds(user->second)) return true;
  }
  return false;
}

void PortUsers::OnChanged(const InstanceChanged& change, absl::Duration now) {
  const Places places = change.after == nullptr ? Places() : PlacesOf(change.after->shown);
  for (const uint64_t place : places) Update({place, HashOfName(change.after->shown)}, change, now);
  if (change.before == nullptr) return;
  for (const uint64_t place : PlacesOf(change.before->shown)) {
    if (std::ranges::find(places, place) != places.end()) continue;
    users_.erase({place, HashOfName(change.before->shown)});
    const auto next = users_.lower_bound({place, 0});
    if (next == users_.end() || next->first.first != place) shared_.erase(place);
  }
}

void PortUsers::Update(const Key& key, const InstanceChanged& change, absl::Duration now) {
  const CatalogInstance& instance = *change.after;
  User& user = users_.try_emplace(key, User{.arrived_at = now}).first->second;
  const bool was_healthy = std::exchange(user.is_healthy, IsListedOnMerit(instance));
  const bool is_registration =
      change.before == nullptr || change.before->shown.generation() != instance.shown.generation();
  if (user.is_healthy || is_registration) {
    user.failed_at = absl::InfiniteDuration();
  } else if (was_healthy) {
    user.failed_at = now;
  }
  // The newcomer has only seemed to share the port with this instance.
  if (!std::exchange(user.has_lost_port, instance.address_is_taken) && instance.address_is_taken)
    shared_.erase(key.first);
  if (!user.is_healthy || was_healthy || !HasOther(key, [](const User& other) { return other.is_healthy; }))
    return;
  Sharing& sharing = shared_[key.first];
  sharing.at = std::min(sharing.at, now);
  if (!is_registration && HeartbeatLeasesOf(instance).empty())
    sharing.by_check_at = std::min(sharing.by_check_at, now);
}

// Nothing is known about the past, so all instances at one port count as sharing it.
void PortUsers::OnRebuilt(const Catalog& catalog) {
  users_.clear();
  shared_.clear();
  catalog.VisitServices({}, {}, [this](const CatalogService& service) {
    for (const auto& [id, instance] : service.instances) {
      for (const uint64_t place : PlacesOf(instance->shown)) {
        const Key key{place, HashOfName(instance->shown)};
        users_[key] = {.is_healthy = IsListedOnMerit(*instance), .has_lost_port = instance->address_is_taken};
        if (!instance->address_is_taken && HasOther(key, [](const User&) { return true; }))
          shared_[place].at = -absl::InfiniteDuration();
      }
    }
    return true;
  });
}

bool PortUsers::HasNewcomer(const v1::Instance& instance, const std::optional<Death>& death) const {
  const auto own =
      instance.ports().empty() ? users_.end() : users_.find({PlacesOf(instance)[0], HashOfName(instance)});
  if (own == users_.end()) return false;
  const Death known = death.value_or(Death{own->second.failed_at, own->second.failed_at});
  const auto sharing = shared_.find(own->first.first);
  if (sharing != shared_.end() &&
      (sharing->second.at <= known.passed_at || sharing->second.by_check_at <= known.gone_at))
    return false;
  return HasOther(own->first, [&known](const User& other) {
    return other.arrived_at > known.passed_at && other.arrived_at <= known.newcomers_until;
  });
}

bool PortUsers::IsInUse(const v1::Instance& instance) const {
  return !instance.ports().empty() &&
         HasOther({PlacesOf(instance)[0], HashOfName(instance)}, [](const User&) { return true; });
}

}  // namespace cairn::server
