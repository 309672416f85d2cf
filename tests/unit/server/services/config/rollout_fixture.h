// One member at feature level 12, with clients that have runs and instances.
#ifndef CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_ROLLOUT_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_ROLLOUT_FIXTURE_H_

#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/ports/level.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/server/services/config/config_fixture.h"

namespace cairn::server {

inline constexpr uint64_t kOtherMember = 99;

// Gives a rollout the plan that it had at level 12. Such a rollout keeps its rules through an upgrade.
inline void AsLevel12(internal::ConfigPublication& publication) {
  v1::RolloutPlan plan;
  if (!plan.ParseFromString(publication.plan()) || !plan.has_guard()) return;
  plan.mutable_guard()->clear_weighs_evidence();
  plan.mutable_guard()->clear_names_canaries();
  plan.mutable_guard()->clear_finds_services();
  plan.mutable_guard()->clear_lost_limit_is_implied();
  plan.mutable_guard()->clear_unhealthy_limit_is_implied();
  publication.set_plan(plan.SerializeAsString());
  publication.clear_namespaces();
}

class RolloutClockTest : public ConfigServiceTest {
 protected:
  RolloutClockTest() {
    PublishAsEarlierRelease(AsLevel12);
    kernel_.set_connected({raft::NodeId(kOtherMember)});
    MustPublish(Set({{"a", "1"}}));
  }
  ~RolloutClockTest() override { clients_.clear(); }

  static v1::RolloutPlan Baking(uint32_t bake_s) {
    v1::RolloutPlan plan = ByLabel({"yes"});
    plan.set_bake_s(bake_s);
    return plan;
  }
  void Start(const v1::RolloutPlan& plan) {
    StartRollout(Set({{"a", "2"}}), plan);
    for (const auto& [id, client] : clients_) Report(id, client.version);
  }
  void Join(const std::string& id, const std::string& run_id = "first", const std::string& canary = "yes") {
    clients_.erase(id);
    v1::ConfigClientIdentity identity = Identity(id, canary);
    identity.set_run_id(run_id);
    Watch(clients_[id], identity);
    Report(id, clients_[id].version);
  }
  void JoinSeveral(int count) {
    for (int i = 0; i < count; ++i) Join(absl::StrCat("c", i));
  }
  void SayClosing(const std::string& id, const std::string& run_id = "first") {
    v1::ReportConfigRequest request;
    request.set_namespace_(kShop);
    request.set_client_id(id);
    request.set_run_id(run_id);
    request.set_closing(true);
    ASSERT_TRUE(Call(&Config::Report, request).ok());
  }
  void Restart() {
    clients_.clear();
    ++wall_clock_ms_;
    Open();
  }
  absl::Status Pause(bool resume = false) {
    v1::PauseRolloutRequest request;
    request.set_namespace_(kShop);
    request.set_resume(resume);
    return Call(&Config::PauseRollout, request).status();
  }
  ClientError Propose(internal::ConfigCommand command) {
    command.set_namespace_(kShop);
    ClientError error = ClientError::kOk;
    kernel_.Propose(Caller::Anonymous(), storage::CommandOf(command),
                    [&error](storage::Result&& result) { error = result.error; });
    kernel_.Settle();
    return error;
  }
  void OtherMemberSays(internal::ConfigTotals totals) {
    totals.set_rollout(Rollout().id());
    totals.set_member_id(kOtherMember);
    internal::ConfigCommand command;
    *command.mutable_totals() = std::move(totals);
    ASSERT_EQ(Propose(command), ClientError::kOk);
  }
  static uint64_t RunOf(const std::string& id) {
    return ConfigRunHash(ConfigClientHash(ConfigClientKey(kShop, id)), "first");
  }
  void SetHealth(const std::string& id, bool is_healthy) {
    InstanceHealth& health =
        instances_.try_emplace(id, InstanceHealth{.create_revision = ++ticks_}).first->second;
    health = {is_healthy, !is_healthy, health.create_revision};
  }
  bool Runs() { return Rollout().state() == v1::ROLLOUT_STATE_RUNNING; }
  void Pass(int seconds) { ConfigServiceTest::Pass(absl::Seconds(seconds)); }

  std::map<std::string, Client> clients_;
  int ticks_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_SERVICES_CONFIG_ROLLOUT_FIXTURE_H_
