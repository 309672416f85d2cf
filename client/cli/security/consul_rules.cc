#include "client/cli/security/consul_rules.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/terminal/json.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// `key "a" { policy = "read" }` and {"key": {"a": {"policy": "read"}}} both have the words key, a, policy,
// read.
using RuleWords = std::vector<std::string>;

// Reads HCL and JSON with one grammar, in which lists only group their elements.
class RuleTextReader {
 public:
  explicit RuleTextReader(std::string_view text) : text_(text), rest_(text) {}

  absl::StatusOr<std::vector<RuleWords>> Read() {
    const bool is_object = Take('{');
    if (ReadItems({}) && (!is_object || Take('}')) && Peek() == '\0' && rest_.empty())
      return std::move(found_);
    const auto line = std::ranges::count(text_.substr(0, text_.size() - rest_.size()), '\n') + 1;
    return absl::InvalidArgumentError(absl::StrCat("the rules cannot be read in line ", line));
  }

 private:
  static constexpr size_t kMaxWords = 12;

  // Skips blanks and comments. Returns the next character, or NUL at the end.
  char Peek() {
    while (!rest_.empty()) {
      if (rest_.starts_with('#') || rest_.starts_with("//")) {
        rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size()));
      } else if (rest_.starts_with("/*") && rest_.find("*/", 2) != std::string_view::npos) {
        rest_.remove_prefix(rest_.find("*/", 2) + 2);
      } else if (absl::ascii_isspace(static_cast<unsigned char>(rest_.front()))) {
        rest_.remove_prefix(1);
      } else {
        return rest_.front();
      }
    }
    return '\0';
  }

  bool Take(char wanted) {
    if (Peek() != wanted) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // Appends a quoted string or a bare word.
  bool ReadWord(RuleWords* words) {
    if (words->size() == kMaxWords) return false;
    size_t size = 0;
    if (Peek() == '"') {
      size = 1;
      while (size < rest_.size() && rest_[size] != '"') size += rest_[size] == '\\' ? 2 : 1;
      if (++size > rest_.size()) return false;
      const Json word = Json::parse(rest_.substr(0, size), nullptr, /*allow_exceptions=*/false);
      if (!word.is_string()) return false;
      words->push_back(word.get<std::string>());
    } else {
      const auto is_letter = [](unsigned char c) {
        return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.';
      };
      while (size < rest_.size() && is_letter(static_cast<unsigned char>(rest_[size]))) ++size;
      if (size == 0) return false;
      words->emplace_back(rest_.substr(0, size));
    }
    rest_.remove_prefix(size);
    return true;
  }

  bool ReadItems(const RuleWords& outer) {
    while (Peek() != '}' && Peek() != '\0') {
      RuleWords words = outer;
      do {
        if (!ReadWord(&words)) return false;
      } while (Peek() != '{' && !Take('=') && !Take(':'));
      if (!(Take('[') ? ReadList(words) : ReadValue(std::move(words)))) return false;
      Take(',');
    }
    return true;
  }

  bool ReadList(const RuleWords& words) {
    while (!Take(']')) {
      if (!ReadValue(words)) return false;
      Take(',');
    }
    return true;
  }

  bool ReadValue(RuleWords words) {
    if (Take('{')) return ReadItems(words) && Take('}');
    if (!ReadWord(&words)) return false;
    found_.push_back(std::move(words));
    return true;
  }

  std::string_view text_;
  std::string_view rest_;
  std::vector<RuleWords> found_;
};

int StrengthOf(const ConsulRule& rule) {
  return rule.level == ConsulRule::Level::kDeny ? 0 : static_cast<int>(rule.level) + 1;
}

}  // namespace

absl::StatusOr<std::vector<ConsulRule>> ParseConsulRules(std::string_view text) {
  using enum ConsulRule::Level;
  const std::set<std::string> with_names = {"agent", "event", "identity", "key",
                                            "node",  "query", "service",  "session"};
  const std::set<std::string> without_names = {"acl", "keyring", "mesh", "operator", "peering"};
  const std::map<std::string, ConsulRule::Level> levels = {
      {"read", kRead}, {"list", kRead}, {"write", kWrite}, {"deny", kDeny}};
  const absl::StatusOr<std::vector<RuleWords>> found = RuleTextReader(text).Read();
  if (!found.ok()) return found.status();
  std::vector<ConsulRule> rules;
  for (const RuleWords& words : *found) {
    ConsulRule rule;
    rule.resource = absl::AsciiStrToLower(words.front());
    rule.prefix = rule.resource.ends_with("_prefix");
    if (rule.prefix) rule.resource.erase(rule.resource.rfind('_'));
    const std::string field = words.size() == 4 ? absl::AsciiStrToLower(words[2]) : "";
    if (rule.resource == "service" && field == "intentions") continue;  // cairn has no service mesh.
    const bool is_named = with_names.contains(rule.resource) && field == "policy";
    const bool is_plain = without_names.contains(rule.resource) && !rule.prefix && words.size() == 2;
    const auto level = levels.find(absl::AsciiStrToLower(words.back()));
    if (is_plain && words.back().empty()) continue;
    if ((!is_named && !is_plain) || level == levels.end())
      return absl::InvalidArgumentError("the import does not know the rule " +
                                        Quoted(absl::StrJoin(words, " ")));
    if (is_named) rule.name = words[1];
    rule.level = level->second;
    rules.push_back(std::move(rule));
  }
  return rules;
}

std::string ConsulRuleText(const ConsulRule& rule) {
  constexpr const char* kLevels[] = {"read", "write", "deny"};
  return absl::StrCat(rule.resource, rule.prefix ? "_prefix " : " ",
                      rule.prefix || !rule.name.empty() ? Quoted(rule.name) + " " : "",
                      kLevels[static_cast<size_t>(rule.level)]);
}

std::vector<std::string> FindNarrowingRules(const std::vector<ConsulRule>& rules) {
  const std::set<std::string> imported = {"key", "node", "operator", "service"};
  std::map<std::tuple<std::string, bool, std::string>, const ConsulRule*> in_force;
  for (const ConsulRule& rule : rules) {
    if (!imported.contains(rule.resource)) continue;
    const ConsulRule*& winner = in_force[{rule.resource, rule.prefix, rule.name}];
    if (winner == nullptr || rule.level > winner->level) winner = &rule;
  }
  std::vector<std::string> sentences;
  for (const auto& entry : in_force) {
    const ConsulRule& narrow = *entry.second;
    const auto wide = std::ranges::find_if(rules, [&](const ConsulRule& rule) {
      const bool covers =
          rule.prefix ? narrow.name.starts_with(rule.name) : !narrow.prefix && narrow.name == rule.name;
      return rule.resource == narrow.resource && covers && StrengthOf(rule) > StrengthOf(narrow);
    });
    if (wide != rules.end())
      sentences.push_back(ConsulRuleText(narrow) + " cannot limit " + ConsulRuleText(*wide));
  }
  return sentences;
}

}  // namespace cairn::client
