// Asks the cluster for the releases that clients reject, and for the deleted configurations that clients
// follow.
//
// Thread safety: as the client.

#ifndef CAIRN_CLIENT_CLI_DOCTOR_CONFIG_FINDINGS_H_
#define CAIRN_CLIENT_CLI_DOCTOR_CONFIG_FINDINGS_H_

#include <vector>

#include "client/client.h"
#include "proto/cairn/v1/admin.pb.h"

namespace cairn::client {

// Returns one finding for each rejected release that the caller may read.
std::vector<v1::Finding> AskAboutRejectedReleases(Client& client);
// Returns one finding for each such configuration that the caller may read.
std::vector<v1::Finding> AskAboutOrphanedClients(Client& client);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_CONFIG_FINDINGS_H_
