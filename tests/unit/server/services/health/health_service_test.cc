#include "server/services/health/health_service.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/health/check_findings.h"
#include "storage/tables/registry/registry_rules.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/services/registry/registry_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::server {
namespace {

using cairn::v1::INSTANCE_STATE_CRITICAL;
using cairn::v1::INSTANCE_STATE_PASSING;
using cairn::v1::INSTANCE_STATE_STARTING;

class NoQueries final : public MemberQueries {
 public:
  void SetHandler(QueryKind, Handler) override {}
  void Ask(raft::NodeId, QueryKind, std::string, absl::Duration, Done done) override {
    done(absl::UnavailableError("there is nobody else"));
  }
};

class Dice final : public Random {
 public:
  uint64_t Next() override { return state_ = state_ * 6364136223846793005u + 1442695040888963407u; }

 private:
  uint64_t state_ = 1;
};

// Answers what the test says of a port; in a later turn, or when the test says so.
class FakeProber final : public Prober {
 public:
  explicit FakeProber(Loop& loop) : loop_(loop) {}
  void Probe(std::shared_ptr<const ProbeTarget> target, absl::AnyInvocable<void(ProbeResult)> done) override {
    ++runs;
    began.push_back(loop_.Now());
    last = target;
    if (hold) {
      held.push_back(std::move(done));
      held_targets.push_back(target);
      return;
    }
    loop_.Post([result = ResultNow(), done = std::move(done)]() mutable { done(std::move(result)); });
  }
  ProbeResult ResultNow() const {
    ProbeResult result;
    result.timed_out = timed_out;
    result.port_closed = port_closed;
    result.ran = ran;
    result.state = state;
    result.note = "said so";
    return result;
  }
  Loop& loop_;
  cairn::v1::InstanceState state = INSTANCE_STATE_PASSING;
  bool timed_out = false;
  bool port_closed = false;
  bool ran = true;
  bool hold = false;
  std::vector<absl::AnyInvocable<void(ProbeResult)>> held;
  std::vector<std::shared_ptr<const ProbeTarget>> held_targets;
  std::vector<absl::Duration> began;
  std::shared_ptr<const ProbeTarget> last;
  int runs = 0;
};

class HealthServiceTest : public testing::Test {
 protected:
  explicit HealthServiceTest(HealthOptions options = {}, storage::Level level = storage::kNewestLevel)
      : kernel_({}, level) {
    health_ = std::make_unique<HealthService>(
        options, HealthService::Dependencies{kernel_, registry_, dice_, targets_, prober_});
    kernel_.Settle();
  }
  void Advance(absl::Duration time) {
    kernel_.fake_loop().Advance(time);
    kernel_.Settle();
  }
  cairn::v1::RegisterResult Register(const std::string& id, uint32_t interval_ms = 10'000,
                                     uint32_t failing_after = 1, uint32_t warning_after = 0) {
    cairn::v1::RegisterRequest request;
    cairn::v1::Instance* instance = request.add_instances();
    instance->set_service("web");
    instance->set_id(id);
    instance->set_address("10.0.0." + id);
    cairn::v1::Check* check = instance->add_checks();
    check->set_id("alive");
    check->set_port(80);
    check->mutable_tcp();
    check->set_interval_ms(interval_ms);
    check->set_failing_after(failing_after);
    check->set_warning_after(warning_after);
    cairn::v1::RegisterResult result;
    registry_.Register(Caller::Anonymous(), request,
                       [&](absl::StatusOr<cairn::v1::RegisterResponse> response) {
                         ASSERT_TRUE(response.ok()) << response.status();
                         result = response->results(0);
                       });
    kernel_.Settle();
    return result;
  }
  const cairn::v1::Instance& Shown(const std::string& id) {
    static const cairn::v1::Instance kNothing;
    const CatalogInstance* found = registry_.catalog().FindInstance("default", "web", id);
    return found == nullptr ? kNothing : found->shown;
  }
  void TakePlan(const std::vector<uint64_t>& members) {
    internal::RegistryCommand command;
    internal::HealthPlan* plan = command.mutable_health_plan();
    plan->set_epoch(health_->stats().epoch + 1);
    for (const uint64_t member : members) plan->add_member_ids(member);
    kernel_.Propose(Caller::Anonymous(), storage::CommandOf(command),
                    [](storage::Result&& result) { EXPECT_EQ(result.error, ClientError::kOk); });
    kernel_.Settle();
  }

