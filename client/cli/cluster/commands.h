// The commands for the cluster: status, health, move-leader, member, alarm and defrag.
#ifndef CAIRN_CLIENT_CLI_CLUSTER_COMMANDS_H_
#define CAIRN_CLIENT_CLI_CLUSTER_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddClusterCommands(CLI::App& app, Action* action);

// AddClusterCommands calls these.
void AddMemberCommands(CLI::App& app, Action* action);
void AddMaintenanceCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CLUSTER_COMMANDS_H_
