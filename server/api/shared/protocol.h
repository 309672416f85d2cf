// What a protocol declares, and what it gets from the member. server/protocols.def lists the protocols, and
// tests/integration/protocols/toy_protocol.cc is a whole example.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_PROTOCOL_H_
#define CAIRN_SERVER_API_SHARED_PROTOCOL_H_

#include <functional>
#include <memory>
#include <span>

#include "server/api/shared/listeners.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/leader_needs.h"
#include "server/settings/options.h"
#include "server/telemetry/families.h"
#include "storage/auth/auth_table.h"
#include "storage/ports/level.h"

namespace cairn::v1 {
class DiagnoseResponse;
}  // namespace cairn::v1

namespace cairn::server {

class Config;
class Journal;
class JournalExchange;
class MemberQueries;
class Registry;
class ServiceHistory;
class Troubles;
class Upgrades;
class UsageTable;
class WriteHolds;
struct SecurityState;
struct SyncStats;

// Adds findings to `out`, which lives until `done` is called. They name only what the caller may see.
using FindTroubles =
    std::function<void(const Caller& caller, v1::DiagnoseResponse* out, std::function<void()> done)>;

// The context and everything in it outlive the protocol's handlers and its Api.
struct ApiContext {
  // True once a linearizable read would only run out of time.
  std::function<bool()> LeaderIsLostCheck() const {
    // An observer on a congested link hears its leader, but a linearizable read would run out of time.
    return [this] {
      return LeaderIsLost(kernel, options.election_timeout) ||
             (kernel.role() == MemberRole::kObserver && kernel.StateAge() > absl::ZeroDuration() &&
              !kernel.IsCatchingUp());
    };
  }

  const Options& options;
  Kernel& kernel;
  Registry& registry;
  ServiceHistory& history;
  Config& config;
  Journal& journal;
  JournalExchange& journal_exchange;
  Troubles& troubles;
  Random& random;
  Logger& log;
  std::shared_ptr<LeaderNeeds> leader_needs;
  // This caller has every right. An API uses it to follow changes for many clients, and must then check each
  // client's rights itself.
  Caller member;
  std::function<const storage::AuthTable&()> users;  // The result is valid in this iteration of the loop.
  std::function<storage::Level()> level;
  UsageTable& usage;  // The gate counts calls. Only a public port must find its callers' rows itself.

  // Only the APIs that describe the member itself need these fields.
  MemberQueries& queries;
  Upgrades& upgrades;
  WriteHolds& holds;
  const SyncStats& syncs;
  std::function<SecurityState()> security;
  std::function<void(MetricFamilies*)> add_metrics;  // of the services and of all protocols
  std::function<void(const Caller&, MetricFamilies*)>
      add_named_metrics;      // These depend on the rights of the caller.
  FindTroubles add_findings;  // of all protocols
};

// The state of a running protocol. It outlives the protocol's handlers.
class Api {
 public:
  virtual ~Api() = default;
  virtual void AddMetrics(MetricFamilies* /*out*/) const {}
  // For cairn doctor. See FindTroubles.
  virtual void AddFindings(const Caller& /*caller*/, v1::DiagnoseResponse* /*out*/,
                           std::function<void()> done) {
    done();
  }
  // Ends the calls that would not end by themselves. Listeners then stops the ports.
  virtual void Stop() {}
};

struct Protocol {
  std::span<const Setting> settings = {};  // includes its listen settings
  const Dialect* dialect = &kCairnDialect;
  // Adds the protocol's routes and ports. Returns null if the handlers hold all state.
  std::unique_ptr<Api> (*start)(const ApiContext& context, Listeners& listeners);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_PROTOCOL_H_
