// Keeps the hosts behind one proxy from replacing each other's services. Unless the proxy is in
// --consul-proxies and names its clients, they are all one node, and a node has one service for each ID.
//
// A host may also give its own service another address, as in Consul. So a registration is refused only on
// evidence that the holder of its ID is another live host.
//
// Thread safety: a value.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_OTHER_HOSTS_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_OTHER_HOSTS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "server/api/consul/shared/callers.h"

namespace cairn::server {

// Records the client of an unknown proxy in `instance`. The result says whether that may replace a holder.
std::function<absl::Status(const v1::Instance& holder)> GuardOtherHosts(const HttpRequest& request,
                                                                        const ConsulCallers& callers,
                                                                        v1::Instance* instance);

// Refuses a deregistration through an unknown proxy if another of its clients has registered the service. A
// host whose registration was refused still deregisters when it stops. `client` is ClientOfUnknownProxy().
absl::Status CheckRemovalByClient(const std::string& client, const v1::Instance& holder);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_OTHER_HOSTS_H_
