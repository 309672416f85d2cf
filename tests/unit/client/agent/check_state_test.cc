#include "client/agent/checks/check_state.h"

#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

using Outcome = CheckResult::Outcome;

TEST(CheckStateTest, StartsUntilEnoughResultsAgree) {
  CheckState state(2, 3);
  EXPECT_EQ(state.state(), v1::INSTANCE_STATE_STARTING);
  EXPECT_FALSE(state.Record(Outcome::kPassing));
  EXPECT_FALSE(state.Record(Outcome::kFailing));
  EXPECT_FALSE(state.Record(Outcome::kPassing)) << "not in a row";
  EXPECT_TRUE(state.Record(Outcome::kPassing));
  EXPECT_EQ(state.state(), v1::INSTANCE_STATE_PASSING);
}

TEST(CheckStateTest, OnlyAPassingCheckWarnsBeforeItFails) {
  CheckState state(1, 3, 2);
  for (const auto before : {v1::INSTANCE_STATE_STARTING, v1::INSTANCE_STATE_WARNING}) {
    EXPECT_FALSE(state.Record(Outcome::kFailing));
    state.Record(Outcome::kFailing);
    EXPECT_EQ(state.state(), before);
    EXPECT_TRUE(state.Record(Outcome::kFailing));
    EXPECT_TRUE(state.Record(Outcome::kPassing));
  }
}

TEST(CheckStateTest, TurnsCriticalOnlyAfterFailuresInARow) {
  CheckState state(1, 3);
  EXPECT_TRUE(state.Record(Outcome::kPassing));
  EXPECT_FALSE(state.Record(Outcome::kFailing));
  EXPECT_FALSE(state.Record(Outcome::kFailing));
  EXPECT_FALSE(state.Record(Outcome::kPassing)) << "passing all along";
  EXPECT_FALSE(state.Record(Outcome::kFailing));
  EXPECT_FALSE(state.Record(Outcome::kFailing));
  EXPECT_TRUE(state.Record(Outcome::kFailing));
  EXPECT_EQ(state.state(), v1::INSTANCE_STATE_CRITICAL);
  EXPECT_FALSE(state.Record(Outcome::kFailing)) << "no change";
}

TEST(CheckStateTest, WarningCountsAsBeingWell) {
  CheckState state(2, 1);
  EXPECT_FALSE(state.Record(Outcome::kPassing));
  EXPECT_TRUE(state.Record(Outcome::kWarning));
  EXPECT_EQ(state.state(), v1::INSTANCE_STATE_WARNING);
  EXPECT_TRUE(state.Record(Outcome::kPassing));
  EXPECT_EQ(state.state(), v1::INSTANCE_STATE_PASSING);
}

TEST(CheckStateTest, TheWorstOfTwoStatesCounts) {
  EXPECT_EQ(Worse(v1::INSTANCE_STATE_PASSING, v1::INSTANCE_STATE_WARNING), v1::INSTANCE_STATE_WARNING);
  EXPECT_EQ(Worse(v1::INSTANCE_STATE_STARTING, v1::INSTANCE_STATE_WARNING), v1::INSTANCE_STATE_STARTING);
  EXPECT_EQ(Worse(v1::INSTANCE_STATE_STARTING, v1::INSTANCE_STATE_CRITICAL), v1::INSTANCE_STATE_CRITICAL);
}

}  // namespace
}  // namespace cairn::agent
