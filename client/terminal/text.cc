#include "client/terminal/text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/shown_text.h"
#include "common/units.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

void AppendEscaped(std::string* out, char c) {
  switch (c) {
    case '\n':
      out->append("\\n");
      return;
    case '\r':
      out->append("\\r");
      return;
    case '\t':
      out->append("\\t");
      return;
    case '\\':
      out->append("\\\\");
      return;
    case '"':
      out->append("\\\"");
      return;
    default:
      absl::StrAppendFormat(out, "\\x%02x", static_cast<unsigned char>(c));
  }
}

std::string Escape(std::string_view bytes, bool quotes_too) {
  if (std::ranges::all_of(bytes, [](char c) { return IsPrintableAscii(c) && c != '\\' && c != '"'; }))
    return std::string(bytes);
  std::string out;
  out.reserve(bytes.size());
  while (!bytes.empty()) {
    const size_t length = Utf8Length(bytes);
    const std::string_view character = bytes.substr(0, length == 0 ? 1 : length);
    const char c = character[0];
    if (length == 0 || NeedsEscape(character) || c == '\\' || (c == '"' && quotes_too)) {
      for (const char part : character) AppendEscaped(&out, part);
    } else {
      out.append(character);
    }
    bytes.remove_prefix(character.size());
  }
  return out;
}

}  // namespace

std::string Printable(std::string_view bytes) { return Escape(bytes, /*quotes_too=*/false); }

std::string Cell(std::string_view bytes) {
  constexpr size_t kLongest = 200;
  if (bytes.size() <= kLongest) return Printable(bytes);
  return absl::StrCat(Printable(CutText(bytes, kLongest)), "… (", bytes.size(), " bytes)");
}

std::string Quoted(std::string_view bytes) {
  return absl::StrCat("\"", Escape(bytes, /*quotes_too=*/true), "\"");
}

absl::StatusOr<uint64_t> ParseId(std::string_view text) {
  std::string_view digits = text;
  if (digits.substr(0, 2) == "0x") digits.remove_prefix(2);
  uint64_t id = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), id, 16);
  if (digits.empty() || digits.size() > 16 || error != std::errc() || end != digits.data() + digits.size()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", std::string(text), "' is not an id: write its hexadecimal digits, as the lists show them"));
  }
  return id;
}

absl::StatusOr<absl::Duration> ParseTimeout(std::string_view text) {
  absl::Duration time;
  if (!absl::ParseDuration(absl::string_view(text.data(), text.size()), &time) ||
      time <= absl::ZeroDuration() || time > absl::Hours(24)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", std::string(text), "' is not a time of up to a day: write it like 500ms, 5s or 1m"));
  }
  return time;
}

absl::Duration PeriodOrZero(std::string_view text) {
  const std::string copy(text);
  if (absl::Duration time; absl::ParseDuration(copy, &time)) return time;
  return ParseDays(copy).value_or(absl::ZeroDuration());
}

std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return std::string(1, '\0');
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

KeyRange PrefixRange(std::string_view prefix) {
  if (prefix.empty()) return RangeFrom(prefix);
  return {std::string(prefix), PrefixEnd(prefix)};
}

KeyRange RangeFrom(std::string_view key) {
  return {key.empty() ? std::string(1, '\0') : std::string(key), std::string(1, '\0')};
}

}  // namespace cairn::client
