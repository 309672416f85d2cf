// The commands of `cairn` for a move from etcd, Consul or Eureka.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_
#define CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddMigrateCommands(CLI::App& app, Action* action);

// Its parts.
void AddCompareCommand(CLI::App& migrate, Action* action);
void AddBridgeCommand(CLI::App& migrate, Action* action);
void AddMoveKeysCommand(CLI::App& migrate, Action* action);
void AddMoveStatusCommand(CLI::App& migrate, Action* action);
void AddFinishCommand(CLI::App& migrate, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_COMMANDS_H_
