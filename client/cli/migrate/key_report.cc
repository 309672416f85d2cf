#include "client/cli/migrate/key_report.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/cli/migrate/move_progress.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

using KindOfKey = bridge::KeyDifference::Kind;

std::string WordForShell(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_./:,=", static_cast<char>(c));
  };
  return std::ranges::all_of(text, is_plain)
             ? text
             : Printable(absl::StrCat("'", absl::StrReplaceAll(text, {{"'", "'\\''"}}), "'"));
}

// It has no password, and none of the options that every command takes.
std::string CommandForKeys(const BridgeArguments& arguments, bool back) {
  std::string command = "cairn migrate keys";
  const auto add = [&command](const char* option, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&command, " ", option, " ", WordForShell(value));
  };
  add("--consul", absl::StrContains(arguments.consul, '@') ? "URLS" : arguments.consul);
  add("--to", absl::StrContains(arguments.to, '@') ? "URLS" : arguments.to);
  add("--name", arguments.name);
  add("--from-token-file", arguments.token_file);
  add("--from-user", arguments.source.user.substr(0, arguments.source.user.find(':')));
  add("--from-cacert", arguments.source.ca_file);
  add("--from-cert", arguments.source.cert_file);
  add("--from-key", arguments.source.key_file);
  for (const std::string& name : arguments.only) add("--only", name);
  for (const std::string& prefix : arguments.keys.only) add("--only-keys", prefix);
  for (const std::string& prefix : arguments.keys.except) add("--except-keys", prefix);
  return back ? command + " --back" : command;
}

}  // namespace

bool HoldsUpMove(const bridge::KeyDifference& difference, bool back) {
  return difference.kind == KindOfKey::kChangedOnBoth || difference.in_cairn == back;
}

std::string StateOfKey(const bridge::KeysOfMove& keys, const bridge::KeyDifference& difference) {
  if (difference.kind == KindOfKey::kChangedOnBoth)
    return keys.records.contains(difference.key) ? "changed on both sides" : "written on both sides";
  const bridge::Keys &changed = difference.in_cairn ? keys.in_cairn : keys.in_old,
                     &other = difference.in_cairn ? keys.in_old : keys.in_cairn;
  return absl::StrCat(difference.kind == KindOfKey::kHeld ? "held as a lock"
                      : !changed.contains(difference.key) ? "deleted"
                      : other.contains(difference.key)    ? "changed"
                                                          : "only",
                      difference.in_cairn ? " in cairn" : " in Consul");
}

Json KeysToJson(const bridge::KeysOfMove& keys, const std::vector<bridge::KeyDifference>& differences) {
  Json list = Json::array();
  for (const bridge::KeyDifference& difference : differences)
    list.push_back({{"key", difference.key}, {"state", StateOfKey(keys, difference)}});
  return list;
}

std::vector<std::string> LinesOfKeys(const bridge::KeysOfMove& keys,
                                     const std::vector<bridge::KeyDifference>& differences,
                                     const BridgeArguments& arguments, bool back) {
  // By the next step, and then by the state.
  std::map<std::pair<KindOfKey, bool>, std::map<std::string, std::vector<std::string>>> groups;
  for (const bridge::KeyDifference& difference : differences)
    groups[{difference.kind, difference.in_cairn}][StateOfKey(keys, difference)].push_back(
        Cell(difference.key));
  std::vector<std::string> lines;
  for (const auto& [group, states] : groups) {
    const auto& [kind, in_cairn] = group;
    for (const auto& [state, names] : states)
      lines.push_back(absl::StrCat("Keys ", state, ": ", SomeNames(names)));
    if (kind == KindOfKey::kChanged) {
      lines.push_back(absl::StrCat(
          in_cairn == back ? "  To copy them" : "  If programs still read them on the other side",
          ", run: ", CommandForKeys(arguments, in_cairn)));
    } else if (kind == KindOfKey::kChangedOnBoth) {
      lines.push_back(
          absl::StrCat("  No command overwrites them. Put the right value into ", back ? "Consul" : "cairn",
                       ", and then pass --keep KEY to cairn migrate keys", back ? " --back." : "."));
    }
  }
  return lines;
}

}  // namespace cairn::client
