// The commands of `cairn` for a move from etcd.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_
#define CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddMigrateCommands(CLI::App& app, Action* action);  // migrate compare

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_
