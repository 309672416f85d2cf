// What the agent's endpoint answers:
//
//   GET /health                                  how the agent and its services are; 200 while it runs
//   GET /v1/registry/discover?service=NAME&…     as a member answers it (docs/openapi/registry.yaml), from
//                                                what the agent knows, whether or not a member can be reached
//   GET /discover/NAME?…                         one healthy address, in turn
//   GET /metrics                                 /health for Prometheus
//
// With `cluster: none` also:
//
//   POST /register, DELETE /unregister/NAME      change the agent's own instances
//   GET /gossip/members                          the agents of the pool
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows what it is given.
#ifndef CAIRN_CLIENT_AGENT_API_LOCAL_API_H_
#define CAIRN_CLIENT_AGENT_API_LOCAL_API_H_

#include <map>
#include <memory>
#include <string>

#include "client/agent/api/local_http.h"
#include "client/agent/api/registrations.h"
#include "client/agent/consul/consul_listener.h"
#include "client/agent/files/rendered_files.h"
#include "client/agent/pool/gossip_link.h"
#include "client/agent/services/local_services.h"
#include "client/agent/services/watched_services.h"
#include "common/balance/picker.h"

namespace cairn::agent {

class LocalApi {
 public:
  // `gossip` and `registrations` are nullptr if the agent uses a cluster.
  LocalApi(const LocalServices& services, const WatchedServices& watched, const RenderedFiles& files,
           const GossipLink* gossip, Registrations* registrations)
      : services_(services),
        watched_(watched),
        files_(files),
        gossip_(gossip),
        registrations_(registrations) {}

  LocalAnswer Answer(const LocalRequest& request);
  // /health and /metrics then report on it. It is borrowed, and may be null.
  void Show(const ConsulListener* consul) { consul_ = consul; }

 private:
  struct Picks {
    std::shared_ptr<const client::ServiceState> state;  // the list that the picker has
    std::unique_ptr<balance::Picker> picker;
  };

  client::Json Health() const;
  LocalAnswer Metrics() const;
  LocalAnswer Discover(std::string query) const;
  LocalAnswer Pick(const std::string& name, const std::string& query);
  LocalAnswer Register(const std::string& body);
  LocalAnswer Unregister(const std::string& name, const std::string& query);
  LocalAnswer Members() const;
  // Returns nullptr if no instance is healthy.
  const v1::Instance* NextInstance(const std::string& question, const v1::Selector& selector,
                                   const std::shared_ptr<const client::ServiceState>& state);

  const LocalServices& services_;
  const WatchedServices& watched_;
  const RenderedFiles& files_;
  const GossipLink* const gossip_;
  Registrations* const registrations_;
  const ConsulListener* consul_ = nullptr;
  std::map<std::string, Picks> picks_;  // by service and query
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_LOCAL_API_H_
