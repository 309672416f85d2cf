// The commands of client/agent.
#ifndef CAIRN_CLIENT_AGENT_COMMANDS_H_
#define CAIRN_CLIENT_AGENT_COMMANDS_H_

#include <string>

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::agent {

void AddAgentCommand(CLI::App& app, client::Action* action);  // agent

// Returns the snapshot-dir in the agent's file. It is empty for other commands, and for a bad file.
std::string SnapshotDirOfCommand(const CLI::App& app);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_COMMANDS_H_
