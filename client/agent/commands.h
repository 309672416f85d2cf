// The commands of client/agent.
#ifndef CAIRN_CLIENT_AGENT_COMMANDS_H_
#define CAIRN_CLIENT_AGENT_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::agent {

void AddAgentCommand(CLI::App& app, client::Action* action);  // agent

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_COMMANDS_H_
