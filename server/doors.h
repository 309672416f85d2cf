// The client port with all that is served on it: gRPC (etcd's API, cairn.v1.Admin, Config and Registry,
// health, reflection) and, on connections that open with HTTP/1.1, health, version, metrics, the registry,
// dynamic configuration and keys.
// Beside it, on ports of their own, the registry over HTTP, DNS, and metrics with health.
//
// Thread safety: none; the loop's thread.
// Lifetime:      the dependencies outlive it. Destroyed before the kernel.
#ifndef CAIRN_SERVER_DOORS_H_
#define CAIRN_SERVER_DOORS_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "server/access_control.h"
#include "server/api/dns/dns_door.h"
#include "server/api/etcd/door.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/core/kernel/upgrades.h"
#include "server/http_doors.h"
#include "server/loop/asio_loop.h"
#include "server/services/config/config_service.h"
#include "server/services/health/asio_prober.h"
#include "server/services/health/check_targets.h"
#include "server/services/health/health_service.h"
#include "server/services/registry/registry_service.h"
#include "server/settings/options.h"
#include "server/telemetry/families.h"
#include "server/telemetry/log.h"
#include "server/telemetry/sync_stats.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/health.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

class Doors {
 public:
  struct Dependencies {
    AsioLoop& loop;
    Random& random;
    MemberKernel& kernel;
    MemberQueries& queries;
    Upgrades& upgrades;
    const MemberTls& tls;
    const SyncStats& syncs;
    Logger& log;
    std::function<void(const SlowRequest&)> on_slow_request;
    std::function<void(const ConfigDeleted&)> on_config_deleted;
    TellHttpLimit on_http_limit;
    // What other parts add to /metrics.
    std::vector<std::function<void(MetricFamilies*)>> metrics = {};
  };

  Doors(const Options& options, const Dependencies& dependencies);

  // On all of the options' URLs for clients.
  absl::Status Listen(const rpc::TcpListener::OnTurnedAway& on_turned_away);
  // Sends clients to other members, lets what is under way, over HTTP too, finish for a while, then calls
  // `done`. Only from here on does gRPC's health service say NOT_SERVING: if it did without a leader, probes
  // would restart the members that are to elect one.
  void Close(absl::Duration grace, absl::AnyInvocable<void()> done);

 private:
  const Options& options_;
  wire::TlsEndpoint* const tls_;
  CheckTargets check_targets_;
  // What all doors of the registry share.
  std::unique_ptr<RegistryService> registry_;
  std::unique_ptr<ConfigService> config_;
  AsioProber prober_;
  std::unique_ptr<HealthService> health_checks_;
  DnsDoor dns_;
  AccessControl access_;
  HttpDoors http_doors_;
  rpc::Server rpc_;
  std::unique_ptr<rpc::HealthService> health_;
  EndLongCalls end_long_calls_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<HttpServer> metrics_http_;
  int open_servers_ = 5;  // rpc_, http_, metrics_http_ and http_doors_' two; Close waits for them
  absl::AnyInvocable<void()> closed_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_DOORS_H_
