#include "server/services/config/documents.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

// Debian builds the library for those who want exceptions; as headers it comes without.
#define TOML_EXCEPTIONS 0
#define TOML_HEADER_ONLY 1
// It asserts what malformed documents break ("[*.md]", "a = [}"), and refuses them by itself without asserts.
#define TOML_ASSERT(expr) static_assert(true)
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/formats/json_reader.h"
#include "common/formats/problem.h"
#include "common/formats/properties_reader.h"
#include "common/formats/yaml_reader.h"
#include "toml++/toml.h"

namespace cairn::server {

using nlohmann::json;

namespace {

absl::Status Malformed(std::string_view format, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("is no well-formed ", std::string(format), ": ", why));
}

absl::Status NestsTooDeep() {
  return absl::InvalidArgumentError(
      absl::StrCat("nests more than ", kMaxDocumentDepth, " deep: make it flatter"));
}

absl::Status HasTooManyValues() {
  return absl::InvalidArgumentError(
      absl::StrCat("has more than ", kMaxDocumentValues, " values: use several items"));
}

// --- JSON, YAML and properties

absl::Status RefusalOf(cairn::v1::ConfigFormat format, const formats::Problem& problem) {
  switch (problem.kind) {
    case formats::Problem::Kind::kTooDeep:
      return NestsTooDeep();
    case formats::Problem::Kind::kTooManyValues:
      return HasTooManyValues();
    case formats::Problem::Kind::kTooMuchText:
      return absl::InvalidArgumentError(
          absl::StrCat("has more than ", kMaxDocumentTextBytes,
                       " bytes of texts with its aliases written out: use fewer"));
    default:
      break;
  }
  const std::string why(problem.ToStatus().message());
  if (format == cairn::v1::CONFIG_FORMAT_JSON) return Malformed("JSON", "parse error at " + why);
  return Malformed(format == cairn::v1::CONFIG_FORMAT_YAML ? "YAML" : "properties file", why);
}

json ValueOfScalar(const formats::Node& node, cairn::v1::ConfigFormat format) {
  if (node.IsNull()) return nullptr;
  if (node.kind == formats::Node::Kind::kString) return node.text;
  const std::optional<std::string> spelling = formats::JsonSpelling(node);
  if (!spelling.has_value()) {
    using Limits = std::numeric_limits<double>;
    if (absl::EqualsIgnoreCase(node.text, ".nan")) return Limits::quiet_NaN();
    return node.text.starts_with('-') ? -Limits::infinity() : Limits::infinity();
  }
  json value = json::parse(*spelling, nullptr, /*allow_exceptions=*/false);
  // The schema library would read an integer from 2^63 on as a negative one.
  if (format == cairn::v1::CONFIG_FORMAT_YAML && value.is_number_unsigned() &&
      value.get<uint64_t>() > uint64_t{std::numeric_limits<int64_t>::max()}) {
    return value.get<double>();
  }
  return value;
}

json ValueOfNode(const formats::Node& node, cairn::v1::ConfigFormat format) {
  if (!node.IsMap() && !node.IsList()) return ValueOfScalar(node, format);
  json value = node.IsMap() ? json::object() : json::array();
  for (const formats::Node& child : node.children) {
    if (node.IsMap()) {
      value[child.key] = ValueOfNode(child, format);
    } else {
      value.push_back(ValueOfNode(child, format));
    }
  }
  return value;
}

// --- TOML

// Counts values and depth while a document is turned into JSON; both are bounded.
class Bounds {
 public:
  bool Enter(int depth) {
    if (depth > kMaxDocumentDepth) too_deep_ = true;
    if (++values_ > kMaxDocumentValues) too_many_ = true;
    return !too_deep_ && !too_many_;
  }
  absl::Status status() const {
    if (too_deep_) return NestsTooDeep();
    return too_many_ ? HasTooManyValues() : absl::OkStatus();
  }

 private:
  size_t values_ = 0;
  bool too_deep_ = false;
  bool too_many_ = false;
};

json TomlToJson(const toml::node& node, int depth, Bounds* bounds) {
  if (!bounds->Enter(depth)) return nullptr;
  switch (node.type()) {
    case toml::node_type::table: {
      json object = json::object();
      for (const auto& [key, value] : *node.as_table()) {
        object[std::string(key.str())] = TomlToJson(value, depth + 1, bounds);
      }
      return object;
    }
    case toml::node_type::array: {
      json array = json::array();
      for (const toml::node& value : *node.as_array()) {
        array.push_back(TomlToJson(value, depth + 1, bounds));
      }
      return array;
    }
    case toml::node_type::string:
      return node.as_string()->get();
    case toml::node_type::integer:
      return node.as_integer()->get();
    case toml::node_type::floating_point:
      return node.as_floating_point()->get();
    case toml::node_type::boolean:
      return node.as_boolean()->get();
    default: {
      std::ostringstream text;
      node.visit([&](const auto& value) {
        if constexpr (toml::is_chronological<decltype(value)>) text << value.get();
      });
      return text.str();
    }
  }
}

// The library bounds how deep values nest, but not keys: `a.a.a = 1` makes a table for each part, inside each
// other, and it looks for each among all that dots have made before. So both are bounded before it is asked.
class TomlKeys {
 public:
  explicit TomlKeys(std::string_view text) : text_(text) {}

