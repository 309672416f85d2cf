#include "server/services/config/recent_fetches.h"

#include <utility>

#include "server/services/config/limits.h"

namespace cairn::server {

bool RecentFetches::Add(Fetch fetch) {
  const auto [entry, is_new] = by_namespace_[fetch.name_space].try_emplace(fetch.identity.id);
  if (!is_new) {
    // Keep the application's fetch, because a person's look from its host changes nothing that runs.
    if (fetch.is_person && !entry->second->is_person) return false;
    fetches_.erase(entry->second);
  }
  entry->second = fetches_.insert(fetches_.end(), std::move(fetch));
  if (fetches_.size() <= config_limits::kFetchesRemembered) return true;
  const auto oldest = by_namespace_.find(fetches_.front().name_space);
  oldest->second.erase(fetches_.front().identity.id);
  if (oldest->second.empty()) by_namespace_.erase(oldest);
  fetches_.pop_front();
  return true;
}

void RecentFetches::List(const v1::ListConfigClientsRequest& request, const ConfigCatalog& catalog,
                         absl::Duration now, v1::ListConfigClientsResponse* response) const {
  const std::string& name_space = request.namespace_();
  for (const auto& [name, addresses] : by_namespace_) {
    if (!name_space.empty() && name != name_space) continue;
    const bool is_deleted = catalog.IsDeleted(name);
    for (const auto& [address, fetch] : addresses) {
      // Spring asks for many namespaces that do not exist. Only a list of one namespace shows those.
      if (now - fetch->at > config_limits::kFetchCountsFor || (name_space.empty() && fetch->release == 0))
        continue;
      const bool is_orphaned = is_deleted && fetch->release != 0 && !fetch->is_person;
      if (request.only_orphaned() && !is_orphaned) continue;
      if (static_cast<uint32_t>(response->fetches_size()) >= request.limit()) return response->set_more(true);
      v1::ConfigFetch& shown = *response->add_fetches();
      shown.set_namespace_(name);
      shown.set_address(address);
      shown.set_release(fetch->release);
      if (is_orphaned) shown.set_orphaned(true);
      shown.set_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(now - fetch->at)));
    }
  }
}

}  // namespace cairn::server
