// Health checks on the simulated members: a service whose instances turn bad and good, alone and all
// together, are registered anew and leave; and members that ask them, some of which see nothing but failures
// for a while. Some members run with an explicit floor, so a new leader can change the floor's rule.
//
// Each member runs the production registry and health service on its kernel; the targets are simulated.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_HEALTH_CLIENTS_H_
#define CAIRN_TESTS_SIMULATION_HEALTH_CLIENTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/services/health/health_service.h"
#include "server/services/registry/registry_service.h"
#include "tests/simulation/client.h"
#include "tests/simulation/health_history.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_calls.h"
#include "tests/simulation/service_clients.h"

namespace cairn::sim {

class HealthClients final : public ServiceClients {
 public:
  struct Options {
    double clock_error = 0;
    absl::Duration election_timeout;
  };
  // `keys`: what the clients of keys see of the same revisions.
  HealthClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                const Options& options);
  ~HealthClients() override;

  // --- ServiceClients ---
  void Start() override;
  // The targets stay as they are, and all of them are there.
  void Finish() override;
  void OnStart(Member& member) override;
  const std::string& violation() const override { return history_.violation(); }
  bool incomplete() const override { return history_.incomplete(); }
  std::string CheckEnd(const std::vector<Member*>& members, absl::Duration healed) override;
  ServiceCounts counts() const override {
    return {.operations = calls_.made(),
            .acknowledged = calls_.acknowledged(),
            .check_results = history_.results(),
            .incomplete = history_.incomplete(),
            .held = history_.held()};
  }

 private:
  struct Target {
    bool good = true;
    bool refuses = false;   // While it is bad, its port is closed.
    uint64_t asked_by = 0;  // the last time
    absl::Duration asked_at;
  };
  class SimProber;
  class SeededRandom;
  struct Served;  // one life of a member

  void OnApplied(const storage::RevisionEvents& revision) override;
  void OnState(int64_t revision) override { history_.OnMemberStart(revision); }
  void OnStop(Member& member) override;
  server::RegistryService* Of(const Member& member) const;
  void Register(const std::string& id);
  void Deregister(const std::string& id);
  void Tend();
  void ChangeTargets();
  void Flap();

  Scheduler& scheduler_;
  Dice dice_;
  ServiceCalls<server::RegistryService> calls_;
  const Options options_;
  HealthHistory history_;
  std::map<std::string, Target> targets_;
  std::map<raft::NodeId, std::unique_ptr<Served>> served_;
  raft::NodeId blind_;  // sees failures only
  uint64_t answers_ = 0;
  bool finished_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_HEALTH_CLIENTS_H_
