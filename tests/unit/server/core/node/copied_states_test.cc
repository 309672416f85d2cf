// Scenes with members that differ while states are copied from one to another: a copy has no vote of its own.
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/server/core/node/integrity_scenes.h"

namespace cairn::server {
namespace {

using sim::Member;

// The leader is wrong, the third member comes late and would get a copy of its state: that must not be its
// second vote.
TEST_F(IntegrityScenesTest, AStateInDoubtIsNotCopied) {
  Begin(3, {.entries = 20, .keep_entries = 10});
  Member& late = Follower(0);
  late.Crash(/*silent=*/false);
  Put(100);
  Member& wrong = *Leader();
  MakeWrong(wrong);
  for (int i = 0; i < 100 && !StopsWrites(*Leader()); ++i) {
    TryPut(*Leader());
    RunFor(absl::Milliseconds(200));
  }
  ASSERT_TRUE(StopsWrites(*Leader()));  // one against one, and nobody there who could decide
  late.Start();
  RunFor(absl::Seconds(20));
  EXPECT_EQ(late.node().GetStats().snapshots_installed, 0u);
  EXPECT_TRUE(StopsWrites(*Leader()));
}

// The same, with the copy made before anybody could notice: the member that is right must not be taken for
// the one that is wrong.
TEST_F(IntegrityScenesTest, AWrongLeaderWinsNoMajorityByCopyingItself) {
  for (const bool right_is_down : {false, true}) {
    SCOPED_TRACE(right_is_down ? "the other member is down meanwhile" : "the other member is there");
    members_.clear();
    wrongs_.clear();
    Begin(3, {.entries = 20, .keep_entries = 10});
    Member& late = Follower(0);
    late.Crash(/*silent=*/false);
    Put(100);
    RunFor(absl::Seconds(1));  // the log is cut
    Member& right = Follower(0);
    Member& wrong = *Leader();
    MakeWrong(wrong);
    if (right_is_down) {
      ASSERT_TRUE(RunUntil([&] { return right.store().applied_index() == wrong.store().applied_index(); }));
      right.Crash(/*silent=*/false);
    }
    late.Start();
    ASSERT_TRUE(
        RunUntil([&] { return StopsWrites(wrong) || late.node().GetStats().snapshots_installed == 1; }));
    if (right_is_down) {
      late.Crash(/*silent=*/false);  // and forgets nothing of it
      late.Start();
      ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
      right.Start();
    }
    for (int i = 0; i < 200 && !StopsWrites(right); ++i) {
      if (Leader() != nullptr) TryPut(*Leader());
      ASSERT_FALSE(Quarantined(right));
      RunFor(absl::Milliseconds(50));
    }
    EXPECT_TRUE(StopsWrites(right));
    RunFor(absl::Seconds(20));
    EXPECT_FALSE(Quarantined(right));
    EXPECT_EQ(right.node().GetStats().snapshots_installed, 0u);
    std::string value;
    EXPECT_EQ(Read(right, /*serializable=*/true, &value), ClientError::kOk);
    EXPECT_EQ(value, "right");
  }
}

// A follower is wrong while the leader sends its state to another: that member's own apply decides.
TEST_F(IntegrityScenesTest, AMemberThatCatchesUpMeanwhileDecides) {
  Begin(3, {.entries = 20, .keep_entries = 10});
  Member& late = Follower(0);
  late.Crash(/*silent=*/false);
  Put(150);
  RunFor(absl::Seconds(1));
  Member& wrong = Follower(0);
  ASSERT_NE(&wrong, &late);
  late.Start();
  ASSERT_TRUE(RunUntil([&] { return late.node().GetIntegrity().snapshot_received_bytes > 0; }));
  MakeWrong(wrong);
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  std::string value;
  EXPECT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

// A copy without a vote leaves the next difference one against one.
TEST_F(IntegrityScenesTest, ARebuiltMemberHasItsVoteBackThoughWhatTheOthersSaidWasLost) {
  Begin(3);
  Put(10);
  Member& rebuilt = Follower(0);
  Member& next = Follower(1);
  MakeWrong(rebuilt);
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return Quarantined(rebuilt); }));
  network_.Cut(next.id(), rebuilt.id());  // what it says is lost, and nobody is told
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  ASSERT_EQ(rebuilt.node().GetStats().snapshots_installed, 1u);
  RunFor(absl::Seconds(1));
  EXPECT_NE(rebuilt.log().copied_at(), raft::LogIndex());
  network_.Heal(next.id(), rebuilt.id());
  RunFor(absl::Seconds(2));
  Put(1);  // what is known goes to the disk with the next write
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(rebuilt.log().copied_at(), raft::LogIndex());

  for (auto& member : members_) member->Crash(/*silent=*/false);  // and forget what they compared
  for (auto& member : members_) member->Start();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  MakeWrong(next);
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return next.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

}  // namespace
}  // namespace cairn::server
