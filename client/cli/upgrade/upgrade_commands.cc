// The options and help texts of `cairn upgrade`.
#include <memory>
#include <string>

#include "client/cli/arguments.h"
#include "client/cli/upgrade/commands.h"
#include "client/cli/upgrade/upgrade_finish.h"
#include "client/cli/upgrade/upgrade_status.h"
#include "client/cli/upgrade/upgrade_wait.h"
#include "client/terminal/runs.h"

namespace cairn::client {
namespace {

void AddUpgradeStatus(CLI::App& upgrade, Action* action) {
  CLI::App* status = upgrade.add_subcommand("status", "Show the builds, the feature level and the next step");
  status->footer(
      "NEWEST LEVEL is the highest feature level that a member's build knows. RUNNING is the time since the\n"
      "member's start.\n\n"
      "Examples:\n"
      "  cairn upgrade status\n"
      "  cairn -o json upgrade status | jq .level");
  status->callback([action] { *action = ShowUpgrade; });
}

void AddUpgradeWait(CLI::App& upgrade, Action* action) {
  auto arguments = std::make_shared<UpgradeWaitArguments>();
  CLI::App* wait = upgrade.add_subcommand("wait", "Wait until a majority agrees with a restarted member");
  wait->footer(
      "Run it after each restart, before you stop the next member. It returns when the member has caught up\n"
      "and a majority of the voters has the same state hash. It fails if the states differ. To force the\n"
      "comparison, it writes log entries that change no data.\n\n"
      "Examples:\n"
      "  cairn upgrade wait m2\n"
      "  cairn upgrade wait 8e9e05c52164694d --wait-limit 1h");
  wait->add_option("member", arguments->member, "The name or id of the member")->required();
  AddWaitLimit(*wait, &arguments->limit);
  Runs(wait, action, arguments, WaitForUpgradedMember);
}

void AddUpgradeFinish(CLI::App& upgrade, Action* action) {
  auto arguments = std::make_shared<UpgradeFinishArguments>();
  CLI::App* finish = upgrade.add_subcommand("finish", "Raise the feature level now");
  finish->footer(
      "All members must be up and know the new level. Afterwards older builds cannot return, and only a "
      "backup\n"
      "from before the rise leads back. Without --backup, it asks for confirmation if there is a terminal.\n"
      "Repeating the command changes nothing and keeps the backup.\n\n"
      "Examples:\n"
      "  cairn upgrade finish --backup before-upgrade.db\n"
      "  cairn upgrade finish --yes");
  // An unset shell variable must not turn the backup off.
  const auto named = [](const std::string& file) {
    return std::string(file.empty() ? "the name is empty" : "");
  };
  finish->add_option("--backup", arguments->backup, "Save and verify a backup in this file before the rise")
      ->check(CLI::Validator(named, "FILE"));
  finish->add_flag("--yes", arguments->yes, "Do not ask, and replace an existing backup file");
  Runs(finish, action, arguments, FinishUpgrade);
}

}  // namespace

void AddUpgradeCommands(CLI::App& app, Action* action) {
  CLI::App* upgrade = app.add_subcommand("upgrade", "Upgrade the members one at a time, without a stop");
  upgrade->footer(
      "Without a subcommand, it shows the status. You can go back to the old build until the cluster's "
      "feature\n"
      "level rises.\n\n"
      "Examples:\n"
      "  cairn upgrade\n"
      "  cairn upgrade wait m2\n"
      "  cairn upgrade finish --backup before-upgrade.db");
  upgrade->require_subcommand(0, 1);
  AddUpgradeStatus(*upgrade, action);
  AddUpgradeWait(*upgrade, action);
  AddUpgradeFinish(*upgrade, action);
  // CLI11 also calls this after the callback of a subcommand.
  upgrade->callback([upgrade, action] {
    if (upgrade->get_subcommands().empty()) *action = ShowUpgrade;
  });
}

}  // namespace cairn::client
