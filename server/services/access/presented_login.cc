#include "server/services/access/presented_login.h"

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "common/absl_view.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

bool RemoveScheme(std::string_view scheme, std::string_view* text) {
  if (!absl::StartsWithIgnoreCase(ToAbsl(*text), ToAbsl(scheme))) return false;
  text->remove_prefix(scheme.size());
  while (text->starts_with(' ')) text->remove_prefix(1);
  return true;
}

}  // namespace

std::optional<BasicLogin> ReadBasicLogin(std::string_view text) {
  if (!RemoveScheme("Basic ", &text)) return std::nullopt;
  std::string decoded;
  const bool is_base64 = absl::Base64Unescape(ToAbsl(text), &decoded);
  const Secret both = Secret::Take(&decoded);
  const size_t colon = both.Reveal().find(':');
  const std::string_view user = both.Reveal().substr(0, colon);
  if (!is_base64 || colon == std::string_view::npos || !IsUtf8(user)) return BasicLogin();
  return BasicLogin{std::string(user), Secret(both.Reveal().substr(colon + 1))};
}

std::string_view WithoutBearer(std::string_view text) {
  RemoveScheme("Bearer ", &text);
  return text;
}

}  // namespace cairn::server
