#include "client/cli/config_documents.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/line_files.h"
#include "client/terminal/json.h"
#include "client/terminal/text.h"
#include "common/utf8.h"
#include "yaml-cpp/yaml.h"

namespace cairn::client {
namespace {

constexpr int kMostLevels = 100;
constexpr size_t kMostValues = 200'000;
constexpr char kSeparator = '.';

struct NamedFormat {
  const char* name;
  FileFormat format;
};
constexpr std::array<NamedFormat, 4> kFormats = {{{"yaml", FileFormat::kYaml},
                                                  {"json", FileFormat::kJson},
                                                  {"properties", FileFormat::kProperties},
                                                  {"env", FileFormat::kEnv}}};

absl::Status Bad(const std::string& what) { return absl::InvalidArgumentError(what); }

// --- Reading: values to items ---

// Collects items, and refuses what is too much.
class Flattener {
 public:
  absl::Status Add(const std::string& key, v1::ConfigFormat format, std::string value) {
    v1::ConfigItem item;
    item.set_value(std::move(value));
    item.set_format(format);
    return Insert(key, std::move(item));
  }
  absl::Status Hide(const std::string& key) {
    v1::ConfigItem item;
    item.set_hidden(true);
    return Insert(key, std::move(item));
  }
  // Of each value in the document, before it is looked at.
  absl::Status Enter(int level) {
    if (level > kMostLevels) return Bad(absl::StrCat("it is deeper than ", kMostLevels, " levels"));
    if (++values_ > kMostValues) return Bad(absl::StrCat("it has more than ", kMostValues, " values"));
    return absl::OkStatus();
  }
  ConfigItems Take() { return std::move(items_); }

 private:
  absl::Status Insert(const std::string& key, v1::ConfigItem item) {
    if (key.empty()) return Bad("a key is empty");
    if (!IsUtf8(key) || !IsUtf8(item.value())) {
      return Bad(absl::StrCat("item ", Printable(key),
                              " is no UTF-8: convert the file first, as in iconv -f latin1 -t utf8"));
    }
    item.set_key(key);
    if (!items_.emplace(key, std::move(item)).second)
      return Bad(absl::StrCat("key ", key, " is there twice"));
    return absl::OkStatus();
  }

