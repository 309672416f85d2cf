// What cairn doctor says about the services that Consul's clients have registered.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_SERVICE_FINDINGS_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_SERVICE_FINDINGS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/core/kernel/visible.h"
#include "server/services/registry/registry.h"

namespace cairn::v1 {
class DiagnoseResponse;
}  // namespace cairn::v1

namespace cairn::server {

// The latest few senders of registrations with X-Forwarded-For that --consul-proxies does not name.
class UnknownProxies {
 public:
  void Note(const std::string& address, absl::Duration now);
  // Those of the last day.
  std::vector<std::string> Recent(absl::Duration now) const;

 private:
  std::map<std::string, absl::Duration> last_seen_;
};

// Names the instances that several nodes have registered, and those whose check's host does not resolve.
void AddServiceFindings(const InstanceSource& registry, const Visible& visible, v1::DiagnoseResponse* out);
void AddProxyFinding(const std::vector<std::string>& unknown_proxies, v1::DiagnoseResponse* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_SERVICE_FINDINGS_H_
