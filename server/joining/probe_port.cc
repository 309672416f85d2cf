#include "server/joining/probe_port.h"

#include <utility>
#include <vector>

namespace cairn::server {

absl::StatusOr<std::unique_ptr<ProbePort>> ProbePort::Open(const Options& options, AsioLoop& loop,
                                                           Logger& log, const std::string& reason) {
  auto port = std::make_unique<ProbePort>();
  if (wire::TlsSettings settings = options.security.client_tls; settings.is_set()) {
    settings.offers_http2 = false;
    auto tls = wire::TlsEndpoint::Create(loop.io(), settings, "client", log);
    if (!tls.ok()) return tls.status();
    port->tls_ = *std::move(tls);
  }
  const auto answer = [](int status, const std::string& text) {
    return [status, text](const HttpRequest&, HttpReply reply) {
      reply(HttpResponse::Text(status, text + "\n"));
    };
  };
  HttpRouter router;
  router.Add("GET", "/livez", Rule::kOpen, answer(200, "ok"));
  for (const char* method : {"GET", "POST", "PUT", "PATCH", "DELETE"})
    router.Add(method, "/*", Rule::kOpen, answer(503, reason));
  port->server_ = std::make_unique<HttpServer>(
      loop.io(), HttpServerOptions{.max_connections = 256, .serves_http2 = false}, std::move(router));
  for (const ClientPort& each : options.client_ports) {
    if (each.setting.name != "listen-client-urls" && each.setting.name != "listen-metrics-urls") continue;
    for (const Url& url : each.urls) {
      const bool is_shared = HasOtherScheme(each.urls, url);
      if (is_shared && !url.tls) continue;  // The listener of the https URL serves both.
      const absl::StatusOr<uint16_t> listening =
          port->server_->Listen(url.host == "localhost" ? "127.0.0.1" : url.host, url.port, nullptr,
                                {url.tls ? port->tls_.get() : nullptr, is_shared});
      if (!listening.ok()) return listening.status();
    }
  }
  return port;
}

}  // namespace cairn::server
