// Each rule of the history of locks has to notice when it is broken.
#include "tests/simulation/lock_history.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::sim {
namespace {

using ::testing::HasSubstr;

constexpr absl::Duration kTtl = absl::Seconds(4);
constexpr absl::Duration kDelay = absl::Seconds(2);

class LockHistoryTest : public ::testing::Test {
 protected:
  // Sessions a and b are begun at 1 s; a holds the lock.
  LockHistoryTest() {
    for (const char* id : {"a", "b"}) {
      history_.AsksToBegin(id, kTtl, kDelay);
      history_.AsksToLock("lock", id);
    }
    LockChanges begun;
    begun.begun = {"a", "b"};
    Apply(begun, absl::Seconds(1));
    history_.Lives("a", /*was_over=*/false, absl::Seconds(1));
    Holds("a", 1, absl::Seconds(2));
  }

  void Apply(const LockChanges& changes, absl::Duration now) {
    history_.OnApplied(++revision_, changes, now);
  }
  void Holds(const std::string& session, uint64_t taken, absl::Duration now) {
    LockChanges changes;
    changes.locks["lock"] = {session, taken};
    Apply(changes, now);
  }
  // With what it holds.
  void Ends(const std::string& session, absl::Duration now) {
    LockChanges changes;
    changes.ended = {session};
    changes.locks["lock"] = {"", 1};
    Apply(changes, now);
  }

  LockHistory history_{{.clock_error = 0, .election_timeout = absl::Seconds(1)}};
  int64_t revision_ = 1;
};

TEST_F(LockHistoryTest, ALockThatGoesOnAfterItsDelayIsFine) {
  history_.Locked("lock", "a");
  Ends("a", absl::Seconds(6));
  Holds("b", 2, absl::Seconds(8));
  EXPECT_EQ(history_.violation(), "");
  EXPECT_EQ(history_.taken(), 2);
}

TEST_F(LockHistoryTest, AllMembersApplyTheSame) {
  history_.OnApplied(revision_, {}, absl::Seconds(3));
  EXPECT_THAT(history_.violation(), HasSubstr("different changes of locks"));
}

TEST_F(LockHistoryTest, ALockHasOneHolder) {
  Holds("b", 2, absl::Seconds(3));
  EXPECT_THAT(history_.violation(), HasSubstr("lock lock goes to b, and a holds it"));
}

TEST_F(LockHistoryTest, NobodyTakesItFromALiveOne) {
  Holds("", 1, absl::Seconds(3));
  EXPECT_THAT(history_.violation(), HasSubstr("is taken from a, whose session lives"));
}

TEST_F(LockHistoryTest, UnlessItWasLetGoOf) {
  history_.AsksToUnlock("lock", "a");
  Holds("", 1, absl::Seconds(3));
  Holds("b", 2, absl::Seconds(3));
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(LockHistoryTest, ALockEndsWithItsSession) {
  LockChanges changes;
  changes.ended = {"a"};
  Apply(changes, absl::Seconds(6));
  EXPECT_THAT(history_.violation(), HasSubstr("by session a, which does not live"));
}

TEST_F(LockHistoryTest, TheLockDelayIsKept) {
  Ends("a", absl::Seconds(6));
  Holds("b", 2, absl::Seconds(7));
  EXPECT_THAT(history_.violation(), HasSubstr("within its delay until 8s"));
}

TEST_F(LockHistoryTest, ASessionLivesAsLongAsWasPromised) {
  history_.Lives("a", /*was_over=*/false, absl::Seconds(3));
  Ends("a", absl::Seconds(6));
  EXPECT_THAT(history_.violation(), HasSubstr("promised until 7s"));
}

TEST_F(LockHistoryTest, UnlessSomebodyEndsIt) {
  history_.AsksToEnd("a");
  Ends("a", absl::Seconds(3));
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(LockHistoryTest, NoSessionIsRenewedAfterItsEnd) {
  Ends("a", absl::Seconds(6));
  ASSERT_TRUE(history_.IsOver("a"));
  history_.Lives("a", /*was_over=*/true, absl::Seconds(7));
  EXPECT_THAT(history_.violation(), HasSubstr("began after its end"));
}

TEST_F(LockHistoryTest, TheRecordOfACreatorEndsWithItsSession) {
  LockChanges begun;
  begun.begun = begun.creators = {"c"};
  history_.OnApplied(100, begun, absl::Seconds(1));
  LockChanges ended;
  ended.ended = {"c"};
  history_.OnApplied(101, ended, absl::Seconds(2));
  EXPECT_THAT(history_.violation(), HasSubstr("do not end together"));
}

TEST_F(LockHistoryTest, NobodyIsToldThatHeHoldsALockThatHeNeverHad) {
  history_.Locked("lock", "b");
  EXPECT_THAT(history_.violation(), HasSubstr("session b was told that it holds lock lock"));
}

TEST_F(LockHistoryTest, ASessionThatNobodyRenewsEnds) {
  const absl::Duration healed = absl::Seconds(2);
  EXPECT_EQ(history_.CheckEnd(healed, healed + kTtl + absl::Seconds(3)), "");
  EXPECT_THAT(history_.CheckEnd(healed, healed + kTtl + absl::Seconds(4)), HasSubstr("still lives at 10s"));
}

}  // namespace
}  // namespace cairn::sim