  LocalKernel kernel_;
  NoQueries queries_;
  Dice dice_;
  CheckTargets targets_{CheckTargets::Options()};
  FakeProber prober_{kernel_.loop()};
  RegistryService registry_{kernel_, queries_, [this] {
                              RegistryOptions options;
                              options.allow_checks = [this](const cairn::v1::Instance& instance) {
                                return targets_.Check(instance);
                              };
                              return options;
                            }()};
  std::unique_ptr<HealthService> health_;
};

TEST_F(HealthServiceTest, TheLeaderMakesAPlanAndChecksAreRun) {
  Register("1");
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_STARTING);
  EXPECT_EQ(prober_.runs, 0) << "nobody has been given them yet";
  Advance(absl::Seconds(1));
  EXPECT_EQ(health_->stats().epoch, 1u);
  EXPECT_EQ(health_->stats().members, 1u) << "a learner takes no part";
  Advance(absl::Seconds(2));
  EXPECT_EQ(prober_.runs, 1);
  EXPECT_EQ(prober_.last->host, "10.0.0.1");
  EXPECT_EQ(prober_.last->port, 80);
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
  EXPECT_EQ(Shown("1").check_status(0).note(), "said so");
}

TEST_F(HealthServiceTest, OneThatDoesNotLeadMakesNoPlan) {
  Register("1");
  kernel_.set_leader(raft::NodeId(8));
  Advance(absl::Minutes(1));
  EXPECT_EQ(health_->stats().plans, 0u);
}

TEST_F(HealthServiceTest, AMemberInQuarantineRunsNoChecks) {
  kernel_.harness().ChangeConfiguration(storage::VotersOf({storage::kSelf, 98, 99}));
  kernel_.AddVoter(raft::NodeId(98));
  kernel_.AddVoter(raft::NodeId(99));
  Register("1");
  Advance(absl::Seconds(1));
  EXPECT_EQ(health_->stats().members, 3u);
  kernel_.Propose(Caller::Anonymous(), storage::AlarmCommand(/*clear=*/false, 99, etcdserverpb::CORRUPT),
                  [](storage::Result&&) {});
  Advance(absl::Seconds(5));
  EXPECT_EQ(health_->stats().members, 2u) << "it votes, and is heard";
  kernel_.Propose(Caller::Anonymous(), storage::AlarmCommand(/*clear=*/true, 99, etcdserverpb::CORRUPT),
                  [](storage::Result&&) {});
  Advance(absl::Seconds(7));
  EXPECT_EQ(health_->stats().members, 3u);
}

// It would take a revision of clients that know nothing of services.
TEST_F(HealthServiceTest, WithoutInstancesNoPlanIsMade) {
  Advance(absl::Minutes(1));
  EXPECT_EQ(kernel_.proposals(), 0);
}

TEST_F(HealthServiceTest, OnlyChangesGoThroughTheLog) {
  Advance(absl::Seconds(1));
  Register("1");
  Advance(absl::Seconds(2));
  const int proposals = kernel_.proposals();
  Advance(absl::Minutes(10));
  EXPECT_GE(prober_.runs, 50);
  EXPECT_EQ(kernel_.proposals(), proposals);
  prober_.state = INSTANCE_STATE_CRITICAL;
  Advance(absl::Seconds(12));
  EXPECT_EQ(kernel_.proposals(), proposals + 1);
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
  Advance(absl::Seconds(50));
  EXPECT_EQ(kernel_.proposals(), proposals + 1);
}

