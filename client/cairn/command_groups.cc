#include "client/cairn/command_groups.h"

#include <algorithm>
#include <vector>

#include "client/agent/commands.h"
#include "client/cli/apply/commands.h"
#include "client/cli/backup/commands.h"
#include "client/cli/cluster/commands.h"
#include "client/cli/config/commands.h"
#include "client/cli/doctor/commands.h"
#include "client/cli/events/commands.h"
#include "client/cli/gossip/commands.h"
#include "client/cli/keys/commands.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/plan/plan_command.h"
#include "client/cli/proto/commands.h"
#include "client/cli/security/commands.h"
#include "client/cli/service/commands.h"
#include "client/cli/upgrade/commands.h"
#include "client/cli/xds/commands.h"
#include "client/cli/zookeeper/commands.h"
#include "client/offline/commands.h"

namespace cairn::client {

void AddCommandGroups(CLI::App& app, Action* action, absl::FunctionRef<bool(std::string_view)> is_wanted) {
  struct Group {
    void (*add)(CLI::App&, Action*);
    std::vector<std::string_view> commands;
  };
  const std::vector<Group> groups = {
      {AddKeyCommands, {"put", "get", "ls", "del", "compact", "txn", "watch", "lease"}},
      {AddServiceCommands, {"service"}},
      {AddConfigCommands, {"config"}},
      {apply::AddApplyCommand, {"apply"}},
      {apply::AddExportCommand, {"export"}},
      {AddEventCommands, {"events"}},
      {AddXdsCommands, {"xds"}},
      {AddZooKeeperCommands, {"zookeeper"}},
      {agent::AddAgentCommand, {"agent"}},
      {AddGossipCommands, {"gossip"}},
      {AddClusterCommands, {"status", "health", "member", "members", "move-leader", "alarm", "defrag"}},
      {AddSecurityCommands, {"cert", "auth", "user", "role", "issuer", "quota"}},
      {AddSnapshotAndBackupCommands, {"snapshot", "backup"}},
      {AddMigrateCommands, {"migrate"}},
      {AddUpgradeCommands, {"upgrade"}},
      {AddDoctorCommand, {"doctor"}},
      {AddTopCommand, {"top"}},
      {AddUsageCommand, {"usage"}},
      {AddVerifyCommand, {"verify"}},
      {AddRecoverCommand, {"recover"}},
      {AddPlanCommand, {"plan"}},
      {AddProtoCommand, {"proto"}},
  };
  for (const Group& group : groups) {
    if (std::ranges::any_of(group.commands, is_wanted)) group.add(app, action);
  }
}

}  // namespace cairn::client
