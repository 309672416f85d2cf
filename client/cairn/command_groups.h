// The commands of `cairn`, in groups. Declaring all their options takes longer than most commands run, so a
// command line gets only the groups that it names.
//
// Thread safety: free functions.

#ifndef CAIRN_CLIENT_CAIRN_COMMAND_GROUPS_H_
#define CAIRN_CLIENT_CAIRN_COMMAND_GROUPS_H_

#include <string_view>

#include "CLI/CLI.hpp"
#include "absl/functional/function_ref.h"
#include "client/terminal/session.h"

namespace cairn::client {

// Adds each group that has a top-level command whose name `is_wanted` accepts. A command must
// therefore not look up another group by name: CLI11 throws if that group is missing.
void AddCommandGroups(CLI::App& app, Action* action, absl::FunctionRef<bool(std::string_view)> is_wanted);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_COMMAND_GROUPS_H_
