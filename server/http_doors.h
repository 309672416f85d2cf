// The HTTP doors of the registry, of dynamic configuration and of keys: on the client port beside health and
// metrics, and on ports of their own (--listen-registry-urls, --listen-consul-urls).
//
//   client port     the plain registry, /v1/registry/…, /v1/config/…, /kv/…, etcd's /v2, Consul's HTTP API
//   registry ports  the first four, and /health, /livez, /readyz, /version
//   Consul ports    Consul's HTTP API
//
// Thread safety: none; the loop's thread.
// Lifetime:      the dependencies outlive it.
#ifndef CAIRN_SERVER_HTTP_DOORS_H_
#define CAIRN_SERVER_HTTP_DOORS_H_

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "boost/asio/io_context.hpp"
#include "server/api/consul/consul_door.h"
#include "server/api/consul/consul_store.h"
#include "server/api/keys/kv_door.h"
#include "server/api/v2keys/v2_door.h"
#include "server/core/kernel/member_kernel.h"
#include "server/loop/ports.h"
#include "server/services/config/config.h"
#include "server/services/registry/registry.h"
#include "server/settings/options.h"
#include "server/telemetry/families.h"
#include "server/telemetry/log.h"
#include "server/wire/http/http_router.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/tcp_listener.h"

namespace cairn::server {

// HttpServer::OnLimit of the port of that name: "client", "registry", "consul" or "metrics".
using TellHttpLimit = std::function<void(std::string_view port, std::string_view what)>;

class HttpDoors {
 public:
  HttpDoors(const Options& options, boost::asio::io_context& io, MemberKernel& kernel, Registry& registry,
            Config& config, Random& random);

  // What the client port serves of it.
  void AddTo(HttpRouter& client_port);
  void AddMetrics(MetricFamilies* out) const;
  HttpServer& registry_server() { return registry_server_; }
  HttpServer& consul_server() { return consul_server_; }
  void SetOnLimit(const TellHttpLimit& on_limit);
  void SetLog(Logger& log) { consul_->SetLog(log); }
  // On all of the options' URLs.
  absl::Status Listen(wire::TlsEndpoint* tls, const rpc::TcpListener::OnTurnedAway& on_turned_away);
  // As HttpServer::Stop; `one_done` is called for each of the two servers.
  void Stop(absl::Duration grace, const std::function<void()>& one_done);

 private:
  const Options& options_;
  Kernel& kernel_;
  Registry& registry_;
  Config& config_;
  const std::shared_ptr<KvDoor> kv_;
  const std::shared_ptr<ConsulDoor> consul_;
  const std::shared_ptr<ConsulStore> consul_store_;
  V2Door v2_;
  HttpServer registry_server_;
  HttpServer consul_server_;
};

// Makes `server` listen on all URLs. An error names `what` is served and the `flag` that gave the URL.
template <typename Server>
absl::Status ListenOn(Server& server, const std::vector<Url>& urls, const char* what, const char* flag,
                      wire::TlsEndpoint* tls, const rpc::TcpListener::OnTurnedAway& on_turned_away) {
  for (const Url& url : urls) {
    const bool is_shared = HasOtherScheme(urls, url);
    if (is_shared && !url.tls) continue;  // The listener of the https URL serves both.
    const std::string address = url.host == "localhost" ? "127.0.0.1" : url.host;
    const absl::StatusOr<uint16_t> port =
        server.Listen(address, url.port, on_turned_away, {url.tls ? tls : nullptr, is_shared});
    if (port.ok()) continue;
    return absl::Status(port.status().code(), absl::StrCat("cannot listen for ", what, " on ", url.ToString(),
                                                           " (check ", flag, "): ", port.status().message()));
  }
  return absl::OkStatus();
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_HTTP_DOORS_H_
