// Says under which names a client's instance may be registered.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_

#include <string>
#include <utility>
#include <vector>

#include "server/core/kernel/kernel.h"
#include "server/services/config/instance_health.h"
#include "server/services/config/rollout_client.h"

namespace cairn::server {

using InstanceName = std::pair<WatchedService, std::string>;  // with the id

// Where a service may be that has this name, or else the name of the namespace's application.
std::vector<WatchedService> ServicesOf(const std::string& followed, const std::string& name = {});
// The best guess comes first.
std::vector<InstanceName> InstanceNamesOf(const v1::RolloutGuard& guard, const RolloutClient& client,
                                          Kernel& kernel);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_INSTANCE_SEARCH_H_
