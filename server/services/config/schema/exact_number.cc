#include "server/services/config/schema/exact_number.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/strings/str_cat.h"

namespace cairn::server {

using nlohmann::json;

namespace {

class ExactJsonBuilder final : public json::json_sax_t {
 public:
  explicit ExactJsonBuilder(json* root) : next_(root) {}

  bool null() override { return Add(nullptr); }
  bool boolean(bool value) override { return Add(value); }
  bool number_integer(number_integer_t value) override { return Add(value); }
  bool number_unsigned(number_unsigned_t value) override { return Add(value); }
  bool number_float(number_float_t value, const string_t& text) override {
    if (text.size() <= std::numeric_limits<double>::digits10) return Add(value);
    return Add(json::binary(std::vector<uint8_t>(text.begin(), text.end())));
  }
  bool string(string_t& value) override { return Add(std::move(value)); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool key(string_t& name) override {
    next_ = &(*open_.back())[name];
    return true;
  }
  bool start_object(size_t /*size*/) override { return Open(json::object()); }
  bool end_object() override { return Close(); }
  bool start_array(size_t /*size*/) override { return Open(json::array()); }
  bool end_array() override { return Close(); }
  bool parse_error(size_t /*at*/, const std::string& /*token*/, const json::exception& /*error*/) override {
    return false;
  }

 private:
  bool Add(json value) {
    if (!open_.empty() && open_.back()->is_array()) next_ = &open_.back()->emplace_back();
    *next_ = std::move(value);
    return true;
  }
  bool Open(json container) {
    Add(std::move(container));
    open_.push_back(next_);
    return true;
  }
  bool Close() {
    open_.pop_back();
    return true;
  }

  json* next_;
  std::vector<json*> open_;
};

}  // namespace

std::optional<json> ParseWithExactNumbers(std::string_view text) {
  json root;
  ExactJsonBuilder builder(&root);
  if (!json::sax_parse(text.begin(), text.end(), &builder)) return std::nullopt;
  return std::make_optional<json>(std::move(root));
}

ExactNumber::ExactNumber(const json& value) {
  if (value.is_binary()) {
    Read(std::string(value.get_binary().begin(), value.get_binary().end()));
  } else if (value.is_number_unsigned()) {
    Read(absl::StrCat(value.get<uint64_t>()));
  } else if (value.is_number_integer()) {
    Read(absl::StrCat(value.get<int64_t>()));
  } else if (const auto number = value.get<double>(); std::isfinite(number)) {
    char text[32];
    const char* end =
        std::to_chars(std::begin(text), std::end(text), number, std::chars_format::scientific).ptr;
    Read({std::cbegin(text), end});
  } else {
    kind_ = std::isnan(number) ? Kind::kNan : Kind::kInfinite;
    sign_ = number > 0 ? 1 : -1;
  }
}

void ExactNumber::Read(std::string_view text) {
  constexpr int64_t kLargestExponent = 1'000'000'000'000;
  const size_t mark = std::min(text.find_first_of("eE"), text.size());
  for (const char c : text.substr(mark)) {
    if (c >= '0' && c <= '9') exponent_ = std::min(exponent_ * 10 + (c - '0'), kLargestExponent);
  }
  if (text.find('-', mark) != std::string_view::npos) exponent_ = -exponent_;
  bool in_fraction = false;
  for (const char c : text.substr(0, mark)) {
    if (c == '-') continue;
    if (c == '.') {
      in_fraction = true;
      continue;
    }
    if (c != '0' || !digits_.empty()) digits_ += c;
    if (in_fraction) --exponent_;
  }
  for (; digits_.ends_with('0'); digits_.pop_back()) ++exponent_;
  if (digits_.empty()) {
    exponent_ = 0;
  } else {
    sign_ = text.starts_with('-') ? -1 : 1;
  }
}

int ExactNumber::Compare(const ExactNumber& other) const {
  if (sign_ != other.sign_) return sign_ < other.sign_ ? -1 : 1;
  if (kind_ != other.kind_) return kind_ == Kind::kInfinite ? sign_ : -sign_;
  const int64_t magnitude = exponent_ + std::ssize(digits_);
  const int64_t other_magnitude = other.exponent_ + std::ssize(other.digits_);
  if (magnitude != other_magnitude) return magnitude > other_magnitude ? sign_ : -sign_;
  if (digits_ == other.digits_) return 0;
  return digits_ > other.digits_ ? sign_ : -sign_;
}

bool ExactNumber::IsMultipleOf(const ExactNumber& divisor) const {
  // The divisor is below 2^120, so further factors of 10 cannot change the answer.
  constexpr int64_t kUsefulZeros = 120;
  if (kind_ != Kind::kFinite) return false;
  if (sign_ == 0) return true;
  if (exponent_ < divisor.exponent_) return false;
  absl::uint128 modulus = 0;
  for (const char c : divisor.digits_) modulus = modulus * 10 + (c - '0');
  absl::uint128 rest = 0;
  for (const char c : digits_) rest = (rest * 10 + (c - '0')) % modulus;
  for (int64_t zeros = std::min(exponent_ - divisor.exponent_, kUsefulZeros); zeros > 0 && rest != 0;
       --zeros) {
    rest = rest * 10 % modulus;
  }
  return rest == 0;
}

std::string ExactNumber::Canonical() const {
  if (kind_ == Kind::kNan) return "nan";
  return absl::StrCat(sign_ < 0 ? "-" : "", kind_ == Kind::kInfinite ? "inf" : digits_, "e", exponent_);
}

}  // namespace cairn::server
