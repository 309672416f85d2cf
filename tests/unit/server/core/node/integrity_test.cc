#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using IntegrityTest = PartsTest;

TEST_F(IntegrityTest, AMemberInTheMinorityIsQuarantinedAndRaisesItsAlarm) {
  Follow(kTwo);
  DisagreeAt(64, 1, 2, 2);
  EXPECT_THAT(outside_.events, testing::ElementsAre("quarantined"));
  EXPECT_EQ(*Propose(Put()), ClientError::kCorrupt);
  integrity_.TendAlarm();
  integrity_.TendAlarm();
  EXPECT_EQ(commands_.proposals().waiting(), 1U);
  integrity_.EndQuarantine();
  EXPECT_FALSE(Propose(Put())->has_value());
}

TEST_F(IntegrityTest, WritesStopIfNoMajorityAgrees) {
  DisagreeAt(64, 1, 2, 3);
  EXPECT_THAT(outside_.events, testing::ElementsAre("writes stopped"));
  EXPECT_FALSE(integrity_.quarantined());
  EXPECT_EQ(*Propose(Put()), ClientError::kCorrupt);
}

TEST_F(IntegrityTest, DamageLeadsToQuarantineOnlyIfALeaderCanRebuildTheMember) {
  EXPECT_TRUE(absl::IsFailedPrecondition(integrity_.ReportDamage(absl::DataLossError("rot"))));
  EXPECT_FALSE(integrity_.quarantined());
  Follow(kTwo);
  EXPECT_TRUE(integrity_.ReportDamage(absl::DataLossError("rot")).ok());
  EXPECT_THAT(integrity_.GetStatus().quarantine, testing::HasSubstr("rot"));
}

}  // namespace
}  // namespace cairn::server
