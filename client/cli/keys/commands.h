// The commands for keys: put, get, ls, del, compact, txn, watch and lease.
#ifndef CAIRN_CLIENT_CLI_KEYS_COMMANDS_H_
#define CAIRN_CLIENT_CLI_KEYS_COMMANDS_H_

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

void AddKeyCommands(CLI::App& app, Action* action);

// AddKeyCommands calls these.
void AddTxnCommand(CLI::App& app, Action* action);
void AddWatchCommand(CLI::App& app, Action* action);
void AddLeaseCommands(CLI::App& app, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_KEYS_COMMANDS_H_
