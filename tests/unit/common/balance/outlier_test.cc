#include "common/balance/outlier.h"

#include <string>
#include <vector>

#include "common/balance/random.h"
#include "gtest/gtest.h"

namespace cairn::balance {
namespace {

constexpr absl::Duration kSecond = absl::Seconds(1);

class OutlierTest : public ::testing::Test {
 protected:
  explicit OutlierTest(const OutlierOptions& options = {}) : detector_(options) {}

  void Keep(int count) {
    ids_.clear();
    for (int i = 0; i < count; ++i) ids_.push_back("i" + std::to_string(i));
    detector_.Keep(ids_, now_);
  }
  // True: one of them ejected it.
  bool Fail(const std::string& id, int times = 5) {
    bool ejected = false;
    for (int i = 0; i < times; ++i) ejected |= detector_.Report(id, false, now_);
    return ejected;
  }
  void Requests(const std::string& id, int succeeded, int failed) {
    // Mixed, so that there are never five failures in a row while successes are left.
    for (; succeeded + failed > 0;) {
      for (int i = 0; i < 4 && failed > 0; ++i, --failed) detector_.Report(id, false, now_);
      if (succeeded > 0) detector_.Report(id, true, now_), --succeeded;
    }
  }
  // How long it is ejected from now on; up to an hour, second by second.
  absl::Duration EjectedFor(const std::string& id) {
    const absl::Duration begin = now_;
    while (detector_.ejected(id) && now_ - begin < absl::Hours(1)) {
      now_ += kSecond;
      detector_.Advance(now_);
    }
    return now_ - begin;
  }
  void Pass(absl::Duration time) {
    for (const absl::Duration end = now_ + time; now_ < end;) {
      now_ += kSecond;
      detector_.Advance(now_);
    }
  }

