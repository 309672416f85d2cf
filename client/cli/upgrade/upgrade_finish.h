// `cairn upgrade finish`: saves a backup if asked to, and raises the feature level.
//
// Thread safety: none; one command runs at a time.
#ifndef CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_FINISH_H_
#define CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_FINISH_H_

#include <string>

#include "client/terminal/session.h"

namespace cairn::client {

struct UpgradeFinishArguments {
  std::string backup;  // The file to write; empty for no backup.
  bool yes = false;
};

// Returns the exit code.
int FinishUpgrade(Session& session, const UpgradeFinishArguments& arguments);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_FINISH_H_
