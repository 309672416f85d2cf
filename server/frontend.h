// The part of a member that faces clients: the services, the gate, the protocols and their listeners.
//
// Thread safety: the core loop's thread.
// Lifetime:      the dependencies outlive it.
#ifndef CAIRN_SERVER_FRONTEND_H_
#define CAIRN_SERVER_FRONTEND_H_

#include <functional>
#include <memory>
#include <vector>

#include "server/access_control.h"
#include "server/api/shared/protocol.h"
#include "server/core/kernel/write_holds.h"
#include "server/services/access/key_fetcher.h"
#include "server/services/config/metrics/prometheus_client.h"
#include "server/services/config/service/config_service.h"
#include "server/services/events/event_recorder.h"
#include "server/services/events/troubles.h"
#include "server/services/health/asio_prober.h"
#include "server/services/health/health_service.h"
#include "server/services/health/member_names.h"
#include "server/services/history/service_history.h"
#include "server/services/registry/registry_service.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

class Frontend {
 public:
  struct Dependencies {
    AsioLoop& loop;
    Random& random;
    MemberKernel& kernel;
    MemberQueries& queries;
    Upgrades& upgrades;
    const MemberTls& tls;
    const SecretKeysInUse& secret_keys;
    const SyncStats& syncs;
    Logger& log;
    std::function<void(MetricFamilies*)> add_metrics;  // of the member's other parts
    std::function<std::vector<std::string>()> strays;  // as TransportStats::strays
    std::function<std::optional<v1::Finding>()> judge_files;
    WriteHolds& holds;
  };

  Frontend(const Options& options, const Dependencies& member);

  absl::Status Open();
  void SetServing(bool serving) { listeners_.SetServing(serving); }
  // Calls `done` when all connections have closed, at the latest after `grace`.
  void Close(absl::Duration grace, absl::AnyInvocable<void()> done);

 private:
  void AddMetrics(MetricFamilies* out) const;
  void AddFindings(const Caller& caller, v1::DiagnoseResponse* out, std::function<void()> done);

  // The listeners come last, so their handlers end before the protocols and services that they call.
  const std::function<void(MetricFamilies*)> add_metrics_;
  const std::function<std::vector<std::string>()> strays_;
  const std::function<std::optional<v1::Finding>()> judge_files_;
  Journal journal_;
  LogLimiter conflict_lines_;
  CheckTargets check_targets_;
  RegistryService registry_;
  std::optional<PrometheusClient> prometheus_;
  ConfigService config_;
  AsioProber prober_;
  HealthService health_checks_;
  ServiceHistory history_;
  EventRecorder recorder_;
  Troubles troubles_;
  MemberNames member_names_;
  KeyFetcher key_fetcher_;
  AccessControl access_;
  const ApiContext context_;
  std::vector<std::unique_ptr<Api>> apis_;
  Listeners listeners_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_FRONTEND_H_