  absl::Status Check() {
    for (at_ = 0; at_ < text_.size(); ++at_) {
      const char c = text_[at_];
      if (c == '"' || c == '\'') {
        SkipString(c);
      } else if (c == '#') {
        at_ = std::min(text_.find('\n', at_), text_.size()) - 1;
      } else if (c == '.') {
        ++parts_;
      } else if (c == '[' || c == '{') {
        open_.push_back(parts_);
      } else if (c == '=') {
        in_all_ += parts_ - Outside();
      } else if (c == ']' || c == '}') {
        in_all_ += parts_ - Outside();  // a table's name, or a number
        parts_ = Outside();
        if (!open_.empty()) open_.pop_back();
      } else if (c == ',' || c == '\n') {
        parts_ = Outside();
      }
      if (parts_ + open_.size() > kMaxDocumentDepth) return NestsTooDeep();
      if (in_all_ > kMaxDotted) {
        return absl::InvalidArgumentError(
            absl::StrCat("has more than ", kMaxDotted, " dots in its keys: use tables, or several items"));
      }
    }
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kMaxDotted = 20'000;

  // The parts of keys that the innermost open bracket stands in.
  size_t Outside() const { return open_.empty() ? 0 : open_.back(); }

  // To its last character. One that does not end on its line ends there: the library refuses it.
  void SkipString(char quote) {
    const bool escapes = quote == '"';
    const std::string three(3, quote);
    const bool many_lines = text_.substr(at_).starts_with(three);
    at_ += many_lines ? 3 : 1;
    while (at_ < text_.size()) {
      if (many_lines ? text_.substr(at_).starts_with(three) : text_[at_] == quote || text_[at_] == '\n')
        break;
      at_ += escapes && text_[at_] == '\\' ? 2 : 1;
    }
    if (!many_lines) return;
    at_ += 2;
    // Up to two quotes before the last three belong to the text.
    for (int more = 0; more < 2 && at_ + 1 < text_.size() && text_[at_ + 1] == quote; ++more) ++at_;
  }

  const std::string_view text_;
  size_t at_ = 0;
  size_t parts_ = 0;
  size_t in_all_ = 0;
  std::vector<size_t> open_;
};

absl::StatusOr<json> ParseToml(std::string_view text) {
  if (absl::Status status = TomlKeys(text).Check(); !status.ok()) return status;
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    const toml::parse_error& error = parsed.error();
    return Malformed(
        "TOML", absl::StrCat("line ", error.source().begin.line, ", column ", error.source().begin.column,
                             ": ", std::string(error.description())));
  }
  Bounds bounds;
  json document = TomlToJson(parsed.table(), 0, &bounds);
  if (absl::Status status = bounds.status(); !status.ok()) return status;
  return document;
}

absl::StatusOr<json> ParseFrom(formats::Source source, cairn::v1::ConfigFormat format, std::string_view text,
                               formats::AliasBudget* aliases) {
  formats::Problem problem;
  absl::StatusOr<formats::Node> root;
  switch (format) {
    case cairn::v1::CONFIG_FORMAT_JSON:
      root = formats::ReadJson(text, source, &problem);
      break;
    case cairn::v1::CONFIG_FORMAT_YAML:
      root = aliases == nullptr ? formats::ReadYaml(text, source, &problem)
                                : formats::ReadYamlWithin(aliases, text, source, &problem);
      break;
    case cairn::v1::CONFIG_FORMAT_PROPERTIES:
      root = formats::ReadProperties(text, source, &problem);
      break;
    case cairn::v1::CONFIG_FORMAT_TOML:
      return ParseToml(text);
    default:
      return json(std::string(text));
  }
  if (!root.ok()) return RefusalOf(format, problem);
  return ValueOfNode(*root, format);
}

}  // namespace

absl::StatusOr<json> ParseDocument(cairn::v1::ConfigFormat format, std::string_view text,
                                   formats::AliasBudget* aliases) {
  return ParseFrom(formats::Source::kItem, format, text, aliases);
}

absl::StatusOr<json> ParseStoredDocument(cairn::v1::ConfigFormat format, std::string_view text,
                                         formats::AliasBudget* aliases) {
  return ParseFrom(formats::Source::kStoredItem, format, text, aliases);
}

std::string TooManyAliases() {
  return absl::StrCat("the YAML aliases of all items together add more than ", formats::AliasBudget::kNodes,
                      " keys and values or ", formats::AliasBudget::kTextBytes >> 20,
                      " MiB of text: use fewer aliases, or several namespaces");
}

}  // namespace cairn::server
