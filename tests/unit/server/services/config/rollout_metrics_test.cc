// The guard on metrics, with one member and a Prometheus that the test answers for.
#include <deque>
#include <limits>

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "server/services/config/metrics/terms.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

class RolloutMetricsTest : public RolloutClockTest {
 protected:
  RolloutMetricsTest() {
    PublishAsEarlierRelease(nullptr);
    ask_metric_ = [this](const MetricQuestion& question, absl::AnyInvocable<void(MetricValue)> done) {
      ++asked_;
      if (question.query == "slow") {
        return timers_.push_back(kernel_.loop().After(
            absl::Seconds(5), [done = std::move(done)]() mutable { done(absl::UnavailableError("late")); }));
      }
      waiting_.emplace_back(question.time_ms.has_value(), std::move(done));
      kernel_.loop().Post([this] { Answer(); });
    };
    Restart();
    JoinSeveral(2);
    Live(70);
  }

  static v1::RolloutPlan Measured(uint32_t bake_s = 60, bool repair = false) {
    v1::RolloutPlan plan = Baking(bake_s);
    plan.set_repair(repair);
    v1::RolloutMetric& metric = *plan.mutable_guard()->add_metrics();
    metric.set_name("errors");
    metric.set_query("rate(errors[1m])");
    metric.set_max(0.05);
    return plan;
  }
  void Answer() {
    for (; !hangs_ && !waiting_.empty(); waiting_.pop_front())
      waiting_.front().second(waiting_.front().first ? before_ : value_);
  }
  void Live(int seconds) {
    for (; seconds > 0; --seconds, wall_clock_ms_ += 1000, Pass(1)) {
      for (const auto& [id, client] : clients_) Report(id, client.version);
    }
  }
  v1::PublishRequest DryRun(const v1::RolloutPlan& plan) {
    v1::PublishRequest request = Publication(kShop, Set({{"a", "2"}}));
    *request.mutable_rollout() = plan;
    request.set_dry_run(true);
    return request;
  }
  // Returns the refusal, or the warnings.
  std::string Try(const v1::RolloutPlan& plan) {
    const auto response = Call(&Config::Publish, DryRun(plan));
    return response.ok() ? absl::StrJoin(response->warnings(), "\n")
                         : absl::StrCat("refused: ", response.status().message());
  }

  MetricValue before_ = 0.0, value_ = 0.0;
  bool hangs_ = false;
  int asked_ = 0;
  std::vector<std::unique_ptr<Timer>> timers_;
  std::deque<std::pair<bool, absl::AnyInvocable<void(MetricValue)>>> waiting_;
};

