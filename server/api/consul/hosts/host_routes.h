// The routes under /v1/agent/host, which only cairn's agents call (common/names/consul_host.h).
//
// The member acts in its own name, because the agent's user need not own what its programs have made.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_HOSTS_HOST_ROUTES_H_
#define CAIRN_SERVER_API_CONSUL_HOSTS_HOST_ROUTES_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/api/consul/hosts/host_comparison.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/shared/joint_result.h"

namespace cairn::server {

class HostRoutes final : public std::enable_shared_from_this<HostRoutes> {
 public:
  // `kernel` outlives the router.
  HostRoutes(ConsulOptionsPtr options, std::shared_ptr<ConsulStore> store, Kernel& kernel,
             const Caller& member)
      : options_(std::move(options)), store_(std::move(store)), kernel_(kernel), member_(member) {}

  void AddTo(HttpRouter& router);

 private:
  struct Sync;

  // The heartbeat. It reads the member's own state and writes nothing, so that a slow disk does not delay it.
  void Renew(const HttpRequest& request, HttpReply reply);
  // Stores the states of the agent's checks, removes what its list lacks, and names what the cluster lacks.
  void BeginSync(const HttpRequest& request, HttpReply reply);
  void ReportAndAdvise(const std::shared_ptr<Sync>& sync);
  void FindReleased(const std::shared_ptr<Sync>& sync, JointResult& result);
  // For the agent's DNS. A service that the caller may not read has no instances.
  void ListInstances(const HttpRequest& request, HttpReply reply);
  void SendHeartbeats(const Caller& caller, std::vector<v1::Heartbeat> heartbeats, JointResult& result);

  const ConsulOptionsPtr options_;
  const std::shared_ptr<ConsulStore> store_;
  Kernel& kernel_;
  const Caller member_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_HOSTS_HOST_ROUTES_H_
