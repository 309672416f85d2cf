#include "client/bridge/eureka_peers.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace cairn::client::bridge {
namespace {

bool IsAnyCopy(const Instance& instance) {
  return !instance.is_original() && instance.is_copy_by(instance.mark);
}

const std::vector<Instance>& InstancesOf(const Listing& listing, const std::string& name) {
  static const std::vector<Instance> kNone;
  const auto found = listing.services.find(name);
  return found == listing.services.end() ? kNone : *found->second;
}

}  // namespace

void AddPeer(const Listing& peer, Listing* listing) {
  std::set<std::string> names;
  AddChangedServices(peer, *listing, &names);
  for (const std::string& name : names) {
    if (InstancesOf(peer, name) == InstancesOf(*listing, name)) continue;
    std::map<std::string_view, const Instance*> at_peer;
    for (const Instance& instance : InstancesOf(peer, name)) at_peer[instance.id] = &instance;
    std::vector<Instance> joined = InstancesOf(*listing, name);
    for (Instance& own : joined) {
      const auto other = at_peer.extract(own.id);
      if (IsAnyCopy(own) &&
          (!other || other.mapped()->digest != own.digest || other.mapped()->health != own.health))
        own.digest.clear();
    }
    for (const auto& [id, other] : at_peer) {
      if (IsAnyCopy(*other)) joined.emplace_back(*other).digest.clear();
      if (other->is_original() && other->is_healthy()) joined.push_back(*other);
    }
    if (joined != InstancesOf(*listing, name))
      listing->services[name] = std::make_shared<const std::vector<Instance>>(std::move(joined));
  }
}

}  // namespace cairn::client::bridge
