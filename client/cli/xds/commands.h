// The commands of `cairn xds`. A command that was parsed puts its work into `*action`.
#ifndef CAIRN_CLIENT_CLI_XDS_COMMANDS_H_
#define CAIRN_CLIENT_CLI_XDS_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddXdsCommands(CLI::App& app, Action* action);

void AddXdsBootstrap(CLI::App& xds, Action* action);
void AddXdsStatus(CLI::App& xds, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_XDS_COMMANDS_H_
