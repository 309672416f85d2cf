// Counts how the clients fare with the current release of a namespace (cairn.v1.ConfigClientCounts).
//
// Thread safety: none; the core loop's thread.

#ifndef CAIRN_SERVER_SERVICES_CONFIG_CLIENT_COUNTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_CLIENT_COUNTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/catalog.h"
#include "server/services/config/view.h"

namespace cairn::server {

// What a member knows of one watch. All is borrowed.
struct CountedClient {
  const std::string& name_space;  // that the client watches
  const std::string& id;
  const ConfigView* has;      // what it was sent last; may be null
  const ConfigView* applied;  // what it has last reported as applied; may be null
  v1::ConfigClientState state;
  const std::string& reason;
  bool has_reported;  // on any configuration
  bool is_pending;    // The member may have more to send.
  bool needs_restart = false;
  bool is_unhealthy = false;
};

// The clients that rejected a configuration and then left. A service that cannot start leaves no other trace.
class DepartedClients {
 public:
  struct Client {
    std::string name_space;
    std::string id;
    std::string reason;
    std::map<std::string, uint64_t> rejected;  // the releases, by namespace
    absl::Duration left_at;
  };

  // `key` is the ConfigClientKey.
  void Add(const std::string& key, const CountedClient& client, absl::Duration now);
  void Remove(const std::string& key);
  // Visits the clients that have recently left after rejecting a release of the namespace.
  void ForEach(const std::string& name_space, absl::Duration now,
               absl::FunctionRef<void(const Client&)> visit) const;
  // The namespaces of which a remembered client has rejected a release.
  std::vector<std::string> namespaces() const;

 private:
  std::map<std::string, Client> clients_;
  std::map<std::string, std::set<std::string>> keys_by_rejected_;  // by namespace
};

// Counts the clients of one member for one namespace.
class ClientCounter {
 public:
  // A member that is behind can be asked about a `current` release that it does not have yet.
  ClientCounter(const ConfigNamespace& name_space, uint64_t current)
      : name_space_(name_space), current_{name_space.name, current} {}

  void Add(const CountedClient& client);
  void Add(const DepartedClients::Client& client);
  v1::ConfigClientCounts Take();

 private:
  void AddReason(const std::string& name_space, const std::string& id, const std::string& reason);

  const ConfigNamespace& name_space_;
  const ReleaseName current_;
  v1::ConfigClientCounts counts_;
  std::map<std::pair<std::string, std::string>, v1::ConfigRejection> reasons_;  // by namespace and reason
};

// Adds the counts of another member, or of another namespace.
void AddClientCounts(const v1::ConfigClientCounts& part, v1::ConfigClientCounts* sum);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_CLIENT_COUNTS_H_
