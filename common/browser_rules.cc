#include "common/browser_rules.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/absl_view.h"
#include "common/url.h"

namespace cairn {

// Over plain HTTP, a browser's GET to a foreign name that resolves to 127.0.0.1 has neither of the first two
// headers.
bool BrowserHeaders::IsFromBrowser() const {
  return origin || sec_fetch_site || user_agent.starts_with("Mozilla/");
}

bool BrowserHeaders::IsCrossSite() const {
  if (sec_fetch_site) return *sec_fetch_site == "cross-site" || *sec_fetch_site == "same-site";
  if (!origin) return false;
  const size_t scheme_end = origin->find("://");
  return scheme_end == std::string::npos ||
         !absl::EqualsIgnoreCase(ToAbsl(origin->substr(scheme_end + 3)), ToAbsl(host));
}

std::string BrowserHeaders::HostName() const {
  if (host.starts_with('[')) return std::string(host.substr(1, host.find(']') - 1));
  return absl::AsciiStrToLower(ToAbsl(host.substr(0, host.find(':'))));
}

bool BrowserHeaders::HasLoopbackHost() const {
  const std::string name = HostName();
  return server::Url{.host = name}.IsLoopback() || name.ends_with(".localhost");
}

}  // namespace cairn
