#include "server/core/node/log_cutter.h"

#include <optional>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using raft::LogIndex;

constexpr LogCutOptions kSmall{
    .entries = 100, .bytes = 10'000, .keep_entries = 50, .keep_bytes = 5'000, .max_held_bytes = 100'000};

std::optional<LogIndex> Cut(uint64_t first, uint64_t last, uint64_t flushed, uint64_t bytes,
                            std::optional<uint64_t> held = std::nullopt) {
  LogExtent view{LogIndex(first), LogIndex(last), LogIndex(flushed), bytes, std::nullopt};
  if (held.has_value()) view.held = LogIndex(*held);
  return NextLogCut(view, kSmall);
}

TEST(LogCutterTest, CutsInLargeStepsAndKeepsSomeBehind) {
  EXPECT_EQ(Cut(1, 149, 149, 149), std::nullopt);
  EXPECT_EQ(Cut(1, 150, 150, 150), LogIndex(100));
  EXPECT_EQ(Cut(101, 249, 249, 149), std::nullopt);
  EXPECT_EQ(Cut(101, 250, 250, 150), LogIndex(200));
}

TEST(LogCutterTest, NeverBeyondWhatACrashLeavesOfTheState) {
  EXPECT_EQ(Cut(1, 1'000, 149, 1'000), std::nullopt);
  EXPECT_EQ(Cut(1, 1'000, 160, 1'000), LogIndex(110));
  EXPECT_EQ(Cut(1, 1'000, 0, 1'000), std::nullopt);
}

TEST(LogCutterTest, FewLargeEntriesAreCutByTheirBytesAndFewerAreKept) {
  // 1,000 bytes each: 5 are kept, a step is 10.
  EXPECT_EQ(Cut(1, 14, 14, 14'000), std::nullopt);
  EXPECT_EQ(Cut(1, 15, 15, 15'000), LogIndex(10));
}

TEST(LogCutterTest, WaitsForWhoeverNeedsTheEntriesUntilTheyAreTooMany) {
  EXPECT_EQ(Cut(1, 1'000, 1'000, 1'000, 120), LogIndex(120));
  EXPECT_EQ(Cut(1, 1'000, 1'000, 1'000, 40), std::nullopt);
  EXPECT_EQ(Cut(1, 1'000, 1'000, 100'001, 40), LogIndex(951));  // 100 bytes each: 49 are kept
}

TEST(LogCutterTest, AnEmptyLogIsLeftAlone) { EXPECT_EQ(Cut(51, 50, 50, 0), std::nullopt); }

}  // namespace
}  // namespace cairn::server
