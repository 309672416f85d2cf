// Says under which names a client's instance may be registered.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_

#include <string>
#include <utility>
#include <vector>

#include "server/services/config/instance_health.h"
#include "server/services/config/rollout_client.h"

namespace cairn::server {

using InstanceName = std::pair<WatchedService, std::string>;  // with the id

// The service with the application's name, and those in `names`. The best guess comes first.
std::vector<WatchedService> ServicesOf(const std::string& followed, std::vector<std::string> names = {});
// The best guess comes first.
std::vector<InstanceName> InstanceNamesOf(const v1::RolloutGuard& guard, const RolloutClient& client);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_
