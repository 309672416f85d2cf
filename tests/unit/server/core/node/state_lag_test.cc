#include "server/core/node/state_lag.h"

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using raft::LogIndex;

TEST(StateLagTest, AMemberIsInStepOnceItHasAppliedWhatTheLeaderHadWhenItAsked) {
  StateLag member(absl::Seconds(10));
  EXPECT_EQ(member.Age(absl::Seconds(12)), absl::Seconds(2));
  member.LeaderChanged(true, absl::Seconds(12));
  EXPECT_TRUE(member.wants_target());
  member.Applied(LogIndex(50));
  EXPECT_FALSE(member.once_in_step()) << "nobody has said how far the leader is";
  member.Confirmed(LogIndex(100));
  EXPECT_FALSE(member.wants_target());
  member.Confirmed(LogIndex(200));
  member.Applied(LogIndex(99));
  EXPECT_EQ(member.Age(absl::Seconds(13)), absl::Seconds(3));
  member.Applied(LogIndex(100));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_EQ(member.Age(absl::Seconds(14)), absl::ZeroDuration());
}

TEST(StateLagTest, FromTheLossOfItsLeaderOnItsStateAgesUntilItHasWhatTheNextOneHad) {
  StateLag member(absl::ZeroDuration());
  member.LeaderChanged(true, absl::Seconds(1));
  member.Confirmed(LogIndex(5));
  member.Applied(LogIndex(5));
  member.LeaderChanged(false, absl::Seconds(20));
  EXPECT_EQ(member.Age(absl::Seconds(20)), absl::Nanoseconds(1)) << "old, if only just";
  member.LeaderChanged(true, absl::Seconds(22));
  member.Applied(LogIndex(6));
  EXPECT_EQ(member.Age(absl::Seconds(25)), absl::Seconds(5));
  EXPECT_TRUE(member.once_in_step());
  member.Confirmed(LogIndex(6));
  member.Applied(LogIndex(6));
  EXPECT_EQ(member.Age(absl::Seconds(25)), absl::ZeroDuration());
}

TEST(StateLagTest, ChangesOfLeadersDoNotTakeTheGoalAway) {
  StateLag member(absl::ZeroDuration());
  member.LeaderChanged(true, absl::Seconds(1));
  member.Confirmed(LogIndex(100));
  member.Applied(LogIndex(50));
  member.LeaderChanged(true, absl::Seconds(2));
  member.Confirmed(LogIndex(200));
  member.Applied(LogIndex(100));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_GT(member.Age(absl::Seconds(3)), absl::ZeroDuration()) << "old, but an answer";
}

TEST(StateLagTest, AStateThatWasReplacedHasToCatchUpAgain) {
  StateLag member(absl::ZeroDuration());
  member.LeaderChanged(true, absl::Seconds(1));
  member.Confirmed(LogIndex(100));
  member.Applied(LogIndex(100));
  member.StateReplaced(absl::Seconds(5));
  member.Applied(LogIndex(80));
  EXPECT_FALSE(member.once_in_step());
  EXPECT_EQ(member.Age(absl::Seconds(7)), absl::Seconds(2));
  EXPECT_TRUE(member.wants_target());
  member.Confirmed(LogIndex(120));
  member.Applied(LogIndex(120));
  EXPECT_TRUE(member.once_in_step());
  EXPECT_EQ(member.Age(absl::Seconds(7)), absl::ZeroDuration());
}

}  // namespace
}  // namespace cairn::server
