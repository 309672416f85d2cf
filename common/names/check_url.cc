#include "common/names/check_url.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/absl_view.h"
#include "common/escapes.h"
#include "common/names/limits.h"

namespace cairn::server {
namespace {

absl::Status WrongUrl(std::string_view text, std::string_view problem) {
  return absl::InvalidArgumentError(
      absl::StrCat("\"", absl::Utf8SafeCEscape(ToAbsl(text)), "\" ", ToAbsl(problem)));
}

std::string EncodeUrlPath(std::string_view path) {
  std::string encoded;
  for (const char c : path) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isgraph(byte)) {
      encoded.push_back(c);
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", byte);
    }
  }
  return encoded;
}

std::string DecodeCredentials(std::string_view text) {
  std::string decoded = PercentDecode(text);
  if (text.find(':') == std::string_view::npos) decoded.push_back(':');
  return decoded;
}

// `target` is empty or starts with "/". Its query stays as it is.
std::string WithoutDotSegments(const std::string& target) {
  if (target.empty()) return target;
  const size_t query = std::min(target.find('?'), target.size());
  const std::vector<std::string> segments = absl::StrSplit(target.substr(1, query - 1), '/');
  std::vector<std::string> kept;
  for (const std::string& segment : segments) {
    if (segment == ".." && !kept.empty()) kept.pop_back();
    if (segment != "." && segment != "..") kept.push_back(segment);
  }
  if (segments.back() == "." || segments.back() == "..") kept.emplace_back();
  return absl::StrCat("/", absl::StrJoin(kept, "/"), target.substr(query));
}

std::string AbsoluteUrlOf(const CheckUrl& base, const std::string& reference) {
  const size_t delimiter = reference.find_first_of(":/?#");
  if (delimiter != std::string::npos && reference[delimiter] == ':') return reference;
  const char* scheme = base.tls ? "https:" : "http:";
  if (reference.starts_with("//")) return scheme + reference;
  const std::string target = base.path.empty() ? "/" : base.path;
  const std::string path = target.substr(0, target.find('?'));
  std::string inherited;
  if (reference.empty() || reference.starts_with('#')) {
    inherited = target;
  } else if (reference.starts_with('?')) {
    inherited = path;
  } else if (!reference.starts_with('/')) {
    inherited = path.substr(0, path.rfind('/') + 1);
  }
  return absl::StrCat(scheme, "//", base.HostPort(), inherited, reference);
}

}  // namespace

std::string CheckUrl::HostHeader() const {
  std::string text = HostPort();
  if (port == (tls ? 443 : 80)) text.resize(text.rfind(':'));
  return text;
}

absl::StatusOr<CheckUrl> ParseCheckAuthority(std::string_view authority, uint16_t default_port) {
  CheckUrl url;
  std::string_view port;
  const size_t bracket = authority.starts_with('[') ? authority.find(']') : std::string_view::npos;
  if (bracket != std::string_view::npos) {
    url.host = authority.substr(1, bracket - 1);
    port = authority.substr(bracket + 1);
  } else {
    url.host = authority.substr(0, authority.find(':'));
    port = authority.substr(url.host.size());
  }
  uint32_t number = default_port;
  if (!port.empty() && port != ":" && (port[0] != ':' || !absl::SimpleAtoi(ToAbsl(port.substr(1)), &number)))
    number = 0;
  if (number == 0 || number > registry_limits::kMaxPort)
    return WrongUrl(authority, "has no port: write it as HOST:PORT");
  url.port = static_cast<uint16_t>(number);
  const auto is_forbidden = [](char c) {
    return absl::ascii_iscntrl(static_cast<unsigned char>(c)) || absl::StrContains(" /[]", c);
  };
  if (url.host.size() > registry_limits::kAddressBytes ||
      std::any_of(url.host.begin(), url.host.end(), is_forbidden)) {
    return WrongUrl(authority, "has no valid host: write a host name or an IP address");
  }
  return url;
}

absl::StatusOr<CheckUrl> ParseCheckUrl(std::string_view url) {
  const bool tls = absl::StartsWithIgnoreCase(ToAbsl(url), "https://");
  if (!tls && !absl::StartsWithIgnoreCase(ToAbsl(url), "http://"))
    return WrongUrl(url, "does not begin with http:// or https://");
  if (std::any_of(url.begin(), url.end(), [](unsigned char c) { return absl::ascii_iscntrl(c); }))
    return WrongUrl(url, "has a control character: leave it out");
  const UrlParts parts = SplitUrl(url.substr(0, url.find('#')));
  absl::StatusOr<CheckUrl> parsed = ParseCheckAuthority(parts.authority, tls ? 443 : 80);
  if (!parsed.ok()) return parsed;
  parsed->tls = tls;
  if (parts.login.has_value()) parsed->credentials = DecodeCredentials(*parts.login);
  parsed->path = EncodeUrlPath(parts.rest);
  if (parsed->path.starts_with('?')) parsed->path.insert(0, "/");
  return parsed;
}

absl::StatusOr<CheckUrl> ResolveCheckUrl(const CheckUrl& base, std::string_view reference) {
  absl::StatusOr<CheckUrl> url = ParseCheckUrl(AbsoluteUrlOf(base, std::string(reference)));
  if (url.ok()) url->path = WithoutDotSegments(url->path);
  return url;
}

}  // namespace cairn::server
