#include "server/core/guard/integrity_scan.h"

#include "gtest/gtest.h"
#include "tests/unit/server/core/guard/guard_kernel.h"

namespace cairn::server {
namespace {

class IntegrityScanTest : public testing::Test {
 protected:
  void Begin() {
    scan_ = std::make_unique<IntegrityScan>(IntegrityScanOptions(), kernel_, log_);
    scan_->Start();
  }
  void Pass(absl::Duration time) { kernel_.fake_loop().Advance(time); }
  void Finds(int64_t next, uint64_t events, absl::Status status = {}, bool end = false) {
    storage::CheckedEvents found;
    found.next = {storage::Revision(next), 0};
    found.events = events;
    found.bytes = events * 100;
    found.status = std::move(status);
    found.end = end;
    kernel_.fake_store().checks.push_back(found);
  }
  void LogHas(uint64_t next, uint64_t entries, absl::Status status = {}, bool end = false) {
    storage::CheckedEntries found;
    found.next = raft::LogIndex(next);
    found.entries = entries;
    found.status = std::move(status);
    found.end = end;
    kernel_.log_checks.push_back(found);
  }

  GuardKernel kernel_;
  LinesLogger log_;
  std::unique_ptr<IntegrityScan> scan_;
};

TEST_F(IntegrityScanTest, GoesOverAllEventsSlowlyThenHashesWhatIsLive) {
  Begin();
  Finds(100, 50);
  Finds(200, 60);
  Finds(300, 70, {}, true);
  kernel_.hash = 77;
  Pass(absl::Minutes(59));
  EXPECT_TRUE(kernel_.fake_store().looks.empty());
  Pass(absl::Minutes(1));
  EXPECT_EQ(kernel_.fake_store().looks.size(), 1u);
  Pass(absl::Milliseconds(250));
  EXPECT_EQ(kernel_.fake_store().looks.size(), 2u);
  Pass(absl::Milliseconds(250));
  ASSERT_EQ(kernel_.fake_store().looks.size(), 3u);
  EXPECT_EQ(kernel_.fake_store().looks[2].main.value(), 200);
  EXPECT_EQ(scan_->report().passes, 1u);
  EXPECT_EQ(scan_->report().events, 180u);
  EXPECT_EQ(scan_->report().bytes, 18000u);
  EXPECT_EQ(scan_->report().hash, 77u);
  EXPECT_FALSE(scan_->Problem().has_value());
}

TEST_F(IntegrityScanTest, OnePassADay) {
  Begin();
  Pass(absl::Hours(1));
  EXPECT_EQ(scan_->report().passes, 1u);
  Pass(absl::Hours(23));
  EXPECT_EQ(scan_->report().passes, 1u);
  Pass(absl::Hours(1));
  EXPECT_EQ(scan_->report().passes, 2u);
}

TEST_F(IntegrityScanTest, DamageIsReportedAndIsPastOnceTheStateIsReplaced) {
  Begin();
  Finds(100, 50, absl::DataLossError("checksum"));
  Pass(absl::Hours(1));
  ASSERT_EQ(kernel_.damages.size(), 1u);
  EXPECT_TRUE(absl::IsDataLoss(kernel_.damages[0]));
  EXPECT_EQ(log_.Count("damaged"), 1);
  EXPECT_TRUE(scan_->Problem().has_value());
  EXPECT_EQ(scan_->report().passes, 1u);
  scan_->Tick();
  EXPECT_TRUE(scan_->Problem().has_value());
  kernel_.snapshots_installed = 1;
  scan_->Tick();
  EXPECT_FALSE(scan_->Problem().has_value());
  Pass(absl::Hours(1));
  EXPECT_EQ(scan_->report().passes, 2u);
}

// The index has a key of which the engine has nothing (any more): every record that is there may be sound.
TEST_F(IntegrityScanTest, WhatHashKvMissesIsDamage) {
  Begin();
  kernel_.hash_error = ClientError::kCorrupt;
  Pass(absl::Hours(1));
  ASSERT_EQ(kernel_.damages.size(), 1u);
  EXPECT_TRUE(absl::IsDataLoss(kernel_.damages[0]));
  EXPECT_TRUE(scan_->Problem().has_value());
}

TEST_F(IntegrityScanTest, GoesOverTheLogLast) {
  Begin();
  LogHas(60, 50);
  LogHas(70, 10, {}, true);
  Pass(absl::Hours(1));
  EXPECT_EQ(kernel_.log_looks, std::vector{raft::LogIndex(0)});
  EXPECT_EQ(scan_->report().passes, 0u);
  Pass(absl::Milliseconds(250));
  EXPECT_EQ(kernel_.log_looks, (std::vector{raft::LogIndex(0), raft::LogIndex(60)}));
  EXPECT_EQ(scan_->report().passes, 1u);
  EXPECT_EQ(scan_->report().log_entries, 60u);
}

// The state has what stood there.
TEST_F(IntegrityScanTest, DamageInTheLogIsToldAndNoReasonToBeRebuilt) {
  Begin();
  LogHas(60, 50, absl::DataLossError("checksum"));
  Pass(absl::Hours(1));
  EXPECT_EQ(log_.Count("the log is damaged"), 1);
  EXPECT_TRUE(kernel_.damages.empty());
  EXPECT_FALSE(scan_->Problem().has_value());
  EXPECT_EQ(scan_->report().passes, 1u);
}

// A large store that is not in memory.
TEST_F(IntegrityScanTest, WhatHashKvFindsCountsHoweverLongItTakes) {
  Begin();
  kernel_.hash_error = ClientError::kCorrupt;
  kernel_.hash_takes = absl::Minutes(6);
  Pass(absl::Hours(1) + absl::Minutes(6));
  EXPECT_EQ(kernel_.damages.size(), 1u);
  EXPECT_EQ(scan_->report().passes, 1u);
}

TEST_F(IntegrityScanTest, AMemberInQuarantineFindsNoFurtherDamage) {
  Begin();
  kernel_.hash_error = ClientError::kCorrupt;
  kernel_.quarantine = "the state differs";
  Pass(absl::Hours(1));
  EXPECT_TRUE(kernel_.damages.empty());
  EXPECT_FALSE(scan_->Problem().has_value());
}

TEST_F(IntegrityScanTest, DamageThatCannotBeMendedIsLookedAtAgainAndTold) {
  Begin();
  kernel_.rebuildable = absl::FailedPreconditionError("nobody has a copy");
  Finds(100, 50, absl::DataLossError("checksum"));
  Pass(absl::Hours(1));
  EXPECT_EQ(log_.Count("goes on with its damaged data"), 1);
  Finds(100, 50, absl::DataLossError("checksum"));
  Pass(absl::Hours(1));
  EXPECT_EQ(kernel_.damages.size(), 2u);
  Pass(absl::Hours(1));
  EXPECT_FALSE(scan_->Problem().has_value());
}

TEST_F(IntegrityScanTest, APassOverAStateThatWasReplacedCountsForNothing) {
  Begin();
  Finds(100, 50);
  Pass(absl::Hours(1));
  EXPECT_TRUE(scan_->report().running);
  kernel_.snapshots_installed = 1;
  scan_->Tick();
  EXPECT_FALSE(scan_->report().running);
  Pass(absl::Hours(1));
  EXPECT_EQ(scan_->report().passes, 1u);
  EXPECT_EQ(scan_->report().events, 0u);
}

TEST_F(IntegrityScanTest, AStoreThatWasReplacedIsBegunAnew) {
  Begin();
  Finds(100, 50);
  Pass(absl::Hours(1));
  kernel_.fake_store().answers_looks = false;  // it goes before it answers
  Pass(absl::Milliseconds(250));
  ASSERT_EQ(kernel_.fake_store().looks.size(), 2u);
  kernel_.fake_store().answers_looks = true;
  Pass(absl::Minutes(5));
  ASSERT_GE(kernel_.fake_store().looks.size(), 3u);
  EXPECT_EQ(kernel_.fake_store().looks[2].main.value(), 0);
  EXPECT_EQ(scan_->report().passes, 1u);
}

}  // namespace
}  // namespace cairn::server
