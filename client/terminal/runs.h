// Connects a subcommand of `cairn` to the function that carries it out.
#ifndef CAIRN_CLIENT_TERMINAL_RUNS_H_
#define CAIRN_CLIENT_TERMINAL_RUNS_H_

#include <memory>

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

// If the command line selects `command`, `*action` becomes a call of `run` with the parsed `arguments`.
template <typename Arguments>
void Runs(CLI::App* command, Action* action, const std::shared_ptr<Arguments>& arguments,
          int (*run)(Session&, const Arguments&)) {
  command->callback([action, arguments, run] {
    *action = [arguments, run](Session& session) { return run(session, *arguments); };
  });
}

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_RUNS_H_
