// Asks the cluster which xDS settings its members ignore.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_DOCTOR_XDS_FINDINGS_H_
#define CAIRN_CLIENT_CLI_DOCTOR_XDS_FINDINGS_H_

#include <vector>

#include "client/client.h"
#include "proto/cairn/v1/admin.pb.h"

namespace cairn::client {

// Returns a warning for each ignored setting, and nothing if the cluster does not tell.
std::vector<v1::Finding> AskAboutXds(Client& client);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_XDS_FINDINGS_H_
