// The registry on the simulated members, and who uses it: instances that register, send heartbeats, fall
// silent, come back as somebody else and leave; operators that drain them; readers and watches.
//
// All instances are of one service. Each member runs the production registry on its kernel; no door.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_REGISTRY_CLIENTS_H_
#define CAIRN_TESTS_SIMULATION_REGISTRY_CLIENTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/services/registry/registry_service.h"
#include "tests/simulation/client.h"
#include "tests/simulation/fleet_waits.h"
#include "tests/simulation/member.h"
#include "tests/simulation/registry_history.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_calls.h"
#include "tests/simulation/service_clients.h"

namespace cairn::sim {

class RegistryClients final : public ServiceClients {
 public:
  // `keys`: what the clients of keys see of the same revisions.
  RegistryClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                  const RegistryHistory::Terms& terms, absl::Duration election_timeout);
  ~RegistryClients() override;

  // --- ServiceClients ---
  void Start() override;
  // Nobody sends heartbeats any more, nor registers.
  void Finish() override { finished_ = true; }
  void OnStart(Member& member) override;
  const std::string& violation() const override { return history_.violation(); }
  bool incomplete() const override { return history_.incomplete(); }
  std::string CheckEnd(const std::vector<Member*>& members, absl::Duration healed) override;
  ServiceCounts counts() const override {
    return {.operations = calls_.made(),
            .acknowledged = calls_.acknowledged(),
            .registrations = registrations_,
            .incomplete = history_.incomplete()};
  }

 private:
  struct Owner {
    std::string id;
    int64_t generation = 0;         // 0: not registered, as far as it knows
    int64_t former_generation = 0;  // of an earlier life
    absl::Duration silent_until;
  };
  class Watch;

  void OnApplied(const storage::RevisionEvents& revision) override;
  void OnState(int64_t revision) override { history_.OnMemberStart(revision); }
  void OnStop(Member& member) override;
  void Next(Owner& owner);
  void Step(Owner& owner);
  void Register(Owner& owner);
  void Heartbeat(Owner& owner, int64_t generation);
  void Deregister(Owner& owner);
  void Drain(Owner& owner);
  void SetStatus(Owner& owner);
  void Edit(Owner& owner);
  void Read();
  void TendWatches();
  // A watch whose member runs and that has not seen the newest state; empty: none.
  std::string BehindAtTheEnd() const;
  server::RegistryService* Of(const Member& member) const;

  Scheduler& scheduler_;
  Dice dice_;
  MemberPicker pick_;
  ServiceCalls<server::RegistryService> calls_;
  const absl::Duration election_timeout_;
  const uint32_t remove_after_s_;
  RegistryHistory history_;
  std::vector<std::unique_ptr<Owner>> owners_;
  std::vector<std::unique_ptr<Watch>> watches_;
  std::map<raft::NodeId, std::unique_ptr<server::RegistryService>> served_;
  std::map<raft::NodeId, FleetWaits> waits_;
  uint64_t registrations_ = 0;
  bool finished_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_REGISTRY_CLIENTS_H_
