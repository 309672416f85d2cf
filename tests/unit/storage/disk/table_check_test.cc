#include "storage/disk/table_check.h"

#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "rocksdb/sst_file_writer.h"
#include "storage/disk/file_snapshot.h"
#include "storage/disk/gradual_delete.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

class TableCheckTest : public testing::Test {
 protected:
  void WriteTable(int rows, size_t value_bytes) {
    rocksdb::Options options;
    options.compression = rocksdb::kNoCompression;
    rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), options);
    ASSERT_TRUE(writer.Open(path_).ok());
    for (int row = 0; row < rows; ++row)
      ASSERT_TRUE(writer.Put(std::to_string(1'000'000 + row), std::string(value_bytes, 'v')).ok());
    ASSERT_TRUE(writer.Finish().ok());
  }

  TempDir directory_;
  const std::string path_ = directory_.path() + "/000009.sst";
};

TEST_F(TableCheckTest, TheChecksumIsThatOfTheWholeFile) {
  for (const auto& [rows, value_bytes] : {std::pair(1, 1), {1000, 300}, {10'000, 300}, {3, 1 << 20}}) {
    WriteTable(rows, value_bytes);
    EXPECT_EQ(ChecksumOfSoundTable(DefaultEnv(), path_).value(), FileChecksum(DefaultEnv(), path_).value());
  }
}

TEST_F(TableCheckTest, ADamagedOrShortTableHasNoChecksum) {
  WriteTable(10'000, 300);
  std::fstream(path_, std::ios::in | std::ios::out).seekp(2'000'000).put('x');
  EXPECT_TRUE(absl::IsDataLoss(ChecksumOfSoundTable(DefaultEnv(), path_).status()));
  std::filesystem::resize_file(path_, 1'000'000);
  EXPECT_TRUE(absl::IsDataLoss(ChecksumOfSoundTable(DefaultEnv(), path_).status()));
}

}  // namespace
}  // namespace cairn::storage
