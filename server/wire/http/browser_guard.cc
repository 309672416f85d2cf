#include "server/wire/http/browser_guard.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/url.h"

namespace cairn::server {
namespace {

bool IsListed(const std::vector<std::string>& list, const std::string& value) {
  return std::ranges::any_of(
      list, [&](const std::string& one) { return one == "*" || absl::EqualsIgnoreCase(one, value); });
}

// "[::1]:2379" gives "::1".
std::string HostWithoutPort(const std::string& header) {
  if (header.starts_with('[')) return header.substr(1, header.find(']') - 1);
  return absl::AsciiStrToLower(header.substr(0, header.find(':')));
}

bool IsCrossSite(const HttpRequest& request, const std::string& host) {
  if (const std::string* site = request.Header("sec-fetch-site"))
    return *site == "cross-site" || *site == "same-site";
  const std::string* origin = request.Header("origin");
  if (origin == nullptr) return false;
  const size_t scheme_end = origin->find("://");
  return scheme_end == std::string::npos || !absl::EqualsIgnoreCase(origin->substr(scheme_end + 3), host);
}

}  // namespace

// Over plain HTTP, a browser's GET to a foreign name that resolves to 127.0.0.1 has neither of the first two
// headers.
bool BrowserGuard::IsFromBrowser(const HttpRequest& request) {
  const std::string* program = request.Header("user-agent");
  return request.Header("origin") != nullptr || request.Header("sec-fetch-site") != nullptr ||
         (program != nullptr && program->starts_with("Mozilla/"));
}

std::string BrowserGuard::WhyRefused(const HttpRequest& request, bool changes, uint16_t port) const {
  const std::string host = request.Header("host") == nullptr ? "" : *request.Header("host");
  const std::string name = HostWithoutPort(host);
  const bool is_own_name =
      Url{.host = name}.IsLoopback() || name.ends_with(".localhost") || IsListed(allowed_hosts, name);
  if (!is_own_name && std::ranges::find(plain_loopback_ports, port) != plain_loopback_ports.end()) {
    return "a browser may reach this port only by a loopback name: add other names to --host-whitelist";
  }
  const std::string* origin = request.Header("origin");
  if (!changes || !IsCrossSite(request, host) || IsListed(allowed_origins, origin == nullptr ? "" : *origin))
    return {};
  return "a page of another site may not change anything: add its origin to --cors";
}

}  // namespace cairn::server
