#include "server/services/config/key_uses.h"

#include <algorithm>
#include <set>
#include <string>

namespace cairn::server {

std::map<uint64_t, ConfigHealth::KeyUse> CountKeyUses(const ConfigCatalog& catalog) {
  const auto has_secrets = [](const auto& entry) { return !entry.second.head.secret_keys().empty(); };
  if (std::ranges::none_of(catalog.namespaces(), has_secrets)) return {};
  std::map<std::string, std::set<uint64_t>> pinned_keys;
  for (const auto& [pin, record] : catalog.PinnedReleases()) {
    for (const internal::ConfigPartRef& part : record->parts())
      pinned_keys[pin.first].insert(part.secret_keys().begin(), part.secret_keys().end());
  }
  std::map<uint64_t, ConfigHealth::KeyUse> uses;
  for (const auto& [name, name_space] : catalog.namespaces()) {
    for (const internal::ConfigHead::SecretKey& key : name_space.head.secret_keys()) {
      const bool in_target =
          name_space.rolling_out() && key.newest_release() == name_space.head.rollout().target();
      ConfigHealth::KeyUse& use = uses[key.id()];
      if (key.in_current() || in_target) {
        ++use.current;
      } else {
        ++(pinned_keys[name].contains(key.id()) ? use.pinned : use.earlier);
      }
    }
  }
  return uses;
}

}  // namespace cairn::server
