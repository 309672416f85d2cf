#include "server/settings/token_setting.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kDefaultTokenTtl = absl::Minutes(5);
constexpr absl::Duration kMaxTokenTtl = absl::Hours(100 * 365 * 24);

// `parts` are "jwt" and its options. The options can name key files, so no message quotes them.
void ReadJwtOptions(Converter* in, const std::vector<std::string>& parts, StartRequest* request) {
  std::map<std::string, std::string> options;
  for (auto part = parts.begin() + 1; part != parts.end(); ++part) {
    const size_t equals = part->find('=');
    if (equals == std::string::npos ||
        !options.emplace(part->substr(0, equals), part->substr(equals + 1)).second) {
      return in->Fail("auth-token", "write each option of jwt once, as NAME=VALUE");
    }
  }
  absl::Duration& ttl = request->options.security.token_ttl;
  if (const std::string& text = options["ttl"]; !text.empty()) {
    if (!absl::ParseDuration(text, &ttl) || ttl <= absl::ZeroDuration())
      return in->Fail("auth-token", "ttl is not a positive duration: write it like ttl=10m");
    ttl = absl::Ceil(std::min(ttl, kMaxTokenTtl), absl::Seconds(1));
  }
  // With only a public key, etcd signs nothing. Its clients then get their tokens from somewhere else.
  const bool expects_foreign_tokens = options.contains("pub-key") && !options.contains("priv-key");
  request->notes.push_back(
      {expects_foreign_tokens ? LogLevel::kWarn : LogLevel::kInfo, "cairn uses its own tokens instead of JWT",
       "--auth-token",
       absl::StrCat("they work on every member, survive restarts, and end after ", absl::FormatDuration(ttl),
                    " without use; a client with a JWT from elsewhere must log in by password, certificate "
                    "or fixed token")});
}

}  // namespace

void ReadTokenSettings(Converter* in, StartRequest* request) {
  const int64_t ttl_s = in->Limit("auth-token-ttl", 0, std::numeric_limits<int64_t>::max());
  request->options.security.token_ttl =
      ttl_s == 0 ? kDefaultTokenTtl : std::min(absl::Seconds(ttl_s), kMaxTokenTtl);
  const std::vector<std::string> parts = absl::StrSplit(in->Text("auth-token"), ',');
  if (parts.front() == "jwt") return ReadJwtOptions(in, parts, request);
  if (parts.front() != "simple") in->Fail("auth-token", "unknown kind of token: use --auth-token=simple");
}

}  // namespace cairn::server
