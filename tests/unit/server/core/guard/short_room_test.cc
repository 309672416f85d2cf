// What a member does before its memory, its disk or its quota ends.
#include <memory>

#include "gtest/gtest.h"
#include "server/core/guard/guard.h"
#include "storage/ports/free_space.h"
#include "tests/unit/server/core/guard/guard_kernel.h"

namespace cairn::server {
namespace {

// The quota and the memory limit are both 100 of these.
constexpr uint64_t kHundredth = 10 << 20;

class ShortRoomTest : public testing::Test {
 protected:
  void Begin(bool is_soft = true) {
    GuardOptions options;
    options.quota_backend_bytes = 100 * kHundredth;
    options.auto_compaction.is_soft = is_soft;
    options.memory = {[this] { return memory_; }, [] { return 100 * kHundredth; }};
    store_.at = storage::Revision(8000);
    guard_ = std::make_unique<Guard>(options, kernel_, volume_, log_);
    guard_->Start();
    Pass();
  }
  void Pass() { kernel_.fake_loop().Advance(absl::Seconds(1)); }
  // Both are percentages of the limit.
  void UseMemory(uint64_t all, uint64_t of_state) {
    memory_ = all * kHundredth;
    store_.estimates.memory_bytes = of_state * kHundredth;
    Pass();
  }
  ClientError OfLimitedUser(uint64_t history_percent = 0, uint64_t cost = 300) const {
    return guard_->RefusalOfLimitedUser(cost, history_percent * kHundredth);
  }

