// Each rule of the history of health checks has to notice when it is broken.
#include "tests/simulation/health_history.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::sim {
namespace {

using ::testing::HasSubstr;

constexpr int kInstances = 4;

std::string Id(int number) { return "i" + std::to_string(number); }

class HealthHistoryTest : public ::testing::Test {
 protected:
  // Member 1 has all instances, from 1 s on, and has found them good.
  HealthHistoryTest() {
    Plan(1, 1, absl::Seconds(1));
    for (int i = 0; i < kInstances; ++i) Record(Id(i), Answer(Id(i), 1, Health::kGood, absl::Seconds(2)));
  }

  void Apply(const HealthChanges& changes, absl::Duration now) {
    history_.OnApplied(++revision_, changes, now);
  }
  void Plan(uint64_t epoch, uint64_t member, absl::Duration now) {
    HealthChanges changes;
    changes.plan.emplace().epoch = epoch;
    for (int i = 0; i < kInstances; ++i) changes.plan->owners[Id(i)] = member;
    Apply(changes, now);
  }
  CheckState Answer(const std::string& id, uint64_t member, Health health, absl::Duration asked) {
    const std::string note = "answer " + std::to_string(++answers_);
    history_.Answers(note, id, member, health, asked);
    return {health, note};
  }
  void Record(const std::string& id, const CheckState& check, absl::Duration now = absl::Seconds(3),
              bool held = false) {
    HealthChanges changes;
    changes.instances[id] = CheckedInstance{1, check, held};
    Apply(changes, now);
  }

  HealthHistory history_{{.clock_error = 0, .floor_percent = 50}};
  int64_t revision_ = 1;
  int answers_ = 0;
};

TEST_F(HealthHistoryTest, AResultOfTheOwnerCounts) {
  Record("i0", Answer("i0", 1, Health::kBad, absl::Seconds(4)));
  EXPECT_EQ(history_.violation(), "");
  EXPECT_EQ(history_.Known("i0"), Health::kBad);
  EXPECT_EQ(history_.results(), kInstances + 1);
}

TEST_F(HealthHistoryTest, AllMembersApplyTheSame) {
  history_.OnApplied(revision_, {}, absl::Seconds(4));
  EXPECT_THAT(history_.violation(), HasSubstr("different changes of health"));
}

TEST_F(HealthHistoryTest, PlansFollowEachOther) {
  Plan(3, 2, absl::Seconds(4));
  EXPECT_THAT(history_.violation(), HasSubstr("health plan 3 follows plan 1"));
}

TEST_F(HealthHistoryTest, AResultOfAnEarlierOwnerDoesNotCount) {
  const CheckState late = Answer("i0", 1, Health::kBad, absl::Seconds(4));
  Plan(2, 2, absl::Seconds(5));
  Record("i0", late, absl::Seconds(6));
  EXPECT_THAT(history_.violation(), HasSubstr("was asked by member 1"));
}

TEST_F(HealthHistoryTest, NorDoesItWhenTheMemberIsTheOwnerAgain) {
  const CheckState late = Answer("i0", 1, Health::kBad, absl::Seconds(4));
  Plan(2, 2, absl::Seconds(5));
  Plan(3, 1, absl::Seconds(12));
  Record("i0", late, absl::Seconds(13));
  EXPECT_THAT(history_.violation(), HasSubstr("by plan 3 it is of member 1 since 12s"));
}

TEST_F(HealthHistoryTest, NothingIsRecordedThatNoTargetAnswered) {
  CheckState check = Answer("i0", 1, Health::kGood, absl::Seconds(4));
  check.health = Health::kBad;
  Record("i0", check);
  EXPECT_THAT(history_.violation(), HasSubstr("is not what the target answered"));
}

TEST_F(HealthHistoryTest, AFlappingInstanceChangesOnceAMinute) {
  Record("i0", Answer("i0", 1, Health::kBad, absl::Seconds(4)), absl::Seconds(5));
  HealthChanges kept_back;
  kept_back.kept_back["i0"] = Answer("i0", 1, Health::kGood, absl::Seconds(6));
  Apply(kept_back, absl::Seconds(7));
  EXPECT_EQ(history_.violation(), "");
  EXPECT_EQ(history_.Known("i0"), Health::kGood);
  Record("i0", *kept_back.kept_back["i0"], absl::Seconds(64));
  EXPECT_THAT(history_.violation(), HasSubstr("is shown to change at 1m4s, and did so at 5s"));
}

class CountedFlapsHistoryTest : public HealthHistoryTest {
 protected:
  CountedFlapsHistoryTest() { history_.OnFlapsAreCounted(absl::Seconds(3)); }

