#include "common/host_routes.h"

#include <map>
#include <mutex>
#include <utility>

#include "absl/base/thread_annotations.h"

namespace cairn::client {
namespace {

struct HostRoutes {
  std::mutex mutex;
  std::map<std::string, std::string> by_suffix ABSL_GUARDED_BY(mutex);
};

HostRoutes& AllHostRoutes() {
  static HostRoutes& routes = *new HostRoutes;  // other threads may outlive static objects
  return routes;
}

}  // namespace

void RouteHosts(std::string suffix, std::string name_server) {
  HostRoutes& routes = AllHostRoutes();
  const std::lock_guard lock(routes.mutex);
  routes.by_suffix[std::move(suffix)] = std::move(name_server);
}

std::string NameServerFor(std::string_view host_and_port) {
  const std::string_view host = host_and_port.substr(0, host_and_port.rfind(':'));
  HostRoutes& routes = AllHostRoutes();
  const std::lock_guard lock(routes.mutex);
  for (const auto& [suffix, name_server] : routes.by_suffix) {
    if (host.ends_with(suffix)) return name_server;
  }
  return "";
}

}  // namespace cairn::client