  ConfigItems items_;
  size_t values_ = 0;
};

std::string Below(const std::string& key, int level, const std::string& name) {
  return level == 0 ? name : absl::StrCat(key, std::string(1, kSeparator), name);
}

// --- JSON ---

absl::Status FlattenJson(const Json& json, const std::string& key, int level, Flattener* items) {
  if (absl::Status entered = items->Enter(level); !entered.ok()) return entered;
  switch (json.type()) {
    case Json::value_t::object:
      if (json.empty() && level > 0) return items->Add(key, v1::CONFIG_FORMAT_JSON, "{}");
      for (const auto& [name, value] : json.items()) {
        if (absl::Status status = FlattenJson(value, Below(key, level, name), level + 1, items);
            !status.ok()) {
          return status;
        }
      }
      return absl::OkStatus();
    case Json::value_t::null:
      return items->Hide(key);
    case Json::value_t::string:
      return items->Add(key, v1::CONFIG_FORMAT_TEXT, json.get<std::string>());
    default:
      return items->Add(key, v1::CONFIG_FORMAT_JSON, json.dump());
  }
}

absl::StatusOr<ConfigItems> ReadJson(std::string_view text) {
  // The parser itself keeps the last of equal names, and any depth.
  std::vector<std::set<std::string>> names;
  std::string twice;
  bool deep = false;
  const Json::parser_callback_t look = [&](int depth, Json::parse_event_t event, Json& parsed) {
    deep = deep || depth > kMostLevels;
    if (event == Json::parse_event_t::object_start) names.emplace_back();
    if (event == Json::parse_event_t::object_end) names.pop_back();
    if (event == Json::parse_event_t::key && !names.back().insert(parsed.get<std::string>()).second) {
      twice = parsed.get<std::string>();
    }
    return true;
  };
  Json json;
  try {
    json = Json::parse(text, look);
  } catch (const Json::parse_error& error) {
    return Bad(absl::StrCat("no well-formed JSON, at byte ", error.byte));
  } catch (const Json::out_of_range&) {
    return Bad("it has a number that is too large");
  }
  if (deep) return Bad(absl::StrCat("it is deeper than ", kMostLevels, " levels"));
  if (!twice.empty()) return Bad(absl::StrCat("name ", twice, " is there twice in one object"));
  if (!json.is_object()) return Bad("the document has to be an object: {\"KEY\": VALUE, …}");
  Flattener items;
  if (absl::Status status = FlattenJson(json, "", 0, &items); !status.ok()) return status;
  return items.Take();
}

// --- YAML ---

bool IsJsonNumber(const std::string& text) {
  const Json parsed = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  return parsed.is_number() && !std::isspace(static_cast<unsigned char>(text.front())) &&
         !std::isspace(static_cast<unsigned char>(text.back()));
}

enum class ScalarKind : uint8_t { kString, kNull, kJson };

// YAML 1.2's core schema, of numbers those that JSON has too: others stay the text that they are.
ScalarKind KindOfPlain(const std::string& text) {
  if (text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL")
    return ScalarKind::kNull;
  if (text == "true" || text == "false") return ScalarKind::kJson;
  return IsJsonNumber(text) ? ScalarKind::kJson : ScalarKind::kString;
}

// Before lists are written as JSON, which throws at other bytes.
absl::Status CheckUtf8(const YAML::Node& scalar) {
  if (IsUtf8(scalar.Scalar())) return absl::OkStatus();
  return Bad(absl::StrCat("line ", scalar.Mark().line + 1, ": ", Printable(scalar.Scalar()),
                          " is no UTF-8: convert the file first, as in iconv -f latin1 -t utf8"));
}

absl::StatusOr<ScalarKind> KindOf(const YAML::Node& scalar) {
  if (absl::Status text = CheckUtf8(scalar); !text.ok()) return text;
  const std::string& tag = scalar.Tag();
  if (tag.empty() || tag == "?") return KindOfPlain(scalar.Scalar());
  if (tag == "!" || tag == "tag:yaml.org,2002:str") return ScalarKind::kString;
  return Bad(absl::StrCat("line ", scalar.Mark().line + 1, ": tag ", tag, " is not read; leave it out"));
}

absl::StatusOr<std::string> KeyOf(const YAML::Node& key) {
  if (!key.IsScalar()) return Bad(absl::StrCat("line ", key.Mark().line + 1, ": a key has to be a scalar"));
  if (absl::Status text = CheckUtf8(key); !text.ok()) return text;
  if (key.Scalar() == "<<") {
    return Bad(absl::StrCat("line ", key.Mark().line + 1, ": merge keys are not read; write the keys out"));
  }
  return key.Scalar();
}

// What stands in a list.
absl::StatusOr<Json> NodeToJson(const YAML::Node& node, int level, Flattener* items) {
  if (absl::Status entered = items->Enter(level); !entered.ok()) return entered;
  if (node.IsNull()) return Json();
  if (node.IsScalar()) {
    const absl::StatusOr<ScalarKind> kind = KindOf(node);
    if (!kind.ok()) return kind.status();
    if (*kind == ScalarKind::kNull) return Json();
    return *kind == ScalarKind::kJson ? Json::parse(node.Scalar()) : Json(node.Scalar());
  }
  Json json = node.IsSequence() ? Json::array() : Json::object();
  for (const auto& entry : node) {
    absl::StatusOr<std::string> key = node.IsSequence() ? std::string() : KeyOf(entry.first);
    if (!key.ok()) return key.status();
    absl::StatusOr<Json> value =
        NodeToJson(node.IsSequence() ? YAML::Node(entry) : entry.second, level + 1, items);
    if (!value.ok()) return value.status();
    if (node.IsSequence()) {
      json.push_back(*std::move(value));
    } else if (json.contains(*key)) {
      return Bad(absl::StrCat("key ", *key, " is there twice"));
    } else {
      json[*key] = *std::move(value);
    }
  }
  return json;
}

absl::Status FlattenYaml(const YAML::Node& node, const std::string& key, int level, Flattener* items) {
  if (node.IsMap() && (node.size() > 0 || level == 0)) {
    if (absl::Status entered = items->Enter(level); !entered.ok()) return entered;
    for (const auto& entry : node) {
      const absl::StatusOr<std::string> name = KeyOf(entry.first);
      if (!name.ok()) return name.status();
      absl::Status status = FlattenYaml(entry.second, Below(key, level, *name), level + 1, items);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }
  const absl::StatusOr<Json> value = NodeToJson(node, level, items);
  if (!value.ok()) return value.status();
  if (value->is_null()) return items->Hide(key);
  if (value->is_string()) return items->Add(key, v1::CONFIG_FORMAT_TEXT, value->get<std::string>());
  // Numbers as they are written: 1.10 is not made 1.1.
  return items->Add(key, v1::CONFIG_FORMAT_JSON, node.IsScalar() ? node.Scalar() : value->dump());
}

absl::StatusOr<ConfigItems> ReadYaml(std::string_view text) {
  try {
    const std::vector<YAML::Node> documents = YAML::LoadAll(std::string(text));
    if (documents.size() > 1) return Bad("it holds several documents; one is read");
    if (documents.empty() || documents.front().IsNull()) return ConfigItems();
    if (!documents.front().IsMap()) return Bad("the document has to be a mapping: KEY: VALUE");
    Flattener items;
    if (absl::Status status = FlattenYaml(documents.front(), "", 0, &items); !status.ok()) return status;
    return items.Take();
  } catch (const YAML::Exception& error) {
    return Bad(absl::StrCat("no well-formed YAML, line ", error.mark.line + 1, ": ", error.msg));
  }
}

absl::StatusOr<ConfigItems> ItemsOf(absl::StatusOr<KeyValues> pairs) {
  if (!pairs.ok()) return pairs.status();
  Flattener items;
  for (auto& [key, value] : *pairs) {
    if (absl::Status status = items.Enter(1); !status.ok()) return status;
    if (absl::Status status = items.Add(key, v1::CONFIG_FORMAT_TEXT, std::move(value)); !status.ok()) {
      return status;
    }
  }
  return items.Take();
}

// --- Writing ---

// What stands for the item in a tree: what is read back as the same text, or a string.
Json TypedValue(const v1::ConfigItem& item) {
  if (item.hidden()) return Json();
  if (item.format() == v1::CONFIG_FORMAT_JSON) {
    Json json = Json::parse(item.value(), nullptr, /*allow_exceptions=*/false);
    const bool is_leaf =
        json.is_number() || json.is_boolean() || json.is_array() || (json.is_object() && json.empty());
    if (is_leaf && json.dump() == item.value()) return json;
  }
  return item.value();
}

// Puts the value where the dots of the key lead. In the order of keys: "a" is there before "a.b", which then
// stays one name.
void Place(std::string_view key, Json value, Json* root) {
  Json* at = root;
  for (size_t dot = key.find(kSeparator); dot != std::string_view::npos; dot = key.find(kSeparator)) {
    const std::string name(key.substr(0, dot));
    const auto found = at->find(name);
    // An empty object is an item's value; a dot at the end parts nothing.
    if ((found != at->end() && (!found->is_object() || found->empty())) || dot + 1 == key.size()) break;
    if (found == at->end()) {
      at = &((*at)[name] = Json::object());
    } else {
      at = &*found;
    }
    key.remove_prefix(dot + 1);
  }
  (*at)[std::string(key)] = std::move(value);
}

Json TreeOf(const ConfigItems& items) {
  Json root = Json::object();
  for (const auto& [key, item] : items) Place(key, TypedValue(item), &root);
  return root;
}

// Whether every reader of YAML, 1.1 or 1.2, takes it for a string as it stands.
bool IsPlain(const std::string& text) {
  constexpr std::string_view kSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-";
  if (text.empty() || text.find_first_not_of(kSafe) != std::string::npos) return false;
  if (absl::ascii_isalpha(static_cast<unsigned char>(text.front())) == 0 && text.front() != '/') return false;
  static constexpr std::array<std::string_view, 9> kWords = {"null", "true", "false", "yes", "no",
                                                             "on",   "off",  "y",     "n"};
  const std::string lower = absl::AsciiStrToLower(text);
  return std::find(kWords.begin(), kWords.end(), lower) == kWords.end();
}

void EmitString(const std::string& text, YAML::Emitter* out) {
  if (IsPlain(text)) {
    *out << text;
  } else {
    *out << YAML::DoubleQuoted << text;
  }
}

void Emit(const Json& json, YAML::Emitter* out) {
  switch (json.type()) {
    case Json::value_t::object:
      if (json.empty()) *out << YAML::Flow;
      *out << YAML::BeginMap;
      for (const auto& [name, value] : json.items()) {
        *out << YAML::Key;
        EmitString(name, out);
        *out << YAML::Value;
        Emit(value, out);
      }
      *out << YAML::EndMap;
      return;
    case Json::value_t::array:
      if (json.empty()) *out << YAML::Flow;
      *out << YAML::BeginSeq;
      for (const Json& value : json) Emit(value, out);
      *out << YAML::EndSeq;
      return;
    case Json::value_t::string:
      return EmitString(json.get<std::string>(), out);
    case Json::value_t::null:
      *out << YAML::Null;
      return;
    default:
      *out << json.dump();
  }
}

KeyValues PairsOf(const ConfigItems& items) {
  KeyValues pairs;
  for (const auto& [key, item] : items) {
    if (!item.hidden()) pairs.emplace_back(key, item.value());
  }
  return pairs;
}

}  // namespace

std::vector<std::string> FileFormatNames() {
  std::vector<std::string> names;
  for (const NamedFormat& each : kFormats) names.emplace_back(each.name);
  return names;
}

std::optional<FileFormat> ParseFileFormat(std::string_view name) {
  for (const NamedFormat& each : kFormats) {
    if (each.name == name) return each.format;
  }
  return std::nullopt;
}

std::optional<FileFormat> FileFormatOf(std::string_view path) {
  const size_t dot = path.rfind('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const std::string_view ending = path.substr(dot + 1);
  return ParseFileFormat(ending == "yml" ? "yaml" : ending);
}

bool HasTypes(FileFormat format) { return format == FileFormat::kYaml || format == FileFormat::kJson; }

absl::StatusOr<ConfigItems> ReadDocument(std::string_view text, FileFormat format) {
  switch (format) {
    case FileFormat::kYaml:
      return ReadYaml(text);
    case FileFormat::kJson:
      return ReadJson(text);
    case FileFormat::kProperties:
      return ItemsOf(ReadProperties(text));
    case FileFormat::kEnv:
      return ItemsOf(ReadEnv(text));
  }
  return Bad("no such format");
}

std::string WriteDocument(const ConfigItems& items, FileFormat format) {
  switch (format) {
    case FileFormat::kYaml: {
      YAML::Emitter out;
      Emit(TreeOf(items), &out);
      return absl::StrCat(out.c_str(), "\n");
    }
    case FileFormat::kJson:
      return TreeOf(items).dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
    case FileFormat::kProperties:
      return WriteProperties(PairsOf(items));
    case FileFormat::kEnv:
      return WriteEnv(PairsOf(items));
  }
  return "";
}

}  // namespace cairn::client
