// The commands of `cairn gossip`. A command that was parsed puts its work into `*action`.

#ifndef CAIRN_CLIENT_CLI_GOSSIP_COMMANDS_H_
#define CAIRN_CLIENT_CLI_GOSSIP_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddGossipCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_GOSSIP_COMMANDS_H_
