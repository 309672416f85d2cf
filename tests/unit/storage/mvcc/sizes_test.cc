// The store's counts of history, and its bound on what a write may read.
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::storage {
namespace {

class StoreSizesTest : public testing::Test {
 protected:
  Store& store() { return harness_.store(); }
  ClientError Do(const std::string& text) {
    return harness_.Propose({CommandFromText(text)}).results.at(0).result.error;
  }
  void CompactAll() {
    ASSERT_EQ(Do(absl::StrCat("compact {revision: ", store().revision().value(), "}")), ClientError::kOk);
    harness_.Background();
  }
  void PutKeys(int count) {
    internal::Command command;
    for (int i = 0; i < count; ++i)
      command.mutable_txn()->add_success()->mutable_request_put()->set_key(absl::StrCat("k/", i));
    harness_.Propose({command});
  }
  static std::string TxnWithRanges(int count, const std::string& options) {
    std::string text = "txn {success {request_put {key: 'written'}}";
    for (int i = 0; i < count; ++i)
      absl::StrAppend(&text, " success {request_range {key: 'k/' range_end: 'k0' ", options, "}}");
    return text + "}";
  }
  bool ReadsTooMuch(int ranges, const std::string& options) {
    return store().WorkOf(CommandFromText(TxnWithRanges(ranges, options))).reads_too_much;
  }

  StoreHarness harness_;
};

TEST_F(StoreSizesTest, HistoryCountsForItsUserUntilACompaction) {
  const std::string put = "put {key: 'k' value: '" + std::string(100'000, 'v') + "'}";
  for (const char* user : {"ann", "ann", "bob", "ann"}) Do(absl::StrCat(put, " actor {user: '", user, "'}"));
  const StoreSizes sizes = store().sizes();
  EXPECT_EQ(sizes.history_bytes / 100'000, 3U);
  EXPECT_EQ(store().history_by_user().BytesOf("ann"), sizes.history_bytes / 3 * 2);
  harness_.CrashAndReplay(1);
  EXPECT_EQ(store().sizes().history_bytes, sizes.history_bytes);
  EXPECT_EQ(store().sizes().memory_bytes, sizes.memory_bytes);
  Do("delete_range {key: 'k'} actor {user: 'bob'}");
  CompactAll();
  EXPECT_EQ(store().history_by_user().BytesOf("bob"), 0U);
  EXPECT_EQ(store().sizes().history_bytes, 0U);
}

TEST_F(StoreSizesTest, OnlyAWriteThatReadsVeryMuchIsRefusedAndItsLogEntryKeepsItsResult) {
  PutKeys(10'000);
  EXPECT_FALSE(ReadsTooMuch(39, ""));
  EXPECT_TRUE(ReadsTooMuch(41, ""));
  EXPECT_FALSE(ReadsTooMuch(41, "keys_only: true"));
  EXPECT_FALSE(ReadsTooMuch(1000, "limit: 1"));
  EXPECT_FALSE(ReadsTooMuch(1000, "limit: 1 sort_order: ASCEND"));
  EXPECT_FALSE(ReadsTooMuch(1000, "count_only: true"));
  EXPECT_TRUE(ReadsTooMuch(422, "limit: 1 sort_order: ASCEND sort_target: CREATE"));
  EXPECT_EQ(Do(TxnWithRanges(41, "")), ClientError::kOk);
}

TEST_F(StoreSizesTest, TheBytesOfValuesCount) {
  const std::string value(1'000'000, 'v');
  for (int i = 0; i < 10; ++i) Do(absl::StrCat("put {key: 'k/", i, "' value: '", value, "'}"));
  EXPECT_FALSE(ReadsTooMuch(14, ""));
  EXPECT_TRUE(ReadsTooMuch(15, ""));
  EXPECT_FALSE(ReadsTooMuch(15, "limit: 5"));
  EXPECT_FALSE(ReadsTooMuch(15, "keys_only: true"));
  const WriteWork work =
      store().WorkOf(CommandFromText("txn {success {request_put {key: 'k/1' ignore_value: true}} failure "
                                     "{request_delete_range {key: 'k' range_end: 'l'}}}"));
  EXPECT_EQ(work.rewritten_bytes, value.size());
  EXPECT_EQ(work.deleted_keys, 10U);
}

TEST_F(StoreSizesTest, OnlyRangesAtAnEarlierRevisionVisitDeletedKeysAndThatHasAnEnd) {
  PutKeys(10'000);
  const std::string earlier = absl::StrCat("count_only: true revision: ", store().revision().value());
  Do("delete_range {key: 'k/' range_end: 'k0'}");
  EXPECT_EQ(Do(TxnWithRanges(1000, "")), ClientError::kOk);
  EXPECT_FALSE(ReadsTooMuch(2000, earlier));
  const Revision before = store().revision();
  EXPECT_EQ(Do(TxnWithRanges(2000, earlier)), ClientError::kTxnReadsTooLong);
  EXPECT_GT(store().revision(), before);
}

}  // namespace
}  // namespace cairn::storage
