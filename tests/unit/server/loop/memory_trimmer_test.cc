#include "server/loop/memory_trimmer.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/fake_loop.h"

namespace cairn::server {
namespace {

class MemoryTrimmerTest : public testing::Test {
 protected:
  MemoryTrimmer::Memory FakeMemory() {
    return {[this] { return free_; },
            [this] {
              ++trims_;
              free_ = 0;
            },
            [this] { ++after_start_; }};
  }

  FakeLoop loop_;
  size_t free_ = 0;
  int trims_ = 0;
  int after_start_ = 0;
  std::unique_ptr<MemoryTrimmer> trimmer_ = std::make_unique<MemoryTrimmer>(loop_, FakeMemory());
};

TEST_F(MemoryTrimmerTest, LeavesALittleWhereItIs) {
  free_ = MemoryTrimmer::kWorthBytes - 1;
  loop_.Advance(10 * MemoryTrimmer::kInterval);
  EXPECT_EQ(trims_, 0);
}

TEST_F(MemoryTrimmerTest, TrimsWhatABurstLeavesWheneverThatIs) {
  for (int bursts = 1; bursts <= 3; ++bursts) {
    loop_.Advance(2 * MemoryTrimmer::kInterval);
    free_ = MemoryTrimmer::kWorthBytes;
    loop_.Advance(MemoryTrimmer::kInterval);
    EXPECT_EQ(trims_, bursts);
  }
}

TEST_F(MemoryTrimmerTest, ReleasesThePagesOfTheStartOnce) {
  EXPECT_EQ(after_start_, 0);
  loop_.Advance(10 * MemoryTrimmer::kInterval);
  EXPECT_EQ(after_start_, 1);
}

TEST_F(MemoryTrimmerTest, EndsWithItsOwner) {
  trimmer_.reset();
  EXPECT_EQ(loop_.pending_timers(), 0u);
  loop_.Advance(10 * MemoryTrimmer::kInterval);
  EXPECT_EQ(trims_, 0);
}

}  // namespace
}  // namespace cairn::server
