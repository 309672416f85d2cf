#include "common/formats/document.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"

namespace cairn::formats {
namespace {

// Converts hexadecimal or octal digits of any length.
std::optional<std::string> ToDecimal(std::string_view digits, int base) {
  constexpr size_t kMaxDigits = 250;  // 16^250 still fits a double.
  if (digits.size() > kMaxDigits) return std::nullopt;
  std::string decimal = "0";  // lowest digit first
  for (const char digit : digits) {
    int carry = digit <= '9' ? digit - '0' : absl::ascii_tolower(digit) - 'a' + 10;
    for (char& each : decimal) {
      carry += (each - '0') * base;
      each = static_cast<char>('0' + carry % 10);
      carry /= 10;
    }
    for (; carry > 0; carry /= 10) decimal.push_back(static_cast<char>('0' + carry % 10));
  }
  std::reverse(decimal.begin(), decimal.end());
  return decimal;
}

std::optional<std::string> JsonNumber(std::string_view text) {
  if (text.starts_with("0x")) return ToDecimal(text.substr(2), 16);
  if (text.starts_with("0o")) return ToDecimal(text.substr(2), 8);
  if (text.find_first_of("nN") != std::string_view::npos) return std::nullopt;  // .inf or .nan
  std::string number = text.starts_with('-') ? "-" : "";
  text.remove_prefix(std::min(text.find_first_not_of("+-"), text.size()));
  text.remove_prefix(std::min(text.find_first_not_of('0'), text.size()));
  if (text.empty() || !absl::ascii_isdigit(text.front())) number += '0';
  for (size_t i = 0; i < text.size(); ++i) {
    number += text[i];
    if (text[i] == '.' && (i + 1 == text.size() || !absl::ascii_isdigit(text[i + 1]))) number += '0';
  }
  double value = 0;
  if (!absl::SimpleAtod(number, &value) || !std::isfinite(value)) return std::nullopt;
  return number;
}

}  // namespace

const Node* Node::Find(std::string_view name) const {
  if (!IsMap()) return nullptr;
  const auto found =
      std::find_if(children.begin(), children.end(), [&](const Node& child) { return child.key == name; });
  return found == children.end() ? nullptr : &*found;
}

std::optional<std::string> JsonSpelling(const Node& node) {
  if (node.kind == Node::Kind::kNumber) return JsonNumber(node.text);
  if (node.kind != Node::Kind::kBoolean) return std::nullopt;
  const std::string word = absl::AsciiStrToLower(node.text);
  return word == "true" || word == "yes" || word == "on" ? "true" : "false";
}

std::optional<int64_t> WholeNumber(const Node& node) {
  const std::optional<std::string> number = JsonSpelling(node);
  if (!number.has_value()) return std::nullopt;
  if (int64_t whole = 0; absl::SimpleAtoi(*number, &whole)) return whole;
  constexpr double kMaxExact = int64_t{1} << 53;
  double value = 0;
  if (!absl::SimpleAtod(*number, &value) || value != std::trunc(value) || std::abs(value) >= kMaxExact) {
    return std::nullopt;
  }
  return static_cast<int64_t>(value);
}

}  // namespace cairn::formats
