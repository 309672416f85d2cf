// The commands of `cairn`, each with its options, its help with examples, and what it does.
//
// A command that was parsed puts its work into `*action`; the program then runs it with a session.
#ifndef CAIRN_CLIENT_CLI_COMMANDS_H_
#define CAIRN_CLIENT_CLI_COMMANDS_H_

#include <string>

#include "CLI/CLI.hpp"
#include "client/terminal/runs.h"
#include "client/terminal/session.h"

namespace cairn::client {

void AddKeyCommands(CLI::App& app, Action* action);      // put, get, del, compact
void AddTxnCommand(CLI::App& app, Action* action);       // txn
void AddWatchCommand(CLI::App& app, Action* action);     // watch
void AddLeaseCommands(CLI::App& app, Action* action);    // lease grant, revoke, keep-alive, timetolive, list
void AddClusterCommands(CLI::App& app, Action* action);  // status, health, move-leader
// member list, add, remove, update, promote, replace; members
void AddMemberCommands(CLI::App& app, Action* action);
void AddMaintenanceCommands(CLI::App& app, Action* action);  // alarm list, disarm; defrag
void AddSnapshotCommands(CLI::App& app, Action* action);     // snapshot save, status, restore
void AddDoctorCommand(CLI::App& app, Action* action);        // doctor
void AddUpgradeCommands(CLI::App& app, Action* action);      // upgrade status, wait, finish
// service register, deregister, drain, status, list, discover, watch
void AddServiceCommands(CLI::App& app, Action* action);
void AddConfigCommands(CLI::App& app, Action* action);  // config get, set, publish, rollout start, …
// backup run, end
void AddContinuousBackupCommands(CLI::App& app, Action* action);

// Accepts an id in hexadecimal digits only.
CLI::Validator IsId();
// Accepts whole numbers from 1 on.
CLI::Validator IsPositive();
// Adds --wait-limit. The value of `*limit` is the default. ParseTimeout accepts every value that passes.
CLI::Option* AddWaitLimit(CLI::App& command, std::string* limit);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_COMMANDS_H_
