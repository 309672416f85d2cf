#include "storage/disk/read_ahead.h"

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

// Gives `rows` rows, and then ends with `last`.
class NumberedRows final : public StateIterator {
 public:
  NumberedRows(int rows, absl::Status last, std::atomic<int>& at)
      : rows_(rows), last_(std::move(last)), at_(at) {}
  static std::string ValueOf(int row) { return std::string(row * 7 % 50, static_cast<char>('a' + row % 26)); }

  bool Valid() const override { return at_ < rows_; }
  void Next() override { ++at_; }
  std::string_view key() const override { return key_ = std::to_string(at_); }
  std::string_view value() const override { return value_ = ValueOf(at_); }
  absl::Status status() const override { return Valid() ? absl::OkStatus() : last_; }

 private:
  const int rows_;
  const absl::Status last_;
  std::atomic<int>& at_;
  mutable std::string key_;
  mutable std::string value_;
};

TEST(ReadAheadTest, GivesEveryRowAndThenTheStatusWhereverAChunkEnds) {
  for (const absl::Status& last : {absl::OkStatus(), absl::DataLossError("a damaged block")}) {
    for (const size_t chunk_bytes : {1, 64, 1 << 20}) {
      for (int count = 0; count < 30; ++count) {
        std::atomic<int> read = 0;
        const auto rows = ReadAhead(std::make_unique<NumberedRows>(count, last, read), chunk_bytes);
        for (int row = 0; row < count; ++row, rows->Next()) {
          ASSERT_TRUE(rows->Valid());
          EXPECT_EQ(rows->key(), std::to_string(row));
          EXPECT_EQ(rows->value(), NumberedRows::ValueOf(row));
          EXPECT_TRUE(rows->status().ok());
        }
        EXPECT_FALSE(rows->Valid());
        EXPECT_EQ(rows->status(), last);
      }
    }
  }
}

TEST(ReadAheadTest, AnAbandonedScanHasReadAtMostOneChunkMore) {
  std::atomic<int> read = 0;
  auto rows = ReadAhead(std::make_unique<NumberedRows>(1000, absl::OkStatus(), read), /*chunk_bytes=*/1);
  for (int row = 0; row < 9; ++row) rows->Next();
  rows.reset();
  EXPECT_GE(read, 10);
  EXPECT_LE(read, 11);
}

}  // namespace
}  // namespace cairn::storage
