// The commands of `cairn service`.
#ifndef CAIRN_CLIENT_CLI_SERVICE_COMMANDS_H_
#define CAIRN_CLIENT_CLI_SERVICE_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddServiceCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_SERVICE_COMMANDS_H_
