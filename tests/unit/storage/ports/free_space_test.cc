#include "storage/ports/free_space.h"

#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;

TEST(FreeSpaceTest, TheMarkFitsTheVolume) {
  EXPECT_EQ(FreeSpaceMark(1000 * kGiB), 2 * kGiB);
  EXPECT_EQ(FreeSpaceMark(20 * kGiB), kGiB);
  EXPECT_EQ(FreeSpaceMark(kGiB), 64 * kMiB);
  EXPECT_EQ(FreeSpaceMark(96 * kMiB), 32 * kMiB);
}

TEST(FreeSpaceTest, ASnapshotLeavesWhatAMemberNeedsToLive) {
  EXPECT_EQ(SpareForSnapshot(1000 * kGiB), 64 * kMiB);
  EXPECT_EQ(SpareForSnapshot(96 * kMiB), 32 * kMiB);
}

}  // namespace
}  // namespace cairn::storage