  OutlierDetector detector_;
  std::vector<std::string> ids_;
  absl::Duration now_ = absl::Seconds(1000);
};

TEST_F(OutlierTest, FiveFailuresInARowEject) {
  Keep(3);
  EXPECT_FALSE(Fail("i1", 4));
  EXPECT_TRUE(Fail("i1", 1));
  EXPECT_TRUE(detector_.ejected("i1"));
  EXPECT_FALSE(detector_.ejected("i0"));
  EXPECT_EQ(detector_.ejected_count(), 1);
}

TEST_F(OutlierTest, ASuccessBetweenBeginsTheRowAnew) {
  Keep(3);
  Fail("i1", 4);
  detector_.Report("i1", true, now_);
  EXPECT_FALSE(Fail("i1", 4));
  EXPECT_FALSE(detector_.ejected("i1"));
}

TEST_F(OutlierTest, TheOnlyOneIsNeverEjected) {
  Keep(1);
  EXPECT_FALSE(Fail("i0", 100));
}

TEST_F(OutlierTest, AtMostHalfAreEjectedAtATime) {
  Keep(7);
  int ejected = 0;
  for (const std::string& id : ids_) ejected += Fail(id);
  EXPECT_EQ(ejected, 3);
  EXPECT_EQ(detector_.ejected_count(), 3);
  EXPECT_FALSE(Fail("i6", 50));
}

TEST_F(OutlierTest, OneMayBeEjectedHoweverSmallTheShare) {
  detector_ = OutlierDetector({.largest_share = 0.01});
  Keep(5);
  EXPECT_TRUE(Fail("i0"));
  EXPECT_FALSE(Fail("i1"));
}

TEST_F(OutlierTest, NobodyIsEjectedWhenTheListShrankBelowTheShare) {
  Keep(8);
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(Fail(ids_[i]));
  Keep(5);  // four of five are ejected already
  EXPECT_EQ(detector_.ejected_count(), 4);
  EXPECT_FALSE(Fail("i4", 50));
}

TEST_F(OutlierTest, AnEjectionEndsAfterItsTime) {
  Keep(3);
  Fail("i1");
  EXPECT_FALSE(detector_.Advance(now_ + absl::Seconds(29)));
  EXPECT_EQ(detector_.next_change(), now_ + absl::Seconds(30));
  EXPECT_TRUE(detector_.Advance(now_ + absl::Seconds(30)));
  EXPECT_FALSE(detector_.ejected("i1"));
  EXPECT_EQ(detector_.ejected_count(), 0);
}

TEST_F(OutlierTest, EjectionsGrowUpToALimit) {
  Keep(3);
  for (const int seconds : {30, 60, 90, 120, 150, 180, 210, 240, 270, 300, 300, 300}) {
    ASSERT_TRUE(Fail("i1"));
    EXPECT_EQ(EjectedFor("i1"), absl::Seconds(seconds));
  }
}

TEST_F(OutlierTest, TimeInUseShortensTheNextEjection) {
  Keep(3);
  for (int i = 0; i < 3; ++i) {
    Fail("i1");
    EjectedFor("i1");
  }
  Pass(absl::Seconds(25));  // two whole intervals: the third step becomes the first
  Fail("i1");
  EXPECT_EQ(EjectedFor("i1"), absl::Seconds(60));
  Pass(absl::Hours(1));
  Fail("i1");
  EXPECT_EQ(EjectedFor("i1"), absl::Seconds(30));
}

TEST_F(OutlierTest, RequestsFromBeforeTheEjectionDoNotCount) {
  Keep(3);
  Fail("i1");
  Fail("i1", 100);
  EjectedFor("i1");
  EXPECT_FALSE(Fail("i1", 4));
}

TEST_F(OutlierTest, WhoIsNotInTheListIsNotCounted) {
  Keep(3);
  EXPECT_FALSE(Fail("stranger", 100));
  EXPECT_FALSE(detector_.ejected("stranger"));
}

TEST_F(OutlierTest, ANewListKeepsWhatIsKnownOfThoseThatStay) {
  Keep(4);
  Fail("i0");
  Fail("i1");
  Fail("i2", 4);
  detector_.Keep({"i0", "i2", "i9", "i8"}, now_);
  EXPECT_TRUE(detector_.ejected("i0"));
  EXPECT_EQ(detector_.ejected_count(), 1);
  EXPECT_TRUE(Fail("i2", 1));
  Keep(4);
  EXPECT_FALSE(detector_.ejected("i1")) << "it was gone: its past is forgotten";
}

TEST_F(OutlierTest, AnEmptyListHasNothingToDo) {
  Keep(3);
  Keep(0);
  EXPECT_EQ(detector_.next_change(), absl::InfiniteDuration());
  EXPECT_FALSE(detector_.Advance(now_ + absl::Hours(1)));
}

TEST_F(OutlierTest, ARateFarBelowTheMeanEjectsAtTheEndOfTheInterval) {
  Keep(10);
  for (const std::string& id : ids_) Requests(id, id == "i3" ? 60 : 99, id == "i3" ? 40 : 1);
  EXPECT_EQ(detector_.ejected_count(), 0);
  EXPECT_FALSE(detector_.Advance(now_ + absl::Seconds(9)));
  EXPECT_TRUE(detector_.Advance(now_ + absl::Seconds(10)));
  EXPECT_TRUE(detector_.ejected("i3"));
  EXPECT_EQ(detector_.ejected_count(), 1);
}

TEST_F(OutlierTest, WhenAllFailAlikeNobodyIsEjectedForItsRate) {
  Keep(10);
  for (const std::string& id : ids_) Requests(id, 50, 50);
  EXPECT_FALSE(detector_.Advance(now_ + absl::Seconds(10)));
}

TEST_F(OutlierTest, RatesOfFewRequestsOrFewEndpointsDoNotCount) {
  Keep(10);
  for (const std::string& id : ids_)
    Requests(id, id == "i3" ? 60 : 99, id == "i3" ? 39 : 1);  // 99 of the 100 it needs
  EXPECT_FALSE(detector_.Advance(now_ += absl::Seconds(10)));
  Keep(4);
  for (const std::string& id : ids_) Requests(id, id == "i3" ? 20 : 200, id == "i3" ? 80 : 0);
  EXPECT_FALSE(detector_.Advance(now_ += absl::Seconds(10)));
}

TEST_F(OutlierTest, AnIntervalForgetsTheOneBefore) {
  Keep(10);
  for (const std::string& id : ids_) Requests(id, id == "i3" ? 30 : 50, id == "i3" ? 20 : 0);
  EXPECT_FALSE(detector_.Advance(now_ += absl::Seconds(10)));
  for (const std::string& id : ids_) Requests(id, id == "i3" ? 30 : 50, id == "i3" ? 20 : 0);
  EXPECT_FALSE(detector_.Advance(now_ += absl::Seconds(10)));
}

TEST_F(OutlierTest, SwitchedOffNothingEjects) {
  detector_ = OutlierDetector({.consecutive_failures = 0, .success_rate_requests = 0});
  Keep(10);
  EXPECT_FALSE(Fail("i3", 1000));
  for (const std::string& id : ids_) Requests(id, 1000, 0);
  EXPECT_FALSE(detector_.Advance(now_ + absl::Seconds(10)));
}

TEST_F(OutlierTest, WhateverHappensTheShareIsKept) {
  Random random(12);
  Keep(9);
  for (int i = 0; i < 200'000; ++i) {
    now_ += absl::Milliseconds(random.Below(100));
    detector_.Advance(now_);
    detector_.Report(ids_[random.Below(ids_.size())], random.Below(10) < 3, now_);
    ASSERT_LE(detector_.ejected_count(), 4);
    ASSERT_GT(detector_.next_change(), now_);
  }
}

}  // namespace
}  // namespace cairn::balance
