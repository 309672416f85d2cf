#include "server/services/access/fixed_token.h"

#include <string>

#include "absl/strings/ascii.h"

namespace cairn::server {
namespace {

constexpr std::string_view kUuidPattern = "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx";

}  // namespace

Secret NewFixedToken() {
  const Secret random = Secret::RandomBytes(kUuidPattern.size());
  std::string token(kUuidPattern);
  for (size_t i = 0; i < token.size(); ++i) {
    const auto byte = static_cast<unsigned char>(random.Reveal()[i]);
    if (token[i] == 'x') token[i] = "0123456789abcdef"[byte % 16];
    if (token[i] == 'y') token[i] = "89ab"[byte % 4];
  }
  return Secret::Take(&token);
}

bool HasFormOfFixedToken(std::string_view text) {
  if (text.size() != kUuidPattern.size()) return false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (kUuidPattern[i] == '-' ? text[i] != '-' : !absl::ascii_isxdigit(text[i])) return false;
  }
  return true;
}

}  // namespace cairn::server