TEST(RolloutMetricTermsTest, FindsTheLongestRangeOutsideStringsAndComments) {
  EXPECT_EQ(LongestRange("up"), absl::ZeroDuration());
  EXPECT_EQ(LongestRange("rate(a[1m]) / rate(b[ 1h30m ])"), absl::Minutes(90));
  EXPECT_EQ(LongestRange("max_over_time(rate(a[500ms])[10m:1d])"), absl::Minutes(10));
  EXPECT_EQ(LongestRange("rate(a[90])"), absl::Seconds(90));
  EXPECT_EQ(LongestRange(R"(rate(a{c=~"5\"[01d]", d=`\`}[2m]) # not [5h])"), absl::Minutes(2));
  EXPECT_EQ(LongestRange("a[ \"[1h"), absl::ZeroDuration());
}

TEST_F(RolloutMetricsTest, AWrongPlanIsRefusedWithoutAQuery) {
  const auto changed = [](const std::function<void(v1::RolloutMetric&)>& change) {
    v1::RolloutPlan plan = Measured();
    change(*plan.mutable_guard()->mutable_metrics(0));
    return plan;
  };
  EXPECT_THAT(Try(changed([](auto& metric) { metric.set_name("a b"); })), HasSubstr("a name has"));
  EXPECT_THAT(Try(changed([](auto& metric) { metric.set_query(" # up"); })), HasSubstr("needs a query"));
  EXPECT_THAT(Try(changed([](auto& metric) { metric.set_query(std::string(4097, 'a')); })),
              HasSubstr("4 KiB"));
  EXPECT_THAT(Try(changed([](auto& metric) { metric.clear_max(); })), HasSubstr("needs a limit"));
  EXPECT_THAT(Try(changed([](auto& metric) { metric.set_min(std::numeric_limits<double>::quiet_NaN()); })),
              HasSubstr("finite"));
  v1::RolloutPlan plan = Measured();
  *plan.mutable_guard()->add_metrics() = plan.guard().metrics(0);
  EXPECT_THAT(Try(plan), HasSubstr("named twice"));
  for (int i = 0; i < 4; ++i) plan.mutable_guard()->add_metrics();
  EXPECT_THAT(Try(plan), HasSubstr("at most 5"));
  EXPECT_EQ(asked_, 0);
}

TEST_F(RolloutMetricsTest, TheStartRefusesWhatCannotWorkAndARepairOnlyGetsAWarning) {
  EXPECT_EQ(Try(Measured()), "");
  EXPECT_THAT(Try(Measured(30)), HasSubstr("bake for longer"));
  for (const absl::Status& hopeless : {absl::InvalidArgumentError("why"), absl::NotFoundError("why")}) {
    value_ = hopeless;
    EXPECT_THAT(Try(Measured()), testing::StartsWith("refused: the metric errors: why"));
    EXPECT_EQ(Try(Measured(60, /*repair=*/true)), "the metric errors: why. The repair goes on without it");
  }
  for (const MetricValue& passing :
       std::vector<MetricValue>{absl::UnavailableError("why"), absl::OutOfRangeError("why"), 0.3}) {
    value_ = passing;
    EXPECT_THAT(Try(Measured()),
                testing::AllOf(testing::StartsWith("the metric"), HasSubstr("No step ends")));
  }
}

TEST_F(RolloutMetricsTest, AMemberWithoutPrometheusRefusesAndAsALeaderWaits) {
  Start(Measured());
  EXPECT_FALSE(service_->health().lacks_prometheus);
  ask_metric_ = nullptr;
  Restart();
  JoinSeveral(2);
  Live(200);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_THAT(Rollout().concern(), HasSubstr("the leader has no --prometheus-url"));
  EXPECT_TRUE(service_->health().lacks_prometheus);
  ASSERT_TRUE(Abort().ok());
  EXPECT_THAT(Try(Measured()), HasSubstr("refused: the metric errors: this member has no --prometheus-url"));
}

TEST_F(RolloutMetricsTest, TimeBeyondTheLimitAddsUpOverGoodValuesAndLeaders) {
  Start(Measured(100));
  for (int round = 0; round < 2; ++round) {
    value_ = 0.3;
    Live(50);
    EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_METRIC);
    EXPECT_EQ(Rollout().next_step_in_s(), 100U) << "the step's time begins again";
    value_ = 0.01;
    Live(30);
    ASSERT_TRUE(Runs());
    Restart();
    JoinSeveral(2);
  }
  value_ = 0.3;
  Live(35);
  EXPECT_EQ(Rollout().reason(),
            "guard: errors was above 0.05 for 2m on release 2, lately 0.3; it was 0 before");
  EXPECT_EQ(Rollout().metrics(0).value(), 0.3);
  EXPECT_GE(Rollout().metrics(0).points_size(), 15) << "the values outlast the rollout";
}

TEST_F(RolloutMetricsTest, EachStepHasItsOwnSum) {
  Start(Measured());
  for (uint32_t step = 0; step < 2; ++step) {
    ASSERT_EQ(Rollout().step(), step);
    value_ = 0.3;
    Live(100);
    value_ = 0.0;
    Live(85);
  }
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED);
}

TEST_F(RolloutMetricsTest, ALowerLimitAbortsEvenInAPause) {
  v1::RolloutPlan plan = Measured();
  plan.mutable_guard()->mutable_metrics(0)->set_min(10);
  before_ = value_ = 10.0;
  Start(plan);
  ASSERT_TRUE(Pause().ok());
  Live(200);
  value_ = 9.0;
  Live(135);
  EXPECT_THAT(Rollout().reason(), HasSubstr("errors was below 10 for 2m"));
}

TEST_F(RolloutMetricsTest, AMetricThatFailedBeforeHoldsAndAbortsOnlyOnceItWasWithin) {
  before_ = value_ = 0.3;
  Start(Measured(300));
  Live(400);
  EXPECT_EQ(Rollout().concern(), "errors is above 0.05, and has been since before the rollout");
  value_ = 0.0;
  Live(15);
  value_ = 0.3;
  Live(135);
  EXPECT_THAT(Rollout().reason(), HasSubstr("lately 0.3; it was 0.3 before"));
}

TEST_F(RolloutMetricsTest, MissingDataStopsTheClockUntilTheDeadline) {
  Start(Measured());
  Live(20);
  value_ = absl::NotFoundError("the query matches nothing");
  Live(700);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_METRIC);
  EXPECT_GT(Rollout().next_step_in_s(), 25U);
  EXPECT_LT(Rollout().next_step_in_s(), 50U);
  EXPECT_EQ(service_->health().rollouts.waiting, 1U);
  Live(70);
  EXPECT_EQ(Rollout().reason(),
            "guard: step 1 did not end within 13m: errors has no value: the query matches nothing");
}

TEST_F(RolloutMetricsTest, MissingDataKeepsItsDeadlineWhileCanariesNeedARestart) {
  Start(Measured());
  value_ = absl::NotFoundError("the query matches nothing");
  for (int second = 0; second < 830; ++second, wall_clock_ms_ += 1000, Pass(1)) {
    for (const auto& [id, client] : clients_) {
      v1::ReportConfigRequest request;
      request.set_namespace_(kShop);
      request.set_client_id(id);
      request.set_version(client.version);
      request.set_needs_restart(true);
      ASSERT_TRUE(Call(&Config::Report, request).ok());
    }
  }
  EXPECT_THAT(Rollout().reason(), HasSubstr("did not end within 13m: errors has no value"));
}

TEST_F(RolloutMetricsTest, AStepEndsOnlyWithAnAnswerFromAfterItsTime) {
  Start(Measured());
  Live(55);
  hangs_ = true;
  Live(60);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_THAT(Rollout().concern(), HasSubstr("older than 30 s"));
  hangs_ = false;
  Answer();
  Live(10);
  EXPECT_EQ(Rollout().step(), 1U);
}

TEST_F(RolloutMetricsTest, ARepairIsNeitherHeldNorAbortedAndWarnsOfABrokenLimit) {
  int release = 1;
  for (const MetricValue& value :
       std::vector<MetricValue>{absl::NotFoundError("none"), absl::UnavailableError("down"), 0.3}) {
    value_ = value;
    StartRollout(Set({{"a", absl::StrCat(++release)}}), Measured(100, /*repair=*/true));
    Live(220);
    EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED) << value.status();
  }
  EXPECT_EQ(Rollout().reason(), "warning: errors is above 0.05, which stops no repair");
}

TEST_F(RolloutMetricsTest, InfinityKeepsNoLimit) {
  Start(Measured());
  value_ = std::numeric_limits<double>::lowest();
  Live(200);
  EXPECT_THAT(Rollout().concern(), HasSubstr("errors has no value: the query gives infinity"));
}

TEST_F(RolloutMetricsTest, SlowQueriesOfOtherRolloutsHoldNeitherAStepNorATrial) {
  v1::RolloutPlan slow = Measured(3600);
  slow.mutable_guard()->mutable_metrics(0)->set_query("slow");
  for (int i = 0; i < 30; ++i) {
    MustPublish(Set({{"a", "1"}}), absl::StrCat("acme/prod/slow", i));
    v1::PublishRequest request = Publication(absl::StrCat("acme/prod/slow", i), Set({{"a", "2"}}));
    *request.mutable_rollout() = slow;
    service_->Publish(Caller::Anonymous(), request, [](const auto& response) { EXPECT_TRUE(response.ok()); });
  }
  Live(60);
  ASSERT_EQ(service_->stats().rollouts, 30U);
  EXPECT_EQ(Try(Measured()), "");
  Start(Measured());
  Live(75);
  EXPECT_EQ(Rollout().step(), 1U);
}

TEST_F(RolloutMetricsTest, AHangingPrometheusGetsFourRequestsAndFailsNoDryRun) {
  hangs_ = true;
  std::vector<std::string> warnings;
  for (int i = 0; i < 20; ++i) {
    service_->Publish(Caller::Anonymous(), DryRun(Measured()),
                      [&warnings](const auto& response) { warnings.push_back(response->warnings(0)); });
  }
  Live(3);
  EXPECT_THAT(warnings, testing::AllOf(testing::SizeIs(20), testing::Each(HasSubstr("no answer"))));
  hangs_ = false;
  Answer();
  Live(1);
  EXPECT_EQ(asked_, 4) << "nobody awaits the other answers";
}

TEST_F(RolloutMetricsTest, ALongRolloutKeepsFewPointsAndItsPeak) {
  Start(Measured(7200));
  Live(100);
  value_ = 0.04;
  Live(10);
  value_ = 0.01;
  Live(1500);
  const v1::RolloutMetricState state = Rollout().metrics(0);
  EXPECT_EQ(state.points_size(), 64);
  EXPECT_EQ(std::ranges::count(state.points(), 0.04, &v1::RolloutMetricState::Point::value), 1);
  EXPECT_GT(state.points(63).at_s(), 1570U);
  EXPECT_LT(asked_, 170);
}

}  // namespace
}  // namespace cairn::server
