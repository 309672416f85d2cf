// JSON numbers with their exact decimal values, so that 1.0 is an integer, 0.3 is a multiple of 0.1, and two
// numbers of 23 digits can differ in the last digit.
//
// Thread safety: pure functions and an immutable value type.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_EXACT_NUMBER_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_EXACT_NUMBER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "nlohmann/json.hpp"

namespace cairn::server {

// Parses JSON. A number with more digits than a double holds becomes a binary value that contains its text.
// Of two equal keys, the last one wins. The caller must have checked the limits on depth and size.
std::optional<nlohmann::json> ParseWithExactNumbers(std::string_view text);

class ExactNumber {
 public:
  static constexpr size_t kMaxDivisorDigits = 36;

  static bool IsNumber(const nlohmann::json& value) { return value.is_number() || value.is_binary(); }

  // Requires IsNumber(value). A double stands for its shortest decimal form.
  explicit ExactNumber(const nlohmann::json& value);

  bool is_nan() const { return kind_ == Kind::kNan; }
  bool is_integer() const { return kind_ == Kind::kFinite && exponent_ >= 0; }
  int sign() const { return sign_; }
  size_t digits() const { return digits_.size(); }

  // Returns -1, 0 or 1. Neither number may be NaN.
  int Compare(const ExactNumber& other) const;
  // The divisor must be finite and positive, with at most kMaxDivisorDigits digits.
  bool IsMultipleOf(const ExactNumber& divisor) const;
  // Returns a text that is equal for equal numbers.
  std::string Canonical() const;

 private:
  enum class Kind : uint8_t { kFinite, kInfinite, kNan };

  void Read(std::string_view text);

  // The value is sign_ × digits_ × 10^exponent_.
  Kind kind_ = Kind::kFinite;
  int sign_ = 0;
  std::string digits_;  // without zeros at either end
  int64_t exponent_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_EXACT_NUMBER_H_
