// The commands that keep a cluster and a folder alike. docs/guides/git.md describes them.
#ifndef CAIRN_CLIENT_CLI_APPLY_COMMANDS_H_
#define CAIRN_CLIENT_CLI_APPLY_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client::apply {

void AddApplyCommand(CLI::App& app, Action* action);
void AddExportCommand(CLI::App& app, Action* action);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_COMMANDS_H_
