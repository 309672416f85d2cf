#include "server/api/consul/catalog/shown_checks.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/external_checks.h"
#include "server/api/consul/shared/session_request.h"

namespace cairn::server {

std::vector<ConsulJson> ShownChecks(const cairn::v1::Instance& instance) {
  std::vector<ConsulJson> checks = ChecksJson(instance);
  for (ConsulJson& check : checks) ShowExternalTexts(instance, &check);
  return checks;
}

std::vector<ConsulJson> RoutingChecks(const cairn::v1::Instance& instance) {
  std::vector<ConsulJson> checks = ShownChecks(instance);
  if (!instance.held()) return checks;
  const std::string_view shown = StatusOf(instance.state());
  for (ConsulJson& check : checks) {
    const std::string status = check["Status"].get<std::string>();
    if (status == "passing" || status == shown) continue;
    const std::string output = check["Output"].get<std::string>();
    check["Output"] = absl::StrCat("held: really ", status,
                                   ", but too many instances of the service fail at once to be believed",
                                   output.empty() ? "" : ": ", output);
    check["Status"] = std::string(shown);
  }
  return checks;
}

void AddSerfHealth(const cairn::v1::Instance& instance, std::vector<ConsulJson>* checks, bool passes) {
  const bool is_registered = std::any_of(checks->begin(), checks->end(), [](const ConsulJson& check) {
    return check["CheckID"].get_ref<const std::string&>() == kNodeHealthCheck;
  });
  if (is_registered) return;
  // A passing check never changes, so its indexes are constant.
  checks->push_back({{"Node", NodeOf(instance)},
                     {"CheckID", kNodeHealthCheck},
                     {"Name", "Serf Health Status"},
                     {"Status", passes ? "passing" : "critical"},
                     {"Notes", ""},
                     {"Output", passes ? "Agent alive and reachable" : "Agent not live or unreachable"},
                     {"ServiceID", ""},
                     {"ServiceName", ""},
                     {"ServiceTags", ConsulJson::array()},
                     {"Type", ""},
                     {"Definition", ConsulJson::object()},
                     {"CreateIndex", 1},
                     {"ModifyIndex", passes ? 1 : instance.mod_revision()}});
}

}  // namespace cairn::server
