// cairn config import --keys: publishes the values that an application reads from Consul's keys.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_CONSUL_IMPORT_H_
#define CAIRN_CLIENT_CLI_CONFIG_CONSUL_IMPORT_H_

#include <string>
#include <vector>

#include "client/cli/config/config_arguments.h"
#include "client/cli/config/consul_layout.h"

namespace cairn::client {

// Reads the cluster's keys with the prefix, as of one revision.
absl::StatusOr<KeyValues> ReadKeysOfCluster(Session& session, const std::string& prefix);
// Reads the keys with the prefix from a file of `consul kv export`. INVALID_ARGUMENT: it is no such file.
absl::StatusOr<KeyValues> ReadKeysOfExport(Session& session, const std::string& file,
                                           const std::string& prefix);

// `publication.name_space` is the tenant. With `replace`, the namespaces lose their other items. Returns the
// exit code.
int ImportConsulPlan(Session& session, const PublicationArguments& publication, const ConsulPlan& plan,
                     bool replace, const std::vector<std::string>& secret_patterns);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_CONSUL_IMPORT_H_
