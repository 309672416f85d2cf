// Users with rights, quotas and limits. Root changes them all the time, and each user writes right after a
// change, at any member. Authentication is on, so all other clients of these seeds are root.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_USER_CLIENTS_H_
#define CAIRN_TESTS_SIMULATION_USER_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/core/kernel/user_limiter.h"
#include "tests/simulation/client.h"
#include "tests/simulation/service_calls.h"
#include "tests/simulation/service_clients.h"

namespace cairn::sim {

class UserClients final : public ServiceClients {
 public:
  UserClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
              absl::Duration election_timeout);

  // --- ServiceClients ---
  void Start() override;
  void Finish() override { finished_ = true; }
  void OnStart(Member& /*member*/) override {}
  const std::string& violation() const override { return violation_; }
  bool incomplete() const override { return false; }
  std::string CheckEnd(const std::vector<Member*>& members, absl::Duration healed) override;
  ServiceCounts counts() const override {
    return {.operations = calls_.made(), .acknowledged = calls_.acknowledged(), .refusals = refusals_};
  }

 private:
  struct User {
    std::string name;
    // Each grant is for a new folder. A late grant therefore cannot undo a revocation.
    uint64_t folder = 0;
    bool is_revoked = true;  // Root has seen the revocation of that folder succeed.
  };
  // What the gate of one process would keep for a user.
  struct Account {
    explicit Account(Member& member) : limiter(member.loop(), *usage, stats) {}

    std::shared_ptr<Usage> usage = std::make_shared<Usage>();
    server::LimitStats stats;
    server::UserLimiter limiter;
  };
  using Answered = std::function<void(const storage::Result&)>;

  void OnApplied(const storage::RevisionEvents& /*revision*/) override {}
  void OnState(int64_t /*revision*/) override {}
  void OnStop(Member& member) override { accounts_.erase(member.id()); }

  void AsRoot(const std::string& command, std::function<void(ClientError)> then);
  void SetUp(std::vector<std::string> changes);
  void Change(User& user);
  void WriteAt(Member& member, const User& user);
  void Put(Member& member, const User& user, const std::string& key, size_t bytes, Answered answered);
  void Propose(Member& member, const User& user, internal::Command command, Answered answered);
  Account& AccountOf(Member& member, const User& user);
  void Violate(std::string what);

  Scheduler& scheduler_;
  History& history_;
  Dice dice_;
  ServiceCalls<Member> calls_;
  const absl::Duration election_timeout_;
  std::vector<User> users_ = {{"ann"}, {"bob"}};
  std::map<raft::NodeId, std::map<std::string, Account>> accounts_;
  raft::LogIndex answered_index_;  // An answer has shown that the log is committed up to here.
  int64_t writes_ = 0;
  uint64_t refusals_ = 0;
  bool finished_ = false;
  std::string violation_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_USER_CLIENTS_H_
