// `cairn member shrink`, which makes a numbered set smaller.

#ifndef CAIRN_CLIENT_CLI_CLUSTER_SHRINK_COMMAND_H_
#define CAIRN_CLIENT_CLI_CLUSTER_SHRINK_COMMAND_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddShrinkCommand(CLI::App& member, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CLUSTER_SHRINK_COMMAND_H_