  CheckState Opposite(int second) {
    const Health health = history_.Known("i0") == Health::kGood ? Health::kBad : Health::kGood;
    return Answer("i0", 1, health, absl::Seconds(second));
  }
  void Show(int second) { Record("i0", Opposite(second), absl::Seconds(second)); }
  void Hold(int second) {
    HealthChanges changes;
    changes.kept_back["i0"] = Opposite(second);
    Apply(changes, absl::Seconds(second));
  }
};

TEST_F(CountedFlapsHistoryTest, TheFifthChangeWithinAMinuteMustNotBeShown) {
  for (const int second : {4, 5, 6, 7}) Show(second);
  EXPECT_EQ(history_.violation(), "");
  Show(63);
  EXPECT_THAT(history_.violation(), HasSubstr("at 1m3s, and did so at 4s with 3 changes in between"));
}

TEST_F(CountedFlapsHistoryTest, ALaterMinuteShowsSevenChangesAtMost) {
  for (const int second : {4, 500, 557, 558, 559, 560, 561, 562, 563}) Show(second);
  EXPECT_EQ(history_.violation(), "");
  Show(564);
  EXPECT_THAT(history_.violation(), HasSubstr("with 6 changes in between"));
}

TEST_F(CountedFlapsHistoryTest, FromLevel15TheThirdRecoveryMustWait) {
  history_.OnOnlyRecoveriesWait(absl::Seconds(3));
  for (const int second : {4, 5, 6, 7, 8}) Show(second);
  EXPECT_EQ(history_.violation(), "");
  Show(9);
  EXPECT_THAT(history_.violation(), HasSubstr("is shown to recover 3 times"));
}

TEST_F(CountedFlapsHistoryTest, FromLevel15AFailureMustNotBeHeld) {
  history_.OnOnlyRecoveriesWait(absl::Seconds(3));
  for (const int second : {4, 5, 6, 7}) Show(second);
  Hold(8);
  EXPECT_THAT(history_.violation(), HasSubstr("a failure of instance i0 is held"));
}

TEST_F(CountedFlapsHistoryTest, TheFifthChangeMayBeHeld) {
  for (const int second : {4, 5, 6, 7}) Show(second);
  Hold(8);
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(CountedFlapsHistoryTest, ARecoveryMustNotBeHeld) {
  Show(4);
  Hold(7);
  EXPECT_THAT(history_.violation(), HasSubstr("is held after only 1 changes"));
}

TEST_F(CountedFlapsHistoryTest, AQuietTimeFromBeforeTheRiseMayHoldARecovery) {
  Show(3);
  Hold(7);
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(HealthHistoryTest, FailuresAreHeldBackWhenTooFewWouldBeLeft) {
  Record("i0", Answer("i0", 1, Health::kBad, absl::Seconds(4)));
  Record("i1", Answer("i1", 1, Health::kBad, absl::Seconds(4)));
  Record("i2", Answer("i2", 1, Health::kBad, absl::Seconds(4)), absl::Seconds(5), /*held=*/true);
  EXPECT_EQ(history_.violation(), "");
  EXPECT_EQ(history_.held(), 1);
  Record("i3", Answer("i3", 1, Health::kBad, absl::Seconds(4)));
  EXPECT_THAT(history_.violation(), HasSubstr("instance i3 is shown as failed"));
}

class LastResortHistoryTest : public HealthHistoryTest {
 protected:
  // Instances i0 to i2 have failed, and i3 is good.
  LastResortHistoryTest() {
    HealthChanges changes;
    changes.plan = history_.plan();
    ++changes.plan->epoch;
    changes.plan->last_resort = true;
    Apply(changes, absl::Seconds(3));
    for (int i = 0; i < 3; ++i)
      Record(Id(i), Answer(Id(i), 1, Health::kBad, absl::Seconds(4)), absl::Seconds(4));
  }
  // Fails i3, and holds the instances from `first_held` on.
  HealthChanges LastFailure(int first_held) {
    HealthChanges changes;
    for (int i = first_held; i < 3; ++i) changes.instances[Id(i)] = CheckedInstance{1, Shown(Id(i)), true};
    changes.instances["i3"] = CheckedInstance{1, Answer("i3", 1, Health::kBad, absl::Seconds(5)), true};
    return changes;
  }
  CheckState Shown(const std::string& id) const { return history_.instances().at(id).check; }
};

TEST_F(LastResortHistoryTest, TheLastFailureHoldsAllRecentFailures) {
  Apply(LastFailure(0), absl::Seconds(5));
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(LastResortHistoryTest, ARecentFailureMustNotBeLeftOut) {
  Apply(LastFailure(1), absl::Seconds(5));
  EXPECT_THAT(history_.violation(), HasSubstr("instance i0 is not held"));
}

TEST_F(LastResortHistoryTest, AnOldFailureMayBeLeftOut) {
  Apply(LastFailure(3), absl::Seconds(65));
  EXPECT_EQ(history_.violation(), "");
}

TEST_F(LastResortHistoryTest, NoInstanceIsHeldBesideAGoodOne) {
  Record("i2", Shown("i2"), absl::Seconds(5), /*held=*/true);
  EXPECT_THAT(history_.violation(), HasSubstr("instance i2 is held beside a good one"));
}

TEST_F(LastResortHistoryTest, AClosedPortIsNotHeld) {
  Apply(LastFailure(0), absl::Seconds(5));
  CheckState closed = Shown("i0");
  closed.port_closed = true;
  Record("i0", closed, absl::Seconds(6), /*held=*/true);
  EXPECT_THAT(history_.violation(), HasSubstr("its port is closed"));
}

TEST_F(LastResortHistoryTest, ADeregistrationBeginsNoHold) {
  HealthChanges changes = LastFailure(0);
  changes.instances["i3"].reset();
  Apply(changes, absl::Seconds(5));
  EXPECT_THAT(history_.violation(), HasSubstr("is held without a mass failure"));
}

TEST_F(LastResortHistoryTest, AHoldDoesNotEndEarly) {
  Apply(LastFailure(0), absl::Seconds(5));
  Record("i0", Shown("i0"), absl::Minutes(14));
  EXPECT_THAT(history_.violation(), HasSubstr("instance i0 is not held"));
}

TEST_F(HealthHistoryTest, WhereSomethingWasAppliedThatNobodyToldOfNothingIsJudged) {
  history_.OnMemberStart(revision_ + 1);
  EXPECT_TRUE(history_.incomplete());
  Plan(9, 2, absl::Seconds(4));
  EXPECT_EQ(history_.violation(), "");
}

}  // namespace
}  // namespace cairn::sim
