// `cairn plan`: what a registry of a certain size needs.
#ifndef CAIRN_CLIENT_CLI_PLAN_PLAN_COMMAND_H_
#define CAIRN_CLIENT_CLI_PLAN_PLAN_COMMAND_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddPlanCommand(CLI::App& app, Action* action);  // plan

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_PLAN_PLAN_COMMAND_H_
