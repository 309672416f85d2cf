// Finds commands by the words that people type.
#ifndef CAIRN_CLIENT_CAIRN_COMMAND_NAMES_H_
#define CAIRN_CLIENT_CAIRN_COMMAND_NAMES_H_

#include <string>

#include "CLI/CLI.hpp"

namespace cairn::client {

// Returns the whole name of a command, such as "cairn lease grant".
std::string FullName(const CLI::App& command);

// Lets `ls` stand for each `list` below `app`.
void AddLsAliases(CLI::App& app);

// Returns the command of `group` with this name or alias, or nullptr.
const CLI::App* FindCommand(const CLI::App& group, const std::string& word);

// Says that `group` has no command `word`, and which commands may have been meant.
std::string UnknownCommandText(const CLI::App& group, const std::string& word);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_COMMAND_NAMES_H_
