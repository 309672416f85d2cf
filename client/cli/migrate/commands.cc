#include "client/cli/migrate/commands.h"

namespace cairn::client {

void AddMigrateCommands(CLI::App& app, Action* action) {
  CLI::App* migrate = app.add_subcommand("migrate", "Move from etcd, Consul or Eureka");
  migrate->require_subcommand(1);
  migrate->footer(
      "Examples:\n  cairn migrate compare --from 10.0.0.20:2379\n"
      "  cairn migrate bridge --consul http://consul:8500 --dry-run");
  AddCompareCommand(*migrate, action);
  AddBridgeCommand(*migrate, action);
  AddMoveKeysCommand(*migrate, action);
  AddMoveStatusCommand(*migrate, action);
  AddFinishCommand(*migrate, action);
}

}  // namespace cairn::client
