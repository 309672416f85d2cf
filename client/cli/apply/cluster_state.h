// Reads what a folder is compared with. It never asks for the value of a secret.
#ifndef CAIRN_CLIENT_CLI_APPLY_CLUSTER_STATE_H_
#define CAIRN_CLIENT_CLI_APPLY_CLUSTER_STATE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/apply/folder.h"
#include "client/cli/apply/ownership.h"
#include "client/config_client.h"

namespace cairn::client::apply {

struct Listing {
  std::map<std::string, v1::ConfigSummary> configs;  // by name
  bool knows_guards = false;                         // as in ListConfigsResponse
};

struct ClusterState {
  Listing in_scope;
  Listing in_tenants;  // of the namespaces that get their first content, and declare a rollout
  std::vector<NamespaceState> namespaces;  // in the order of Folder::configs
  Rights rights;                           // read only if the folder declares rights
  GivenRights given_rights;
  v1::WhoAmIResponse caller;
};

// Without `for_writing`, this reads no history of namespaces that agree with the folder.
absl::StatusOr<ClusterState> ReadCluster(Client& client, const Folder& folder, bool for_writing,
                                         Counter& counter);

// An empty scope lists all namespaces that the caller may read.
absl::StatusOr<Listing> ListScope(ConfigClient& config, const std::vector<std::string>& scope);
// Number 0 is the current release. Returns an empty release if there is no such release.
absl::StatusOr<Release> FetchRelease(ConfigClient& config, const std::string& name, uint64_t number);
// Asks only if the listing says that there is one.
absl::StatusOr<v1::ConfigGuard> FetchGuard(ConfigClient& config, const Listing& listing,
                                           const std::string& name);
// True if the rollout was aborted by a release that changed only secrets. That says nothing against its
// target.
bool MadeWayForSecret(ConfigClient& config, const v1::Rollout& rollout);
absl::StatusOr<Rights> FetchRights(Client& client);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_CLUSTER_STATE_H_
