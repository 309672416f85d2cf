// The writer and the reader of bbolt's files. tests/integration/etcd_files checks both against etcd.
#include <string>

#include "absl/strings/str_format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/recovery/etcd_file_builder.h"

namespace cairn::storage {
namespace {

using testing::HasSubstr;

// Long keys fill a branch with four children, so a few rows make a deep tree.
BoltBuckets DeepBucket(int rows) {
  BoltBuckets buckets = {{"deep", {}}};
  for (int row = 0; row < rows; ++row) buckets["deep"][absl::StrFormat("%0900d", row)] = "v";
  return buckets;
}

std::string ErrorOfReading(const std::string& bytes) {
  const absl::Status status = BoltScratch().Read(bytes).status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  return std::string(status.message());
}

TEST(BoltTest, TreesOfEveryShapeAreReadBackAndNoBranchHasOneChild) {
  const BoltScratch scratch;
  for (int rows = 0; rows < 100; ++rows) {
    const BoltBuckets buckets = DeepBucket(rows);
    const std::string bytes = BoltBytes(buckets);
    EXPECT_TRUE(scratch.Read(bytes).value() == buckets) << rows;
    for (const size_t page : PagesWith(bolt::kBranch, bytes)) {
      EXPECT_GE(LoadLittle32(bytes.data() + page * kTestPageBytes + 8) >> 16, 2u) << rows;
    }
  }
}

TEST(BoltTest, ValuesAroundAndAboveThePageSizeAreReadBack) {
  BoltBuckets buckets = {{"empty", {}}};
  for (const size_t size : {0, 1, 4056, 4057, 4096, 8152, 100'000, 3}) {
    buckets["sizes"][absl::StrFormat("%08d", size)] = std::string(size, 'x');
  }
  EXPECT_TRUE(BoltScratch().Read(BoltBytes(buckets)).value() == buckets);
}

TEST(BoltTest, TheSoundMetaPageWithTheHigherTransactionCounts) {
  const BoltScratch scratch;
  const BoltBuckets buckets = DeepBucket(1);
  for (const size_t page : {0, 1}) {
    std::string bytes = BoltBytes(buckets);
    char* meta = bytes.data() + page * kTestPageBytes;
    StoreLittle64(meta + bolt::kRootAt, 1000);
    StoreLittle64(meta + bolt::kTransactionAt, 9);
    EXPECT_TRUE(scratch.Read(bytes).value() == buckets) << "the checksum of the newer page is wrong";
    RenewMetaChecksum(&bytes, page);
    EXPECT_THAT(ErrorOfReading(bytes), HasSubstr("refers to page 1000"));
  }
}

TEST(BoltTest, ANewerFormatIsRefused) {
  std::string bytes = BoltBytes(DeepBucket(1));
  StoreLittle32(bytes.data() + kTestPageBytes + bolt::kVersionAt, 3);
  RenewMetaChecksum(&bytes, 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(BoltScratch().Open(bytes).status()));
}

TEST(BoltTest, ACycleOfPagesIsDamage) {
  std::string bytes = BoltBytes(DeepBucket(50));
  const std::vector<size_t> branches = PagesWith(bolt::kBranch, bytes);
  StoreLittle64(bytes.data() + branches.front() * kTestPageBytes + bolt::kPageHeaderBytes + 8,
                branches.back());
  EXPECT_THAT(ErrorOfReading(bytes), HasSubstr("occurs twice"));
}

TEST(BoltTest, EveryCutIsDamage) {
  const std::string bytes = BoltBytes(DeepBucket(5));
  for (size_t size = bolt::kMetaBytes; size < bytes.size(); size += size % 512 == 0 ? 32 : 512 - size % 512) {
    EXPECT_THAT(ErrorOfReading(bytes.substr(0, size)), HasSubstr("cut short")) << size;
  }
}

}  // namespace
}  // namespace cairn::storage
