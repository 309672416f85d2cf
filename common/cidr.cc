#include "common/cidr.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace cairn::server {
namespace {

using boost::asio::ip::address;
using boost::asio::ip::address_v6;

address_v6::bytes_type BytesOf(const address& any) {
  const address_v6 v6 =
      any.is_v4() ? boost::asio::ip::make_address_v6(boost::asio::ip::v4_mapped, any.to_v4()) : any.to_v6();
  return v6.to_bytes();
}

}  // namespace

bool Cidr::Contains(const boost::asio::ip::address& other) const {
  const address_v6::bytes_type bytes = BytesOf(other);
  int left = bits;
  for (size_t i = 0; left > 0; ++i, left -= 8) {
    const int shift = left >= 8 ? 0 : 8 - left;
    if (address[i] >> shift != bytes[i] >> shift) return false;
  }
  return true;
}

absl::StatusOr<Cidr> ParseCidr(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits('/', 1));
  boost::system::error_code failed;
  const address given = boost::asio::ip::make_address(parts[0], failed);
  const int most = given.is_v4() ? 32 : 128;
  int bits = most;
  const bool bad_bits = parts.size() > 1 && (!absl::SimpleAtoi(parts[1], &bits) || bits < 0 || bits > most);
  if (failed || bad_bits) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is no network: write it like 10.0.0.0/8 or fd00::/8"));
  }
  return Cidr{BytesOf(given), given.is_v4() ? Cidr::kIpv4Bits + bits : bits};
}

absl::StatusOr<std::vector<Cidr>> ParseCidrs(std::string_view text) {
  std::vector<Cidr> cidrs;
  if (text.empty()) return cidrs;
  for (absl::string_view part : absl::StrSplit(absl::string_view(text.data(), text.size()), ',')) {
    absl::StatusOr<Cidr> cidr = ParseCidr(std::string(absl::StripAsciiWhitespace(part)));
    if (!cidr.ok()) return cidr.status();
    cidrs.push_back(*cidr);
  }
  return cidrs;
}

}  // namespace cairn::server
