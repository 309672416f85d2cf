#include "client/cli/security/commands.h"

namespace cairn::client {

void AddSecurityCommands(CLI::App& app, Action* action) {
  AddCertCommands(app, action);
  AddAuthCommands(app, action);
  AddUserCommands(app, action);
  AddRoleCommands(app, action);
  AddIssuerCommands(app, action);
  AddQuotaCommands(app, action);
}

}  // namespace cairn::client