  GuardKernel kernel_;
  GuardStore& store_ = kernel_.fake_store();
  LinesLogger log_;
  std::shared_ptr<FakeVolume> volume_ = std::make_shared<FakeVolume>();
  uint64_t memory_ = 0;
  std::unique_ptr<Guard> guard_;
};

TEST_F(ShortRoomTest, AGrowingStateIsWarnedOfAndStoppedBeforeTheMemoryEnds) {
  Begin();
  UseMemory(76, 60);
  EXPECT_EQ(log_.Count("nears its memory limit"), 1);
  UseMemory(85, 69);
  EXPECT_EQ(OfLimitedUser(), ClientError::kOk);
  UseMemory(88, 72);
  EXPECT_EQ(OfLimitedUser(), ClientError::kRoomIsReserved);
  EXPECT_EQ(guard_->Admit(300), ClientError::kOk);
  UseMemory(90, 74);
  EXPECT_EQ(guard_->Admit(300), ClientError::kNoSpace);
  EXPECT_TRUE(kernel_.NoSpace());
  // The allocator keeps what the state has freed.
  UseMemory(90, 50);
  EXPECT_FALSE(kernel_.NoSpace());
  EXPECT_EQ(guard_->Admit(300), ClientError::kOk);
  UseMemory(90, 70);
  EXPECT_FALSE(kernel_.NoSpace());
  UseMemory(91, 75);
  EXPECT_TRUE(kernel_.NoSpace());
  EXPECT_EQ(log_.Count("nears its memory limit"), 1);
}

TEST_F(ShortRoomTest, SlowDeletionsEndTheAlarmAtTheVeryEndOfTheMemory) {
  Begin();
  UseMemory(85, 69);
  UseMemory(99, 74);
  EXPECT_TRUE(kernel_.NoSpace());
  for (int step = 0; step < 20; ++step) {
    store_.estimates.memory_bytes -= kHundredth / 2;
    Pass();
  }
  EXPECT_FALSE(kernel_.NoSpace());
  UseMemory(99, 70);
  EXPECT_TRUE(kernel_.NoSpace());
}

TEST_F(ShortRoomTest, BuffersAloneStopNoWrite) {
  Begin();
  for (const uint64_t all : {86, 97, 92, 60}) {
    UseMemory(all, 10);
    EXPECT_EQ(guard_->Admit(300), ClientError::kOk) << all;
    EXPECT_EQ(OfLimitedUser(), ClientError::kOk) << all;
  }
}

TEST_F(ShortRoomTest, ADeletionMustFitIntoTheMemoryUnlessItIsSmall) {
  Begin();
  UseMemory(90, 70);
  EXPECT_TRUE(guard_->HasMemoryFor({.deleted_keys = 3'000'000}));
  EXPECT_TRUE(guard_->HasMemoryFor({.deleted_keys = 200'000, .answer_bytes = 2 * kHundredth}));
  EXPECT_FALSE(guard_->HasMemoryFor({.deleted_keys = 200'000, .answer_bytes = 4 * kHundredth}));
  EXPECT_TRUE(guard_->NeedsRoomSoon());
  UseMemory(99, 70);
  EXPECT_FALSE(guard_->HasMemoryFor({.deleted_keys = 3'000'000}));
  EXPECT_TRUE(guard_->HasMemoryFor({.deleted_keys = 100'000, .answer_bytes = 1'500'000}));
}

TEST_F(ShortRoomTest, AnObserversMemoryStopsOnlyItsOwnClients) {
  kernel_.observes = true;
  store_.members.voters = {raft::NodeId(2)};
  store_.estimates.history_memory_bytes = 20 * kHundredth;
  Begin();
  UseMemory(85, 60);
  UseMemory(95, 70);
  EXPECT_EQ(guard_->Admit(300), ClientError::kNoSpace);
  EXPECT_FALSE(kernel_.NoSpace());
  EXPECT_EQ(store_.compacted.value(), 0);
}

TEST_F(ShortRoomTest, AFollowerGivesUpHistoryForItsMemoryOrItsDisk) {
  kernel_.leader_is = raft::NodeId(2);
  store_.estimates = {.history_bytes = 10 * kHundredth, .history_memory_bytes = 10 * kHundredth};
  Begin();
  UseMemory(70, 20);
  EXPECT_EQ(store_.compacted.value(), 0);
  UseMemory(76, 20);
  EXPECT_EQ(store_.compacted.value(), 4000);
  UseMemory(10, 10);
  volume_->space.free_bytes = storage::EnoughSpaceMark(volume_->space.total_bytes) + 9 * kHundredth;
  Pass();
  Pass();
  EXPECT_EQ(store_.compacted.value(), 4000) << "history is small beside the room until the alarm";
  store_.estimates.history_bytes = 20 * kHundredth;
  Pass();
  EXPECT_EQ(store_.compacted.value(), 6000);
  EXPECT_EQ(log_.Count("the disk fills up"), 1);
  EXPECT_FALSE(kernel_.NoSpace());
}

TEST_F(ShortRoomTest, AHardRetentionKeepsHistoryAndStopsTheUserThatHasMadeIt) {
  store_.estimates = {.history_bytes = 80 * kHundredth, .history_memory_bytes = 10 * kHundredth};
  Begin(/*is_soft=*/false);
  store_.disk = 89 * kHundredth;
  UseMemory(80, 20);
  EXPECT_EQ(OfLimitedUser(80), ClientError::kOk);
  store_.disk = 91 * kHundredth;
  Pass();
  EXPECT_EQ(OfLimitedUser(80), ClientError::kHistoryLimit);
  EXPECT_EQ(OfLimitedUser(80, /*cost=*/0), ClientError::kHistoryLimit);
  EXPECT_EQ(OfLimitedUser(4), ClientError::kOk);
  store_.disk = 96 * kHundredth;
  Pass();
  EXPECT_EQ(OfLimitedUser(4), ClientError::kRoomIsReserved);
  EXPECT_EQ(OfLimitedUser(4, /*cost=*/0), ClientError::kOk);
  EXPECT_EQ(guard_->Admit(300), ClientError::kOk);
  EXPECT_EQ(store_.compacted.value(), 0);
}

TEST_F(ShortRoomTest, WritesGoOnWhileHistoryHasYetToGo) {
  kernel_.leader_is = raft::NodeId(2);
  Begin();
  store_.estimates.history_bytes = store_.disk = 120 * kHundredth;
  Pass();
  EXPECT_EQ(guard_->Admit(300), ClientError::kOk);
  EXPECT_EQ(OfLimitedUser(120), ClientError::kOk);
  store_.estimates.history_bytes = store_.disk = 151 * kHundredth;
  Pass();
  EXPECT_TRUE(kernel_.NoSpace());
}

}  // namespace
}  // namespace cairn::server