class NewcomerTest : public HealthServiceTest {
 protected:
  // The old instance dies, and its port answers again. The newcomer registers `delay` after a run has seen
  // that.
  cairn::v1::InstanceState StateOfOldInstance(absl::Duration delay) {
    RegisterAtOnePort("old");
    Advance(absl::Minutes(1));
    prober_.state = INSTANCE_STATE_CRITICAL;
    prober_.port_closed = true;
    Advance(absl::Minutes(1));
    EXPECT_EQ(Shown("old").state(), INSTANCE_STATE_CRITICAL);
    prober_.state = INSTANCE_STATE_PASSING;
    prober_.port_closed = false;
    for (int second = 0; second < 60 && Shown("old").state() != INSTANCE_STATE_PASSING; ++second)
      Advance(absl::Seconds(1));
    Advance(delay);
    EXPECT_EQ(Shown("old").state(), INSTANCE_STATE_PASSING);
    RegisterAtOnePort("new");
    Advance(absl::Minutes(3));
    EXPECT_EQ(Shown("new").state(), INSTANCE_STATE_PASSING);
    return Shown("old").state();
  }

 private:
  // With this interval, the same run is the first to see either newcomer.
  void RegisterAtOnePort(const std::string& id) {
    cairn::v1::RegisterRequest request;
    cairn::v1::Instance* instance = request.add_instances();
    instance->set_service("web");
    instance->set_id(id);
    instance->set_address("10.0.0.1");
    instance->add_ports()->set_number(80);
    cairn::v1::Check* check = instance->add_checks();
    check->set_id("alive");
    check->mutable_tcp();
    check->set_interval_ms(45'000);
    check->set_failing_after(1);
    registry_.Register(Caller::Anonymous(), request,
                       [](auto response) { EXPECT_TRUE(response.ok()) << response.status(); });
    kernel_.Settle();
  }
};

TEST_F(NewcomerTest, TakesThePortWithinAMinute) {
  EXPECT_EQ(StateOfOldInstance(absl::Seconds(55)), INSTANCE_STATE_CRITICAL);
}

TEST_F(NewcomerTest, SharesThePortAfterAMinute) {
  EXPECT_EQ(StateOfOldInstance(absl::Seconds(65)), INSTANCE_STATE_PASSING);
}

TEST_F(HealthServiceTest, RunsAreAnIntervalApartWithChance) {
  Advance(absl::Seconds(1));
  Register("1");
  Advance(absl::Minutes(20));
  ASSERT_GE(prober_.began.size(), 100u);
  absl::Duration least = absl::InfiniteDuration();
  absl::Duration most;
  for (size_t i = 1; i < prober_.began.size(); ++i) {
    least = std::min(least, prober_.began[i] - prober_.began[i - 1]);
    most = std::max(most, prober_.began[i] - prober_.began[i - 1]);
  }
  EXPECT_GE(least, absl::Seconds(9));
  EXPECT_LE(most, absl::Seconds(11));
  EXPECT_LT(least, absl::Seconds(9.5)) << "or all checks of a service would run at once for ever";
  EXPECT_GT(most, absl::Seconds(10.5));
}

TEST_F(HealthServiceTest, SoManyFailuresInARowAreNeeded) {
  Advance(absl::Seconds(1));
  Register("1", 10'000, /*failing_after=*/3);
  Advance(absl::Seconds(2));
  prober_.state = INSTANCE_STATE_CRITICAL;
  const int before = prober_.runs;
  while (prober_.runs < before + 2) Advance(absl::Seconds(1));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
  while (prober_.runs < before + 3) Advance(absl::Seconds(1));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
}

TEST_F(HealthServiceTest, OnlyAPassingCheckWarnsBeforeItFails) {
  Advance(absl::Seconds(1));
  Register("1", 60'000, /*failing_after=*/3, /*warning_after=*/2);
  const auto states_of_runs = [this](cairn::v1::InstanceState outcome, size_t count) {
    prober_.state = outcome;
    std::vector<cairn::v1::InstanceState> states;
    while (states.size() < count) {
      for (const int before = prober_.runs; prober_.runs == before;) Advance(absl::Seconds(1));
      states.push_back(Shown("1").state());
    }
    return states;
  };
  EXPECT_THAT(
      states_of_runs(INSTANCE_STATE_CRITICAL, 3),
      testing::ElementsAre(INSTANCE_STATE_STARTING, INSTANCE_STATE_STARTING, INSTANCE_STATE_CRITICAL));
  EXPECT_THAT(states_of_runs(INSTANCE_STATE_PASSING, 1), testing::ElementsAre(INSTANCE_STATE_PASSING));
  EXPECT_THAT(states_of_runs(INSTANCE_STATE_CRITICAL, 3),
              testing::ElementsAre(INSTANCE_STATE_PASSING, cairn::v1::INSTANCE_STATE_WARNING,
                                   INSTANCE_STATE_CRITICAL));
}

TEST_F(HealthServiceTest, RegisteringOverAndOverDoesNotHideFailures) {
  Advance(absl::Seconds(1));
  Register("1", 10'000, /*failing_after=*/3);
  Advance(absl::Seconds(2));
  prober_.state = INSTANCE_STATE_CRITICAL;
  for (int second = 0; second < 40; ++second) {
    Register("1", 10'000, /*failing_after=*/3);
    Advance(absl::Seconds(1));
  }
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
}

TEST_F(HealthServiceTest, AShorterIntervalDoesNotWaitForTheLongerOneToEnd) {
  Advance(absl::Seconds(1));
  Register("1", 3'600'000);
  Advance(absl::Seconds(2));
  const int runs = prober_.runs;
  Register("1", 2'000);
  Advance(absl::Seconds(10));
  EXPECT_GE(prober_.runs, runs + 4);
  EXPECT_LE(prober_.runs, runs + 6) << "and not twice as often";
}

TEST_F(HealthServiceTest, AnotherMembersInstancesAreLeftAlone) {
  Advance(absl::Seconds(1));
  Register("1");
  Advance(absl::Seconds(2));
  kernel_.set_leader(raft::NodeId(8));
  TakePlan({8});
  EXPECT_EQ(health_->stats().checks, 0u);
  const int runs = prober_.runs;
  Advance(absl::Minutes(1));
  EXPECT_EQ(prober_.runs, runs);
  TakePlan({storage::kSelf});
  Advance(absl::Seconds(2));
  EXPECT_GT(prober_.runs, runs) << "those that are taken over are run at once";
}

// As when its process stood still meanwhile.
TEST_F(HealthServiceTest, AResultOfAnEarlierOwnerChangesNothing) {
  Advance(absl::Seconds(1));
  Register("1");
  Advance(absl::Seconds(2));
  prober_.hold = true;
  Advance(absl::Seconds(12));
  ASSERT_EQ(prober_.held.size(), 1u);
  kernel_.set_leader(raft::NodeId(8));
  TakePlan({8});
  prober_.state = INSTANCE_STATE_CRITICAL;
  const int proposals = kernel_.proposals();
  prober_.held[0](prober_.ResultNow());
  kernel_.Settle();
  EXPECT_EQ(kernel_.proposals(), proposals);
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
}

TEST_F(HealthServiceTest, AResultOfARemovedInstanceIsPassedOver) {
  Advance(absl::Seconds(1));
  Register("1");
  prober_.hold = true;
  Advance(absl::Seconds(3));
  ASSERT_EQ(prober_.held.size(), 1u);
  cairn::v1::DeregisterRequest request;
  request.add_instances()->set_service("web");
  request.mutable_instances(0)->set_id("1");
  registry_.Deregister(Caller::Anonymous(), request, [](auto response) { EXPECT_TRUE(response.ok()); });
  kernel_.Settle();
  prober_.held[0](prober_.ResultNow());
  Advance(absl::Minutes(1));
  EXPECT_EQ(prober_.runs, 1);
  EXPECT_EQ(health_->stats().checks, 0u);
  EXPECT_EQ(health_->stats().under_way, 0u);
}

TEST_F(HealthServiceTest, AReportThatFailedIsMadeAgain) {
  Advance(absl::Seconds(1));
  Register("1");
  prober_.hold = true;
  Advance(absl::Seconds(3));
  ASSERT_EQ(prober_.held.size(), 1u);
  kernel_.set_failure(ClientError::kNoLeader);
  prober_.held[0](prober_.ResultNow());
  prober_.hold = false;
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_STARTING);
  kernel_.set_failure(ClientError::kOk);
  Advance(absl::Seconds(12));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
}

// A quiet time from level 1 or 2 can outlive the raise.
class QuietTimeTest : public HealthServiceTest {
 protected:
  QuietTimeTest() : HealthServiceTest({}, storage::Level{1}) {}
};

TEST_F(QuietTimeTest, WhatIsKeptInAQuietTimeIsNotReportedAgain) {
  Advance(absl::Seconds(1));
  Register("1", 1'000);
  Advance(absl::Seconds(3));
  prober_.state = INSTANCE_STATE_CRITICAL;
  Advance(absl::Seconds(3));
  prober_.state = INSTANCE_STATE_PASSING;
  Advance(absl::Seconds(3));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
  const int proposals = kernel_.proposals();
  Advance(absl::Seconds(20));
  EXPECT_EQ(kernel_.proposals(), proposals);
}

TEST_F(HealthServiceTest, ARecoveryIsShownAtOnceAndAHeldResultIsNotReportedAgain) {
  Advance(absl::Seconds(1));
  Register("sibling", 3'600'000);  // It passes once, and is not checked again.
  Register("1", 1'000);
  Advance(absl::Seconds(3));
  for (const auto state :
       {INSTANCE_STATE_CRITICAL, INSTANCE_STATE_PASSING, INSTANCE_STATE_CRITICAL, INSTANCE_STATE_PASSING}) {
    prober_.state = state;
    Advance(absl::Seconds(3));
    EXPECT_EQ(Shown("1").state(), state);
  }
  prober_.state = INSTANCE_STATE_CRITICAL;
  Advance(absl::Seconds(3));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
  prober_.state = INSTANCE_STATE_PASSING;
  Advance(absl::Seconds(3));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_CRITICAL);
  const int proposals = kernel_.proposals();
  Advance(absl::Seconds(20));
  EXPECT_EQ(kernel_.proposals(), proposals);
  for (const storage::LeaseInfo& window : kernel_.store().AllLeases()) {
    kernel_.Propose(Caller::Anonymous(), storage::ExpireCommand(window.id.value()), [](storage::Result&&) {});
  }
  kernel_.Settle();
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
}

TEST_F(HealthServiceTest, ACheckGetsItsHeadersAndAddressButShowsNoHeaders) {
  Advance(absl::Seconds(1));
  Register("1", 1'000);
  Advance(absl::Seconds(3));
  cairn::v1::RegisterRequest request;
  *request.add_instances() = Shown("1");
  cairn::v1::Check* check = request.mutable_instances(0)->mutable_checks(0);
  check->set_address("proxy.test");
  check->mutable_http()->add_headers()->set_name("Authorization");
  const auto code = [&] {
    int answered = -1;
    registry_.Register(Caller::Anonymous(), request,
                       [&](auto response) { answered = response->results(0).code(); });
    kernel_.Settle();
    return static_cast<absl::StatusCode>(answered);
  };
  EXPECT_EQ(code(), absl::StatusCode::kOk);
  Advance(absl::Seconds(3));
  EXPECT_EQ(prober_.last->host, "proxy.test");
  EXPECT_EQ(prober_.last->check.http().headers_size(), 1);
  EXPECT_EQ(Shown("1").checks(0).http().headers_size(), 0);
}

class ExplicitFloorTest : public HealthServiceTest {
 protected:
  ExplicitFloorTest() : HealthServiceTest({.floor_is_explicit = true}) {}
};

TEST_F(ExplicitFloorTest, AServiceThatFailsAsAWholeIsDegradedUntilHalfOfItRecovers) {
  Advance(absl::Seconds(1));
  for (const char* id : {"1", "2", "3", "4"}) Register(id, 1'000);
  Advance(absl::Seconds(3));
  FakeWatchSink sink;
  cairn::v1::WatchRequest request;
  request.set_service("web");
  const auto watch = registry_.Watch(Caller::Anonymous(), request, "10.0.0.9:4000", &sink);
  ASSERT_TRUE(watch.ok()) << watch.status();
  kernel_.Settle();
  const auto degraded = [&] {
    cairn::v1::WatchResponse last;
    EXPECT_TRUE(last.ParseFromString(*sink.last));
    std::optional<cairn::v1::DiscoverResponse> found;
    cairn::v1::DiscoverRequest discover;
    discover.set_service("web");
    registry_.Discover(Caller::Anonymous(), discover, [&](auto response) { found = *response; });
    std::optional<cairn::v1::ListServicesResponse> listed;
    registry_.ListServices(Caller::Anonymous(), {}, [&](auto response) { listed = *response; });
    kernel_.Settle();
    EXPECT_EQ(found->degraded(), last.degraded());
    EXPECT_EQ(listed->services(0).degraded(), last.degraded());
    EXPECT_EQ(registry_.stats().degraded_services, last.degraded() ? 1u : 0u);
    return last.degraded();
  };
  EXPECT_FALSE(degraded());
  prober_.state = INSTANCE_STATE_CRITICAL;
  Advance(absl::Seconds(3));
  EXPECT_TRUE(degraded());
  EXPECT_EQ(registry_.catalog().instances_in(INSTANCE_STATE_PASSING), 2u) << "the last that were good";
  prober_.state = INSTANCE_STATE_PASSING;
  Advance(absl::Seconds(3));
  EXPECT_FALSE(degraded());
  EXPECT_EQ(registry_.catalog().instances_in(INSTANCE_STATE_PASSING), 4u);
}

TEST_F(HealthServiceTest, WhoDidNotAnswerIsAskedApartUntilItDoes) {
  Advance(absl::Seconds(1));
  Register("1");
  prober_.timed_out = true;
  while (prober_.runs < 2) Advance(absl::Seconds(1));
  EXPECT_TRUE(prober_.last->is_silent);
  Register("1");
  prober_.timed_out = false;
  while (prober_.runs < 3) Advance(absl::Seconds(1));
  EXPECT_TRUE(prober_.last->is_silent) << "also when it has registered again";
  while (prober_.runs < 4) Advance(absl::Seconds(1));
  EXPECT_FALSE(prober_.last->is_silent);
}

class SilentZoneTest : public HealthServiceTest {
 protected:
  static constexpr int kInstances = 60;

  SilentZoneTest() {
    for (int number = 0; number < kInstances; ++number) Register(std::to_string(number));
    Advance(absl::Seconds(3));
    prober_.hold = true;
  }
  // Answers each run at once, or lets it time out.
  void Run(absl::Duration time, const std::function<bool(const ProbeTarget&)>& is_silent) {
    for (const absl::Duration end = kernel_.loop().Now() + time; kernel_.loop().Now() < end;) {
      Advance(absl::Milliseconds(50));
      const auto targets = std::exchange(prober_.held_targets, {});
      auto runs = std::exchange(prober_.held, {});
      for (size_t i = 0; i < runs.size(); ++i) {
        witness_runs_ += targets[i]->expires_in_queue ? 1 : 0;
        ProbeResult result;
        result.timed_out = is_silent(*targets[i]);
        result.state = result.timed_out ? INSTANCE_STATE_CRITICAL : INSTANCE_STATE_PASSING;
        result.took = result.timed_out ? targets[i]->timeout : absl::ZeroDuration();
        timers_.push_back(kernel_.loop().After(
            result.took, [done = std::move(runs[i]), result]() mutable { done(result); }));
      }
    }
  }
  size_t Listed() { return registry_.catalog().Find("default", "web")->healthy; }

  int witness_runs_ = 0;
  std::vector<std::unique_ptr<Timer>> timers_;
};

bool IsInFirstZone(const ProbeTarget& target) { return (target.host.back() - '0') % 3 == 0; }

TEST_F(SilentZoneTest, TheFailuresOfAServiceShareTheirWitnesses) {
  Run(absl::Seconds(25), IsInFirstZone);
  EXPECT_EQ(Listed(), 36);
  EXPECT_GT(witness_runs_, 0);
  EXPECT_LT(witness_runs_, kInstances);
}

TEST_F(SilentZoneTest, EarlierWitnessesDoNotCountInALaterCut) {
  Run(absl::Seconds(17), IsInFirstZone);
  ASSERT_EQ(Listed(), 36);
  Run(absl::Seconds(40), [](const ProbeTarget&) { return true; });
  for (int number = 0; number < kInstances; ++number) {
    const v1::Instance& instance = Shown(std::to_string(number));
    EXPECT_TRUE(instance.held() || number % 10 % 3 == 0) << number;
  }
}

TEST_F(HealthServiceTest, DoctorSaysHowLateChecksBeginAndForgetsIt) {
  const auto findings = [this] {
    v1::DiagnoseResponse out;
    AddCheckFindings("m1", kernel_.self(), health_->stats(), &out);
    return out.findings();
  };
  const auto answer = [this](absl::Duration waited, absl::Duration took) {
    while (prober_.held.empty()) Advance(absl::Milliseconds(10));
    Advance(waited + took);
    ProbeResult result = prober_.ResultNow();
    result.waited = waited;
    result.took = took;
    result.shortage = Shortage::kDescriptors;
    std::exchange(prober_.held, {}).front()(result);
  };
  prober_.hold = true;
  Register("1");
  answer(absl::Seconds(1), absl::Seconds(30));
  answer(absl::ZeroDuration(), absl::Seconds(30));
  EXPECT_TRUE(findings().empty()) << "a slow page is not the member's fault";
  answer(absl::Seconds(42), absl::Seconds(1));
  ASSERT_EQ(findings().size(), 1);
  EXPECT_THAT(findings()[0].text(), testing::HasSubstr("up to 42 s late"));
  EXPECT_THAT(findings()[0].next_step(), testing::HasSubstr("open files"));
  prober_.hold = false;
  Advance(absl::Seconds(21));
  EXPECT_TRUE(findings().empty());
}

TEST_F(HealthServiceTest, RunsThatCannotBeginAddUpToADelay) {
  Register("1");
  Advance(absl::Seconds(3));
  prober_.ran = false;
  Advance(absl::Minutes(1));
  EXPECT_GT(health_->stats().behind.time, absl::Seconds(35));
  EXPECT_EQ(Shown("1").state(), INSTANCE_STATE_PASSING);
}

TEST_F(HealthServiceTest, ForbiddenTargetsAreRefusedWithTheRegistration) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance* instance = request.add_instances();
  instance->set_service("web");
  instance->set_id("1");
  instance->set_address("169.254.169.254");
  instance->add_checks()->set_id("c");
  instance->mutable_checks(0)->set_port(80);
  instance->mutable_checks(0)->mutable_http();
  std::optional<cairn::v1::RegisterResponse> answer;
  registry_.Register(Caller::Anonymous(), request, [&](auto response) { answer = *response; });
  kernel_.Settle();
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->results(0).code(), static_cast<int>(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(answer->results(0).error(), testing::HasSubstr("169.254.169.254 is link-local"));
}

TEST_F(HealthServiceTest, NothingIsRunAfterTheEnd) {
  Advance(absl::Seconds(1));
  Register("1");
  health_->Stop();
  Advance(absl::Minutes(1));
  EXPECT_EQ(prober_.runs, 0);
}

}  // namespace
}  // namespace cairn::server
