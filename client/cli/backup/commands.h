// The commands of `cairn snapshot` and `cairn backup`.
#ifndef CAIRN_CLIENT_CLI_BACKUP_COMMANDS_H_
#define CAIRN_CLIENT_CLI_BACKUP_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddSnapshotAndBackupCommands(CLI::App& app, Action* action);

// AddSnapshotAndBackupCommands calls this.
void AddContinuousBackupCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_BACKUP_COMMANDS_H_
