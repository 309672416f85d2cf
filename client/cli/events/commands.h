// `cairn events`, with `troubles` and `try`.
#ifndef CAIRN_CLIENT_CLI_EVENTS_COMMANDS_H_
#define CAIRN_CLIENT_CLI_EVENTS_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddEventCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_EVENTS_COMMANDS_H_
