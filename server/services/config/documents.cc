#include "server/services/config/documents.h"

#include <cmath>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

// Debian builds the library for those who want exceptions; as headers it comes without.
#define TOML_EXCEPTIONS 0
#define TOML_HEADER_ONLY 1
// It asserts what malformed documents break ("[*.md]", "a = [}"), and refuses them by itself without asserts.
#define TOML_ASSERT(expr) static_assert(true)
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/properties.h"
#include "toml++/toml.h"
#include "yaml-cpp/eventhandler.h"
#include "yaml-cpp/yaml.h"

namespace cairn::server {

using nlohmann::json;

namespace {

absl::Status Malformed(std::string_view format, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("is no well-formed ", std::string(format), ": ", why));
}

// Counts values and depth while a document is turned into JSON; both are bounded.
class Bounds {
 public:
  bool Enter(int depth) {
    if (depth > kMaxDocumentDepth) too_deep_ = true;
    if (++values_ > kMaxDocumentValues) too_many_ = true;
    return !too_deep_ && !too_many_;
  }
  // Before a text is copied: an alias of three bytes may stand for a long one.
  bool Take(const std::string& text) {
    text_bytes_ += text.size();
    return text_bytes_ <= kMaxDocumentTextBytes;
  }
  absl::Status status() const {
    if (too_deep_) {
      return absl::InvalidArgumentError(
          absl::StrCat("nests more than ", kMaxDocumentDepth, " deep: make it flatter"));
    }
    if (too_many_) {
      return absl::InvalidArgumentError(
          absl::StrCat("has more than ", kMaxDocumentValues, " values: use several items"));
    }
    if (text_bytes_ > kMaxDocumentTextBytes) {
      return absl::InvalidArgumentError(
          absl::StrCat("has more than ", kMaxDocumentTextBytes,
                       " bytes of texts with its aliases written out: use fewer"));
    }
    return absl::OkStatus();
  }

 private:
  size_t values_ = 0;
  size_t text_bytes_ = 0;
  bool too_deep_ = false;
  bool too_many_ = false;
};

// --- JSON

// Looks at the document without building it, so that a hostile one costs no memory.
class JsonBounds final : public json::json_sax_t {
 public:
  bool null() override { return Value(); }
  bool boolean(bool) override { return Value(); }
  bool number_integer(number_integer_t) override { return Value(); }
  bool number_unsigned(number_unsigned_t) override { return Value(); }
  bool number_float(number_float_t, const string_t&) override { return Value(); }
  bool string(string_t&) override { return Value(); }
  bool binary(binary_t&) override { return Value(); }
  bool key(string_t&) override { return true; }
  bool start_object(std::size_t) override { return Open(); }
  bool end_object() override { return Close(); }
  bool start_array(std::size_t) override { return Open(); }
  bool end_array() override { return Close(); }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception& error) override {
    error_ = error.what();
    return false;
  }
  absl::Status status() const {
    if (absl::Status status = bounds_.status(); !status.ok()) return status;
    if (error_.empty()) return absl::OkStatus();
    // "[json.exception.parse_error.101] parse error at line 1, column 5: …": who wrote the document needs no
    // more than where and why.
    const size_t at = error_.find("] ");
    return Malformed("JSON", at == std::string::npos ? error_ : error_.substr(at + 2));
  }

 private:
  bool Value() { return bounds_.Enter(depth_); }
  bool Open() { return bounds_.Enter(depth_++); }
  bool Close() {
    --depth_;
    return true;
  }
  Bounds bounds_;
  int depth_ = 0;
  std::string error_;
};

absl::StatusOr<json> ParseJson(std::string_view text) {
  JsonBounds bounds;
  json::sax_parse(text.begin(), text.end(), &bounds);
  if (absl::Status status = bounds.status(); !status.ok()) return status;
  return json::parse(text.begin(), text.end(), nullptr, /*allow_exceptions=*/false);
}

// --- YAML

