#include "server/core/node/state_lag.h"

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using raft::LogIndex;

TEST(StateLagTest, AMemberIsInStepOnceItHasAppliedWhatTheLeaderHadWhenItAsked) {
  StateLag member;
  EXPECT_FALSE(member.in_step());
  member.LeaderChanged(true);
  EXPECT_TRUE(member.wants_target());
  member.Applied(LogIndex(50));
  EXPECT_FALSE(member.once_in_step()) << "nobody has said how far the leader is";
  member.Confirmed(LogIndex(100));
  EXPECT_FALSE(member.wants_target());
  member.Confirmed(LogIndex(200));
  member.Applied(LogIndex(99));
  EXPECT_FALSE(member.in_step());
  member.Applied(LogIndex(100));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_TRUE(member.in_step());
}

TEST(StateLagTest, FromTheLossOfItsLeaderOnItIsOutOfStepUntilItHasWhatTheNextOneHad) {
  StateLag member;
  member.LeaderChanged(true);
  member.Confirmed(LogIndex(5));
  member.Applied(LogIndex(5));
  member.LeaderChanged(false);
  EXPECT_FALSE(member.in_step());
  member.LeaderChanged(true);
  member.Applied(LogIndex(6));
  EXPECT_FALSE(member.in_step());
  EXPECT_TRUE(member.once_in_step());
  member.Confirmed(LogIndex(6));
  member.Applied(LogIndex(6));
  EXPECT_TRUE(member.in_step());
}

TEST(StateLagTest, ChangesOfLeadersDoNotTakeTheGoalAway) {
  StateLag member;
  member.LeaderChanged(true);
  member.Confirmed(LogIndex(100));
  member.Applied(LogIndex(50));
  member.LeaderChanged(true);
  member.Confirmed(LogIndex(200));
  member.Applied(LogIndex(100));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_FALSE(member.in_step()) << "old, but an answer";
}

TEST(StateLagTest, AStateThatWasReplacedHasToCatchUpAgain) {
  StateLag member;
  member.LeaderChanged(true);
  member.Confirmed(LogIndex(100));
  member.Applied(LogIndex(100));
  member.StateReplaced();
  member.Applied(LogIndex(80));
  EXPECT_FALSE(member.once_in_step());
  EXPECT_FALSE(member.in_step());
  EXPECT_TRUE(member.wants_target());
  member.Confirmed(LogIndex(120));
  member.Applied(LogIndex(120));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_TRUE(member.in_step());
}

}  // namespace
}  // namespace cairn::server
