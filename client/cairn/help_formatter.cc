#include "client/cairn/help_formatter.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "client/cairn/command_names.h"

namespace cairn::client {
namespace {

// Returns a list of options as CLI11 prints it, and the same list in the order of the names.
std::pair<std::string, std::string> WithSortedNames(const char* label,
                                                    const std::set<CLI::Option*>& options) {
  std::vector<std::string> names;
  names.reserve(options.size());
  for (const CLI::Option* option : options) names.push_back(option->get_name());
  std::string printed = absl::StrCat(label, absl::StrJoin(names, " "));
  std::ranges::sort(names);
  return {std::move(printed), absl::StrCat(label, absl::StrJoin(names, " "))};
}

// CLI11 names a value by its C++ type and its checks, as in "FLOAT:FLOAT in [0 - 100]". Only choices help.
std::string PlainTypeName(const std::string& type) {
  const std::string kind = type.substr(0, type.find(':'));
  const std::string choices = type.substr(std::min(type.find(":{"), type.size()));
  if (kind == "INT" || kind == "UINT" || kind == "FLOAT") return "NUMBER" + choices;
  return kind == "TEXT" ? kind + choices : type;
}

}  // namespace

std::string HelpFormatter::make_help(const CLI::App* app, std::string name, CLI::AppFormatMode mode) const {
  if (app->get_parent() != nullptr) return CLI::Formatter::make_help(app, std::move(name), mode);
  return absl::StrCat(make_description(app), make_usage(app, std::move(name)), CommandsByTask(*app),
                      make_groups(app, mode), "\n", make_footer(app));
}

std::string HelpFormatter::CommandsByTask(const CLI::App& app) const {
  const std::vector<std::pair<std::string, std::vector<std::string>>> tasks = {
      {"Everyday", {"service", "config", "apply", "export", "events", "status", "doctor"}},
      {"Key", {"put", "get", "ls", "del", "watch", "txn", "lease", "compact"}},
      {"Cluster", {"health", "member", "members", "move-leader", "upgrade", "top", "usage", "alarm", "plan"}},
      {"Security", {"cert", "auth", "user", "role", "issuer", "quota"}},
      {"Backup and repair", {"backup", "snapshot", "verify", "recover"}},
      {"Integration", {"agent", "gossip", "xds", "zookeeper", "migrate", "proto"}},
  };
  std::vector<const CLI::App*> others = app.get_subcommands([](const CLI::App*) { return true; });
  std::string text;
  for (const auto& [task, names] : tasks) {
    absl::StrAppend(&text, "\n", task, " commands:\n");
    for (const std::string& name : names) {
      const CLI::App* command = FindCommand(app, name);
      if (std::erase(others, command) > 0) text += make_subcommand(command);
    }
  }
  text += "\nOther commands:\n";
  for (const CLI::App* command : others) text += make_subcommand(command);
  return text;
}

// Shows a default as TEXT=5s with every version of CLI11. Newer versions would show TEXT [5s].
// CLI11 lists related options in the order of their addresses, which can differ in each run.
std::string HelpFormatter::make_option_opts(const CLI::Option* option) const {
  const std::string& value = option->get_default_str();
  const std::vector<std::pair<std::string, std::string>> replacements = {
      {absl::StrCat(" [", value, "] "), absl::StrCat("=", value)},
      WithSortedNames("Needs: ", option->get_needs()),
      WithSortedNames("Excludes: ", option->get_excludes())};
  std::string text = CLI::Formatter::make_option_opts(option);
  const std::string type = option->get_type_name();
  if (text.starts_with(" " + type)) text.replace(1, type.size(), PlainTypeName(type));
  return absl::StrReplaceAll(text, replacements);
}

std::string HelpFormatter::make_subcommand(const CLI::App* command) const {
  return absl::StrReplaceAll(CLI::Formatter::make_subcommand(command), {{"  list, ls", "  list    "}});
}

}  // namespace cairn::client