json YamlScalar(const YAML::Node& node) {
  const std::string& text = node.Scalar();
  if (node.Tag() == "!") return text;  // it was quoted
  if (text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL") return nullptr;
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  int64_t integer = 0;
  if (absl::SimpleAtoi(text, &integer)) return integer;
  double number = 0;
  const bool begins_as_number = text.find_first_of("0123456789") <= 2;
  if (begins_as_number && absl::SimpleAtod(text, &number) && std::isfinite(number)) return number;
  return text;
}

json YamlToJson(const YAML::Node& node, int depth, Bounds* bounds) {
  if (!bounds->Enter(depth)) return nullptr;
  if (node.IsScalar()) return bounds->Take(node.Scalar()) ? YamlScalar(node) : json();
  if (node.IsSequence()) {
    json array = json::array();
    for (const YAML::Node& element : node) {
      array.push_back(YamlToJson(element, depth + 1, bounds));
      if (!bounds->status().ok()) break;
    }
    return array;
  }
  if (node.IsMap()) {
    json object = json::object();
    for (const auto& entry : node) {
      if (entry.first.IsScalar() && !bounds->Take(entry.first.Scalar())) break;
      object[entry.first.IsScalar() ? entry.first.Scalar() : std::string("?")] =
          YamlToJson(entry.second, depth + 1, bounds);
      if (!bounds->status().ok()) break;
    }
    return object;
  }
  return nullptr;
}

// Looks at documents without building them.
class YamlDocuments final : public YAML::EventHandler {
 public:
  const YAML::Mark& begin() const { return begin_; }  // of the last one

  void OnDocumentStart(const YAML::Mark& mark) override { begin_ = mark; }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t, const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t, YAML::EmitterStyle::value) override {
  }
  void OnMapEnd() override {}

 private:
  YAML::Mark begin_;
};

// YAML::Load stops behind the first document, whatever follows.
absl::Status CheckOneYamlDocument(const std::string& text) {
  std::istringstream stream(text);
  YAML::Parser parser(stream);
  YamlDocuments documents;
  if (!parser.HandleNextDocument(documents) || !parser.HandleNextDocument(documents)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("has a second YAML document in line ",
                                                 documents.begin().line + 1,
                                                 ": one is allowed, use several items"));
}

// The library throws; what it throws ends here.
absl::StatusOr<json> ParseYaml(std::string_view text) {
  try {
    if (absl::Status status = CheckOneYamlDocument(std::string(text)); !status.ok()) return status;
    Bounds bounds;
    json document = YamlToJson(YAML::Load(std::string(text)), 0, &bounds);
    if (absl::Status status = bounds.status(); !status.ok()) return status;
    return document;
  } catch (const YAML::Exception& error) {
    return Malformed("YAML", error.mark.is_null() ? error.msg
                                                  : absl::StrCat("line ", error.mark.line + 1, ", column ",
                                                                 error.mark.column + 1, ": ", error.msg));
  }
}

// --- TOML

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
      if (parts_ + open_.size() > kMaxDocumentDepth) {
        return absl::InvalidArgumentError(
            absl::StrCat("nests more than ", kMaxDocumentDepth, " deep: make it flatter"));
      }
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

// --- Properties

absl::StatusOr<json> ParseProperties(std::string_view text) {
  absl::StatusOr<KeyValues> pairs = ReadProperties(text);
  if (!pairs.ok()) return Malformed("properties file", std::string(pairs.status().message()));
  json object = json::object();
  Bounds bounds;
  for (auto& [key, value] : *pairs) {
    if (!bounds.Enter(1)) return bounds.status();
    object[key] = std::move(value);
  }
  return object;
}

}  // namespace

absl::StatusOr<json> ParseDocument(cairn::v1::ConfigFormat format, std::string_view text) {
  switch (format) {
    case cairn::v1::CONFIG_FORMAT_JSON:
      return ParseJson(text);
    case cairn::v1::CONFIG_FORMAT_YAML:
      return ParseYaml(text);
    case cairn::v1::CONFIG_FORMAT_TOML:
      return ParseToml(text);
    case cairn::v1::CONFIG_FORMAT_PROPERTIES:
      return ParseProperties(text);
    default:
      return json(std::string(text));
  }
}

}  // namespace cairn::server
