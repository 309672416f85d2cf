#include "server/core/guard/orphaned_alarms.h"

#include "gtest/gtest.h"
#include "tests/unit/server/core/guard/guard_kernel.h"

namespace cairn::server {
namespace {

class OrphanedAlarmsTest : public testing::Test {
 protected:
  OrphanedAlarmsTest() {
    kernel_.members.emplace_back().id = kernel_.peers.emplace_back().id = raft::NodeId(2);
    kernel_.members[0].space_alarm = internal::AlarmChange::MEMBER;
    kernel_.fake_store().alarms.insert({2, etcdserverpb::NOSPACE});
  }

  bool StandsAfter(int seconds_away, int seconds_back) {
    for (int second = 0; second < seconds_away + seconds_back; ++second) {
      kernel_.peers[0].active = second >= seconds_away;
      orphans_.Tick();
    }
    return !kernel_.fake_store().alarms.empty();
  }

  GuardKernel kernel_;
  LinesLogger log_;
  OrphanedAlarms orphans_{kernel_, log_};
};

TEST_F(OrphanedAlarmsTest, PlainRestartsKeepTheAlarmButALoopOfCrashesEndsIt) {
  for (int restart = 0; restart < 5; ++restart) EXPECT_TRUE(StandsAfter(6, 30));
  EXPECT_TRUE(StandsAfter(6, 2));
  EXPECT_FALSE(StandsAfter(6, 2));
}

TEST_F(OrphanedAlarmsTest, TheAlarmOfAnOperatorOrOfAnUnknownAuthorStays) {
  for (const auto author : {internal::AlarmChange::OPERATOR, internal::AlarmChange::UNKNOWN}) {
    kernel_.members[0].space_alarm = author;
    EXPECT_TRUE(StandsAfter(60, 0));
  }
}

}  // namespace
}  // namespace cairn::server
