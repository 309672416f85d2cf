#include "common/properties.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"

namespace cairn {
namespace {

constexpr std::string_view kBlanks = " \t\f";

std::string_view WithoutLeadingBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kBlanks), text.size()));
}

// Whether the line's end is escaped: an odd number of backslashes before it.
bool GoesOn(std::string_view line) {
  size_t backslashes = 0;
  while (backslashes < line.size() && line[line.size() - 1 - backslashes] == '\\') ++backslashes;
  return backslashes % 2 == 1;
}

void AppendUtf8(uint32_t c, std::string* out) {
  const auto follow = [&](int shift) { out->push_back(static_cast<char>(0x80 | (c >> shift & 0x3f))); };
  if (c < 0x80) {
    out->push_back(static_cast<char>(c));
  } else if (c < 0x800) {
    out->push_back(static_cast<char>(0xc0 | c >> 6));
    follow(0);
  } else if (c < 0x10000) {
    out->push_back(static_cast<char>(0xe0 | c >> 12));
    follow(6), follow(0);
  } else {
    out->push_back(static_cast<char>(0xf0 | c >> 18));
    follow(12), follow(6), follow(0);
  }
}

// Four hexadecimal digits at `at`.
std::optional<uint32_t> HexAt(std::string_view text, size_t at) {
  uint32_t code = 0;
  if (at + 4 > text.size()) return std::nullopt;
  for (size_t i = at; i < at + 4; ++i) {
    const char c = text[i];
    const int digit = c >= '0' && c <= '9'   ? c - '0'
                      : c >= 'a' && c <= 'f' ? c - 'a' + 10
                      : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                             : -1;
    if (digit < 0) return std::nullopt;
    code = code * 16 + static_cast<uint32_t>(digit);
  }
  return code;
}

// Nullopt: a \u that is no character.
std::optional<std::string> Unescaped(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\' || i + 1 == text.size()) {
      out.push_back(text[i]);
      continue;
    }
    const char c = text[++i];
    if (c != 'u') {
      out.push_back(c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : c == 'f' ? '\f' : c);
      continue;
    }
    std::optional<uint32_t> code = HexAt(text, i + 1);
    if (!code.has_value()) return std::nullopt;
    i += 4;
    // Java writes characters beyond the first 65,536 as two halves, each with its own \u.
    if (*code >= 0xd800 && *code < 0xdc00 && text.substr(i + 1, 2) == "\\u") {
      const std::optional<uint32_t> low = HexAt(text, i + 3);
      if (!low.has_value() || *low < 0xdc00 || *low > 0xdfff) return std::nullopt;
      code = 0x10000 + ((*code - 0xd800) << 10) + (*low - 0xdc00);
      i += 6;
    }
    if (*code >= 0xd800 && *code < 0xe000) return std::nullopt;
    AppendUtf8(*code, &out);
  }
  return out;
}

}  // namespace

absl::StatusOr<KeyValues> ReadProperties(std::string_view text) {
  KeyValues pairs;
  for (size_t number = 0; !text.empty();) {
    std::string logical;
    const size_t first = number + 1;
    for (bool goes_on = true; goes_on && !text.empty();) {
      ++number;
      const size_t end = text.find('\n');
      std::string_view line = text.substr(0, end);
      text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
      if (line.ends_with('\r')) line.remove_suffix(1);
      line = WithoutLeadingBlanks(line);
      if (logical.empty() && (line.starts_with('#') || line.starts_with('!'))) line = {};
      goes_on = GoesOn(line);
      if (goes_on) line.remove_suffix(1);
      logical.append(line);
    }
    if (logical.empty()) continue;
    size_t key_end = 0;
    while (key_end < logical.size() && kBlanks.find(logical[key_end]) == std::string_view::npos &&
           logical[key_end] != '=' && logical[key_end] != ':') {
      key_end += logical[key_end] == '\\' ? 2 : 1;
    }
    key_end = std::min(key_end, logical.size());
    std::string_view value = WithoutLeadingBlanks(std::string_view(logical).substr(key_end));
    if (value.starts_with('=') || value.starts_with(':')) value = WithoutLeadingBlanks(value.substr(1));
    std::optional<std::string> key = Unescaped(std::string_view(logical).substr(0, key_end));
    std::optional<std::string> unescaped = Unescaped(value);
    if (!key.has_value() || !unescaped.has_value()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", first, ": \\u needs the four hexadecimal digits of a character"));
    }
    pairs.emplace_back(*std::move(key), *std::move(unescaped));
  }
  return pairs;
}

}  // namespace cairn
