#include "common/formats/spring_scalars.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "re2/re2.h"

namespace cairn::formats {

namespace {

// A longer scalar stays a string, because a change of base takes quadratic time.
constexpr size_t kMaxNumberBytes = 100;

// A word may be in lower case, in upper case or capitalized.
bool IsWord(const std::string& text, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [&text](std::string_view lower) {
    if (lower.size() != text.size()) return false;
    const std::string upper = absl::AsciiStrToUpper(std::string(lower));
    return text == lower || text == upper || (text[0] == upper[0] && text.substr(1) == lower.substr(1));
  });
}

// Sets `decimal`, whose lowest digit comes first, to decimal * base + digit.
void AppendDigit(int digit, int base, std::string* decimal) {
  for (char& each : *decimal) {
    digit += (each - '0') * base;
    each = static_cast<char>('0' + digit % 10);
    digit /= 10;
  }
  for (; digit > 0; digit /= 10) decimal->push_back(static_cast<char>('0' + digit % 10));
}

// `text` is an integer without a sign and without underscores. Java's integers have no upper limit.
std::string DecimalOf(std::string_view text) {
  const int base = text.starts_with("0x") ? 16 : text.starts_with("0b") ? 2 : text.starts_with('0') ? 8 : 10;
  if (base == 16 || base == 2) text.remove_prefix(2);
  const std::string_view first = text.substr(0, text.find(':'));
  std::string decimal = "0";
  if (base == 10) {
    decimal.assign(first.rbegin(), first.rend());
  } else {
    for (const char digit : first)
      AppendDigit(digit <= '9' ? digit - '0' : absl::ascii_tolower(digit) - 'a' + 10, base, &decimal);
  }
  const std::string rest(text.substr(first.size()));
  for (const absl::string_view part : absl::StrSplit(rest, ':', absl::SkipEmpty())) {
    int sixtieths = 0;
    if (absl::SimpleAtoi(part, &sixtieths)) AppendDigit(sixtieths, 60, &decimal);
  }
  return {decimal.rbegin(), decimal.rend()};
}

// `text` is a float without a sign and without underscores.
std::optional<double> FloatOf(const std::string& text) {
  double value = 0;
  for (const absl::string_view part : absl::StrSplit(text, ':')) {
    double next = 0;
    if (!absl::SimpleAtod(part, &next)) return std::nullopt;
    value = value * 60 + next;
  }
  return value;
}

// Spells a finite value of at least 0 as Double.toString does.
std::string JavaSpelling(double value) {
  const bool is_plain = value == 0 || (value >= 1e-3 && value < 1e7);
  std::array<char, 32> buffer{};
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string text(buffer.data(),
                         std::to_chars(buffer.data(), buffer.data() + buffer.size(), value, format).ptr);
  const size_t mark = text.find('e');
  std::string spelling = text.substr(0, mark);
  if (spelling.find('.') == std::string::npos) spelling += ".0";
  int exponent = 0;
  if (!is_plain && absl::SimpleAtoi(text.substr(mark + 1), &exponent))
    absl::StrAppend(&spelling, "E", exponent);
  return spelling;
}

// Leaves the node alone if its text is no number.
void ResolveNumber(Node* scalar) {
  static const re2::RE2* const kInteger = new re2::RE2(
      "0|0_*[0-7][0-7_]*|0b_*[01][01_]*|0x_*[[:xdigit:]][[:xdigit:]_]*|"
      "[1-9][0-9_]*(:[0-5]?[0-9])*");
  static const re2::RE2* const kFloat =
      new re2::RE2(R"(([0-9][0-9_]*(\.[0-9_]*)?|\.[0-9_]+)[eE][-+]?[0-9]+|\.[0-9_]+|)"
                   R"([0-9][0-9_]*(:[0-5]?[0-9])*\.[0-9_]*)");
  const char* sign = scalar->text[0] == '-' ? "-" : "";
  std::string digits = scalar->text.substr(scalar->text[0] == '-' || scalar->text[0] == '+' ? 1 : 0);
  if (digits == ".inf" || digits == ".Inf" || digits == ".INF") {
    scalar->text = absl::StrCat(sign, "Infinity");
    return;
  }
  const bool is_integer = re2::RE2::FullMatch(digits, *kInteger);
  if (!is_integer && !re2::RE2::FullMatch(digits, *kFloat)) return;
  std::erase(digits, '_');
  if (is_integer) {
    const std::string decimal = DecimalOf(digits);
    scalar->text = absl::StrCat(decimal == "0" ? "" : sign, decimal);
    scalar->kind = Node::Kind::kNumber;
  } else if (const std::optional<double> value = FloatOf(digits); value.has_value()) {
    scalar->text = absl::StrCat(sign, std::isfinite(*value) ? JavaSpelling(*value) : "Infinity");
    if (std::isfinite(*value)) scalar->kind = Node::Kind::kNumber;
  }
}

}  // namespace

void ResolveAsSpring(Node* scalar) {
  std::string& text = scalar->text;
  scalar->kind = Node::Kind::kString;
  const bool is_true = IsWord(text, {"true", "yes", "on"});
  if (is_true || IsWord(text, {"false", "no", "off"})) {
    scalar->kind = Node::Kind::kBoolean;
    text = is_true ? "true" : "false";
  } else if (text.empty() || text == "~" || IsWord(text, {"null"})) {
    scalar->kind = Node::Kind::kNull;
  } else if (text == ".nan" || text == ".NaN" || text == ".NAN") {
    text = "NaN";
  } else if (text.size() <= kMaxNumberBytes && text.find_first_of("+-.0123456789") == 0) {
    ResolveNumber(scalar);
  }
}

}  // namespace cairn::formats
