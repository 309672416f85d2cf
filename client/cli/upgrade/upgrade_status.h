// `cairn upgrade status`: prints the members' builds, the feature level and the next step.
//
// Thread safety: none; one command runs at a time.
#ifndef CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_STATUS_H_
#define CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_STATUS_H_

#include "client/terminal/session.h"

namespace cairn::client {

// Returns the exit code.
int ShowUpgrade(Session& session);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_STATUS_H_
