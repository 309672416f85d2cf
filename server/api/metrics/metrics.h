// /metrics: what Prometheus reads. Everything is collected when it is asked for, from numbers that the parts
// count anyway; a request pays a few additions and two readings of the clock.
//
// Names: etcd's where dashboards made for etcd use them, with etcd's meaning; the process's as every
// Prometheus client has them; "cairn_" for the rest. docs/reference/metrics.md lists them all.
//
// Thread safety: the core loop's thread; what reads files runs off it.
#ifndef CAIRN_SERVER_API_METRICS_METRICS_H_
#define CAIRN_SERVER_API_METRICS_METRICS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/metrics/health.h"
#include "server/api/metrics/process_stats.h"
#include "server/core/kernel/kernel.h"
#include "server/telemetry/families.h"
#include "server/telemetry/sync_stats.h"
#include "server/wire/http/http_router.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// Where the numbers come from. All outlive the router that serves them.
struct MetricsSources {
  Kernel* kernel = nullptr;
  const rpc::Server* rpc = nullptr;
  const SyncStats* syncs = nullptr;
  std::shared_ptr<const HealthStats> health;
  std::string data_dir;
  // Returns the HTTP servers, each with the name of its port.
  std::function<std::vector<std::pair<std::string, const HttpServer*>>()> http = {};
  // What other parts add.
  std::vector<std::function<void(MetricFamilies*)>> more = {};
  std::function<void(const Caller&, MetricFamilies*)> for_caller = nullptr;
};

void RegisterMetrics(HttpRouter& router, std::shared_ptr<const MetricsSources> sources);

// What one scrape shows.
MetricFamilies CollectMetrics(const MetricsSources& sources, const std::optional<ProcessStats>& process,
                              const std::optional<DiskSpace>& disk);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_METRICS_METRICS_H_
