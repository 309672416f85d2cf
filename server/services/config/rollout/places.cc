#include "server/services/config/rollout/places.h"

#include <algorithm>

#include "server/services/config/limits.h"

namespace cairn::server {

bool CanaryPlaces::Claims(const ConfigNamespace& rollout, const std::string& name_space,
                          const ConfigIdentity& client, absl::Duration started_at) {
  const absl::Duration now = kernel_.loop().Now();
  const int64_t id = rollout.head.rollout().id();
  const uint64_t group = ConfigGroupHash(name_space), name = CanaryName(group, client.id);
  const auto places =
      std::ranges::find(rollout.canaries.places(), group, &internal::ConfigCanaries::Places::group);
  if (places == rollout.canaries.places().end() || places->free() == 0 || !kernel_.leader() ||
      now - started_at >= config_limits::kWaitForPlace ||
      rollout.selection->ShareOf(rollout.head.rollout().step(), client) == 0)
    return false;
  std::erase_if(claims_, [&](const auto& claim) {
    return now - claim.second >= config_limits::kWaitForPlace ||
           (std::get<0>(claim.first) == id && rollout.canary_names.contains(std::get<2>(claim.first)));
  });
  if (claims_.contains({id, group, name})) return true;
  // A crowd of starts must not flood the log.
  if (std::distance(claims_.lower_bound({id, group, 0}), claims_.upper_bound({id, group, UINT64_MAX})) >=
      places->free())
    return false;
  claims_[{id, group, name}] = now;
  internal::ConfigCommand command;
  command.set_namespace_(rollout.name);
  command.mutable_claim_place()->set_rollout(id);
  command.mutable_claim_place()->set_group(group);
  command.mutable_claim_place()->set_name(name);
  propose_(std::move(command));
  return true;
}

}  // namespace cairn::server
