#include "common/formats/tree_files.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/formats/yaml_guard.h"
#include "common/json_writer.h"
#include "common/utf8.h"

namespace cairn::formats {
namespace {

// --- YAML ---

// Whether every reader of YAML, 1.1 or 1.2, takes it for a string as it stands.
bool IsPlain(const std::string& text) {
  constexpr std::string_view kSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-";
  if (text.empty() || text.find_first_not_of(kSafe) != std::string::npos) return false;
  if (!absl::ascii_isalpha(static_cast<unsigned char>(text.front())) && text.front() != '/') return false;
  static constexpr std::array<std::string_view, 9> kWords = {"null", "true", "false", "yes", "no",
                                                             "on",   "off",  "y",     "n"};
  const std::string lower = absl::AsciiStrToLower(text);
  return std::find(kWords.begin(), kWords.end(), lower) == kWords.end();
}

std::string YamlString(const std::string& text) {
  if (IsPlain(text)) return text;
  constexpr std::string_view kEscaped = "\"\\\n\t\r\b\f";
  constexpr std::string_view kLetters = "\"\\ntrbf";
  std::string out = "\"";
  size_t spaces = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const uint32_t c = TakeCharacter(&rest);
    spaces = c == ' ' ? spaces + 1 : 0;
    const size_t escape = c < 0x80 ? kEscaped.find(static_cast<char>(c)) : std::string_view::npos;
    if (escape != std::string_view::npos) {
      out += {'\\', kLetters[escape]};
    } else if (c < 0x20 || (c >= 0x7f && c <= 0xa0) || spaces > kMaxYamlRun) {
      absl::StrAppendFormat(&out, "\\x%02x", c);
      spaces = 0;
    } else if (c == 0x2028 || c == 0x2029 || c == 0xfeff || c == 0xfffe || c == 0xffff) {
      absl::StrAppendFormat(&out, "\\u%04x", c);
    } else {
      AppendUtf8(c, &out);
    }
  }
  return out + '"';
}

// Continues the current line. Further lines begin with `indent`.
void AppendYaml(const Node& node, const std::string& indent, std::string* out) {
  constexpr size_t kMaxImplicitKeyBytes = 1'000;  // YAML allows 1,024 characters.
  if (node.children.empty()) {
    *out += node.IsNull()                      ? "~"
            : node.kind == Node::Kind::kString ? YamlString(node.text)
                                               : WriteCompact(node);
    return;
  }
  const std::string deeper = indent + "  ";
  for (const Node& child : node.children) {
    if (&child != &node.children.front()) absl::StrAppend(out, "\n", indent);
    if (node.IsList()) {
      *out += "- ";
    } else {
      const std::string key = YamlString(child.key);
      *out += key.size() > kMaxImplicitKeyBytes ? absl::StrCat("? ", key, "\n", indent) : key;
      *out += child.children.empty() ? ": " : ":\n" + deeper;
    }
    AppendYaml(child, deeper, out);
  }
}

// --- JSON ---

std::string JsonString(const std::string& text) { return JsonWriter().String(text).Take(); }

std::string ConvertedNumber(const Node& number) {
  const std::string& text = number.text;
  const size_t first = text.find_first_not_of("+-");
  const bool has_leading_zero = text[first] == '0' && absl::ascii_isdigit(text[first + 1]);
  const std::optional<std::string> spelling = JsonSpelling(number);
  return spelling.has_value() && !has_leading_zero ? *spelling : JsonString(text);
}

// `line_start` is a line end with the current indentation, or empty for the compact form.
void AppendJson(const Node& node, const std::string& line_start, std::string* out) {
  const bool compact = line_start.empty();
  if (node.kind == Node::Kind::kString) {
    AppendJsonString(node.text, out, JsonEscapes::kShort);
  } else if (node.kind == Node::Kind::kNumber) {
    *out += compact ? node.text : ConvertedNumber(node);
  } else if (!node.IsMap() && !node.IsList()) {
    *out += JsonSpelling(node).value_or("null");
  } else {
    const std::string deeper = compact ? "" : line_start + "  ";
    *out += node.IsMap() ? '{' : '[';
    for (const Node& child : node.children) {
      absl::StrAppend(out, &child == &node.children.front() ? "" : ",", deeper);
      if (node.IsMap()) {
        AppendJsonString(child.key, out, JsonEscapes::kShort);
        *out += compact ? ":" : ": ";
      }
      AppendJson(child, deeper, out);
    }
    if (!node.children.empty()) *out += line_start;
    *out += node.IsMap() ? '}' : ']';
  }
}

}  // namespace

std::string WriteYaml(const Node& root) {
  std::string out;
  AppendYaml(root, "", &out);
  return out + '\n';
}

std::string WriteJson(const Node& root) {
  std::string out;
  AppendJson(root, "\n", &out);
  return out + '\n';
}

std::string WriteCompact(const Node& node) {
  std::string out;
  AppendJson(node, "", &out);
  return out;
}

bool IsJson(const Node& node) {
  if (node.kind == Node::Kind::kNumber) return JsonSpelling(node) == node.text;
  return std::all_of(node.children.begin(), node.children.end(), IsJson);
}

}  // namespace cairn::formats
