#include "common/formats/yaml_scalars.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>

#include "absl/strings/ascii.h"
#include "common/formats/problem.h"

namespace cairn::formats {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

bool IsOneOf(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), text) != words.end();
}

bool IsMadeOf(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

std::string_view WithoutSign(std::string_view text) {
  return text.substr(text.starts_with('-') || text.starts_with('+') ? 1 : 0);
}

bool IsYamlInteger(std::string_view text) {
  if (text.starts_with("0x")) return IsMadeOf(text.substr(2), "0123456789abcdefABCDEF");
  if (text.starts_with("0o")) return IsMadeOf(text.substr(2), "01234567");
  return IsMadeOf(WithoutSign(text), kDecimalDigits);
}

bool IsYamlFloat(std::string_view text) {
  if (IsOneOf(text, {".nan", ".NaN", ".NAN"})) return true;
  text = WithoutSign(text);
  if (IsOneOf(text, {".inf", ".Inf", ".INF"})) return true;
  const size_t exponent = text.find_first_of("eE");
  if (exponent != std::string_view::npos &&
      !IsMadeOf(WithoutSign(text.substr(exponent + 1)), kDecimalDigits)) {
    return false;
  }
  const std::string_view digits = text.substr(0, exponent);
  return IsMadeOf(digits, ".0123456789") && digits != "." && digits.find('.') == digits.rfind('.');
}

}  // namespace

Node::Kind KindOfPlainScalar(std::string_view text) {
  if (IsOneOf(text, {"", "~", "null", "Null", "NULL"})) return Node::Kind::kNull;
  if (IsOneOf(text, {"true", "True", "TRUE", "false", "False", "FALSE"})) return Node::Kind::kBoolean;
  return IsYamlInteger(text) || IsYamlFloat(text) ? Node::Kind::kNumber : Node::Kind::kString;
}

bool ApplyTag(std::string_view tag, Node* node) {
  constexpr std::string_view kStandard = "tag:yaml.org,2002:";
  const std::string_view name = tag.starts_with(kStandard) ? tag.substr(kStandard.size()) : "";
  const bool is_collection = node->IsMap() || node->IsList();
  const auto become = [&](Node::Kind kind, bool fits) {
    if (is_collection || !fits) return false;
    node->kind = kind;
    return true;
  };
  const std::string& text = node->text;
  if (tag == "!") return is_collection || become(Node::Kind::kString, true);
  if (IsOneOf(name, {"str", "binary", "timestamp"})) return become(Node::Kind::kString, true);
  if (name == "null") return become(Node::Kind::kNull, KindOfPlainScalar(text) == Node::Kind::kNull);
  if (name == "int") return become(Node::Kind::kNumber, IsYamlInteger(text));
  if (name == "float") return become(Node::Kind::kNumber, IsYamlInteger(text) || IsYamlFloat(text));
  if (name == "bool") {
    const std::string word = absl::AsciiStrToLower(text);
    return become(Node::Kind::kBoolean, IsOneOf(word, {"true", "false", "yes", "no", "on", "off"}));
  }
  if (name == "map") return node->IsMap() || node->IsNull();
  if (name == "seq") return node->IsList() || node->IsNull();
  // Shown bounds the length, because every alias copies the tag.
  node->tag = Shown(tag);
  return true;
}

}  // namespace cairn::formats
