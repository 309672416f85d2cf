#include "common/http/request_thread.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace cairn {

absl::StatusOr<std::optional<server::CheckUrl>> ProxyOfMember(const ProxySettings& settings,
                                                              const server::Url& target) {
  if (!target.tls || !settings.AppliesTo(target.HostPort())) return std::nullopt;
  const absl::StatusOr<server::CheckUrl> proxy = server::ParseCheckUrl(
      absl::StrContains(settings.proxy, "://") ? settings.proxy : "http://" + settings.proxy);
  if (proxy.ok() && !proxy->tls && !proxy->host.empty() && proxy->path.size() <= 1) return *proxy;
  return absl::FailedPreconditionError(
      "the member's HTTPS_PROXY must have the form http://[USER:PASSWORD@]HOST:PORT, with a percent-encoded "
      "password");
}

std::string ProblemOfMember(const ClientConnection& connection, const ProxySettings& proxies,
                            const std::string& ca_setting) {
  const ClientConnection::Failure& failure = connection.failure();
  if (failure.step == ClientConnection::Step::kTls)
    return absl::StrCat("TLS (check ", ca_setting, "): ", failure.cause);
  if (!failure.is_at_proxy) return connection.Problem();
  return absl::StrCat("the proxy ", proxies.Shown(), ": ", connection.Problem(),
                      ": check the member's HTTPS_PROXY and NO_PROXY");
}

}  // namespace cairn
