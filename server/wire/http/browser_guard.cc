#include "server/wire/http/browser_guard.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "common/browser_rules.h"

namespace cairn::server {
namespace {

bool IsListed(const std::vector<std::string>& list, const std::string& value) {
  return std::ranges::any_of(
      list, [&](const std::string& one) { return one == "*" || absl::EqualsIgnoreCase(one, value); });
}

BrowserHeaders BrowserHeadersOf(const HttpRequest& request) {
  BrowserHeaders headers;
  if (const std::string* host = request.Header("host")) headers.host = *host;
  if (const std::string* program = request.Header("user-agent")) headers.user_agent = *program;
  if (const std::string* origin = request.Header("origin")) headers.origin = *origin;
  if (const std::string* site = request.Header("sec-fetch-site")) headers.sec_fetch_site = *site;
  return headers;
}

}  // namespace

bool BrowserGuard::IsFromBrowser(const HttpRequest& request) {
  return BrowserHeadersOf(request).IsFromBrowser();
}

std::string BrowserGuard::WhyRefused(const HttpRequest& request, bool changes, uint16_t port) const {
  const BrowserHeaders headers = BrowserHeadersOf(request);
  const bool is_own_name = headers.HasLoopbackHost() || IsListed(allowed_hosts, headers.HostName());
  if (!is_own_name && std::ranges::find(plain_loopback_ports, port) != plain_loopback_ports.end()) {
    return "a browser may reach this port only by a loopback name: add other names to --host-whitelist";
  }
  if (!changes || !headers.IsCrossSite() ||
      IsListed(allowed_origins, std::string(headers.origin.value_or(""))))
    return {};
  return "a page of another site may not change anything: add its origin to --cors";
}

}  // namespace cairn::server
