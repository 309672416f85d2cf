// Consul's sessions and locks on the simulated members: owners that begin sessions, renew them, fall silent,
// and take and leave a few locks that all of them want.
//
// They propose what Consul's door would; there is no door.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_LOCK_CLIENTS_H_
#define CAIRN_TESTS_SIMULATION_LOCK_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/internal/consul.pb.h"
#include "server/core/node/node.h"
#include "tests/simulation/client.h"
#include "tests/simulation/lock_history.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_calls.h"
#include "tests/simulation/service_clients.h"

namespace cairn::sim {

class LockClients final : public ServiceClients {
 public:
  // `keys`: what the clients of keys see of the same revisions.
  LockClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
              const LockHistory::Terms& terms);

  // --- ServiceClients ---
  void Start() override;
  // Nobody renews a session any more, nor begins one.
  void Finish() override { finished_ = true; }
  void OnStart(Member& /*member*/) override {}
  const std::string& violation() const override { return history_.violation(); }
  bool incomplete() const override { return history_.incomplete(); }
  std::string CheckEnd(const std::vector<Member*>& /*members*/, absl::Duration healed) override {
    return history_.CheckEnd(healed, scheduler_.now());
  }
  ServiceCounts counts() const override {
    return {.operations = calls_.made(),
            .acknowledged = calls_.acknowledged(),
            .locks = history_.taken(),
            .incomplete = history_.incomplete()};
  }

 private:
  struct Owner {
    std::string session;  // empty: none, as far as it knows
    absl::Duration silent_until;
  };
  using Answered = std::function<void(const absl::StatusOr<internal::ConsulResult>&)>;

  void OnApplied(const storage::RevisionEvents& revision) override;
  void OnState(int64_t revision) override { history_.OnMemberStart(revision); }
  void OnStop(Member& /*member*/) override {}
  void Next(Owner& owner);
  void Step(Owner& owner);
  void Begin(Owner& owner);
  void Renew(Owner& owner);
  void End(Owner& owner);
  void Lock(Owner& owner, const std::string& lock);
  void Unlock(Owner& owner, const std::string& lock);
  void Propose(const internal::ConsulCommand& command, Answered answered);

  Scheduler& scheduler_;
  Dice dice_;
  ServiceCalls<server::Node> calls_;
  LockHistory history_;
  std::vector<std::unique_ptr<Owner>> owners_;
  uint64_t sessions_ = 0;
  uint64_t values_ = 0;
  bool finished_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_LOCK_CLIENTS_H_
