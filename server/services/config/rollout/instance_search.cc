#include "server/services/config/rollout/instance_search.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/names/names.h"

namespace cairn::server {

std::vector<WatchedService> ServicesOf(const std::string& followed, std::vector<std::string> names) {
  const std::vector<std::string> parts = absl::StrSplit(followed, '/');
  names.insert(names.begin(),
               {parts.back(), absl::AsciiStrToLower(parts.back())});  // as Eureka's API stores it
  std::vector<WatchedService> services;
  for (auto name = names.begin(); name != names.end(); ++name) {
    if (name->empty() || std::find(names.begin(), name, *name) != name) continue;
    if (parts.size() == 3 && parts[1] != kDefaultNamespace) services.push_back({parts[1], *name});
    services.push_back({"", *name});
  }
  return services;
}

// An id alone proves nothing, because all services of a host may use its name. So the service must also have
// the name of the application, or the name that the client gives itself.
std::vector<InstanceName> InstanceNamesOf(const v1::RolloutGuard& guard, const RolloutClient& client) {
  std::vector<std::string> ids = {std::string(client.instance_id)}, names = {std::string(client.name)};
  // The starter's id is HOST:NAME:PORT. Spring Cloud Consul registers NAME-PORT, which all hosts share.
  if (client.name == "spring") {
    const std::vector<std::string> parts = absl::StrSplit(ids.front(), ':');
    names.clear();
    if (parts.size() > 1) names = {parts[1], absl::AsciiStrToLower(parts[1])};
    if (parts.size() == 3) {
      const std::string port = parts[2].starts_with("pid-") ? "" : parts[2];
      ids.push_back(absl::StrCat(parts[0], ":", port));
      if (const auto& peer = client.identity.address; peer.has_value())
        ids.push_back(absl::StrCat(absl::StripPrefix(peer->to_string(), "::ffff:"), ":", port));
    }
  }
  std::vector<InstanceName> found;
  const bool searches = guard.finds_services() && !client.only_fetches;
  for (const WatchedService& service :
       searches ? ServicesOf(client.name_space, std::move(names)) : std::vector{ServiceOf(guard)}) {
    for (const std::string& id : ids) found.emplace_back(service, id);
  }
  return found;
}

}  // namespace cairn::server
