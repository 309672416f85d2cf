#include "client/cli/xds/commands.h"

namespace cairn::client {

void AddXdsCommands(CLI::App& app, Action* action) {
  CLI::App* xds = app.add_subcommand("xds", "Connect gRPC programs and Envoy, and show who is connected");
  xds->footer(
      "Examples:\n"
      "  cairn xds bootstrap --zone north > bootstrap.json\n"
      "  cairn xds status");
  xds->require_subcommand(1);
  AddXdsBootstrap(*xds, action);
  AddXdsStatus(*xds, action);
}

}  // namespace cairn::client
