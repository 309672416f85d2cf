// The commands of `cairn` that need no cluster: they read and make data directories and backup files, with
// the code of storage/ that the server runs. The one folder of client/ that knows storage/.
#ifndef CAIRN_CLIENT_OFFLINE_COMMANDS_H_
#define CAIRN_CLIENT_OFFLINE_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddBackupCommands(CLI::App& snapshot, Action* action);  // snapshot status, restore
void AddVerifyCommand(CLI::App& app, Action* action);        // verify
void AddRecoverCommand(CLI::App& app, Action* action);       // recover

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_COMMANDS_H_
