#include "server/services/config/rollout/instance_search.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/names/names.h"

namespace cairn::server {

std::vector<WatchedService> ServicesOf(const std::string& followed, const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(followed, '/');
  if (parts.size() != 3) return {};
  const std::string& given = name.empty() ? parts[2] : name;
  std::vector<WatchedService> services;
  // Eureka's API stores a name in lower case, and Spring Cloud Consul replaces its punctuation.
  for (const std::string& spelling : std::set<std::string>{
           given, absl::AsciiStrToLower(given), absl::StrReplaceAll(given, {{"_", "-"}, {".", "-"}})}) {
    if (parts[1] != kDefaultNamespace) services.push_back({parts[1], spelling});
    services.push_back({"", spelling});
  }
  return services;
}

// An id alone proves nothing, because all services of a host may use its name. So the service must also have
// the name that the client gives itself, or else that of the application.
std::vector<InstanceName> InstanceNamesOf(const v1::RolloutGuard& guard, const RolloutClient& client,
                                          Kernel& kernel) {
  const std::string id(client.instance_id);
  std::vector<std::string> own_ids = {id};
  if (const auto& labels = client.identity.labels; labels.contains("cairn-instance"))
    own_ids.push_back(labels.at("cairn-instance"));
  std::vector<std::string> ids = own_ids;
  std::string name(client.name);
  // The starter's id is HOST:NAME:PORT. Spring Cloud Consul registers NAME-PORT, which all hosts share.
  if (const std::vector<std::string> parts = absl::StrSplit(id, ':'); name == "spring" && parts.size() > 1) {
    name = parts[1];
    const std::string port = parts.size() == 2 || parts[2].starts_with("pid-") ? "" : parts[2];
    ids.push_back(absl::StrCat(parts[0], ":", port));
    if (const auto& peer = client.identity.address; peer.has_value())
      ids.push_back(absl::StrCat(absl::StripPrefix(peer->to_string(), "::ffff:"), ":", port));
  }
  std::vector<InstanceName> found;
  const auto add = [&](const WatchedService& service) {
    for (const std::string& each : ids) found.emplace_back(service, each);
  };
  if (!guard.finds_services() || client.caller == nullptr) {
    add(ServiceOf(guard));
    return found;
  }
  // A client chooses its name, so it could otherwise probe services on which it has no right.
  const std::string sibling = client.name_space.substr(0, client.name_space.rfind('/') + 1) + name;
  for (const WatchedService& service : ServicesOf(client.name_space, name)) {
    const auto may = [&](internal::Right right) {
      return kernel.Allows(
          *client.caller,
          storage::Need::Service(right, NamespaceOrDefault(service.name_space), service.service));
    };
    if (!name.empty() &&
        (may(internal::SERVICE_READ) || may(internal::SERVICE_WRITE) ||
         kernel.Allows(*client.caller, storage::Need::Config(internal::CONFIG_READ, sibling))))
      add(service);
  }
  ids = own_ids;
  std::ranges::for_each(ServicesOf(client.name_space), add);
  return found;
}

}  // namespace cairn::server
