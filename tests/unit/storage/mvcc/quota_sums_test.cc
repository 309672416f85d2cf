// The use of each quota equals a count of its keys, whatever happens while the store counts.
#include <map>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "storage/ports/growth.h"
#include "storage/tables/all/all_tables.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::storage {
namespace {

class QuotaSumsTest : public testing::Test {
 protected:
  QuotaSumsTest() {
    internal::Command raise;
    raise.mutable_raise_level()->set_level(NumberOf(kNewestLevel));
    harness_.ChangeConfiguration(VotersOf({1}), {FoundingCommand(77, {1}), raise});
  }

  void Do(const std::string& text) {
    ASSERT_EQ(harness_.Propose({CommandFromText(text)}).results.at(0).result.error, ClientError::kOk) << text;
  }
  static std::string PutText(const std::string& key, size_t bytes) {
    return absl::StrCat("{key: '", key, "' value: '", std::string(bytes, 'v'), "'}");
  }
  void Put(const std::string& key, size_t bytes) {
    Do("put " + PutText(key, bytes));
    sizes_[key] = bytes;
  }
  void SetQuota(const std::string& prefix) {
    Do("auth {set_quota {kind: KEYS name: '" + prefix + "' bytes: 1000000}}");
  }
  // By the quota's prefix.
  std::map<std::string, uint64_t> Charges(const std::string& text) {
    std::map<std::string, uint64_t> bytes;
    const internal::Command command = CommandFromText(text);
    for (const QuotaCharge& charge : harness_.store().ChargesOf(command, ParseTableCommand(command).get()))
      bytes[charge.use->quota.name()] = charge.bytes;
    return bytes;
  }
  void ExpectExactSums() {
    harness_.Background();
    for (const QuotaUse& use : harness_.store().Quotas()) {
      uint64_t expected = 0;
      for (const auto& [key, bytes] : sizes_) {
        if (key.starts_with(use.quota.name())) expected += QuotaBytesOf(key.size(), bytes);
      }
      EXPECT_EQ(use.uncounted_prefixes, 0U);
      ASSERT_EQ(use.used_bytes, expected) << use.quota.name();
    }
  }

  StoreHarness harness_;
  std::map<std::string, size_t> sizes_;
};

TEST_F(QuotaSumsTest, FollowsRandomChangesCompactionsAndCrashes) {
  std::mt19937_64 random(1);
  const auto name = [&random](size_t longest) {
    std::string text(1 + random() % longest, 'a');
    for (char& letter : text) letter = static_cast<char>('a' + random() % 3);
    return text;
  };
  for (int i = 0; i < 1500; ++i) Put(name(8), random() % 50);
  for (int step = 0; step < 3000 && !HasFailure(); ++step) {
    const uint64_t die = random() % 100;
    if (die < 60) {
      Put(name(8), random() % 50);
    } else if (die < 72) {
      const std::string prefix = name(4) + name(3) + name(2);
      Do(absl::StrCat("delete_range {key: '", prefix, "' range_end: '", prefix, "z'}"));
      std::erase_if(sizes_, [&prefix](const auto& each) { return each.first.starts_with(prefix); });
    } else if (die < 78) {
      SetQuota(name(3));
    } else if (const std::vector<QuotaUse> quotas = harness_.store().Quotas(); die < 83 && !quotas.empty()) {
      Do("auth {remove_quota {kind: KEYS name: '" + quotas[random() % quotas.size()].quota.name() + "'}}");
    } else if (die < 94) {
      harness_.store().DoBackgroundWork(absl::ZeroDuration());
    } else if (die < 95) {
      Put(name(8), 0);
      Do(absl::StrCat("compact {revision: ", harness_.store().revision().value(), "}"));
    } else if (die < 96) {
      if (random() % 2 == 0) harness_.Flush();
      harness_.CrashAndReplay(random());
    } else {
      ExpectExactSums();
    }
  }
  EXPECT_FALSE(harness_.store().Quotas().empty());
}

TEST_F(QuotaSumsTest, HistoryCountsForTheInnermostQuotaUntilACompaction) {
  for (const char* prefix : {"a", "ab", "b"}) SetQuota(prefix);
  for (int i = 0; i < 4; ++i) Put("abc", 10'000);
  const auto has_history = [this](const std::string& key, uint64_t bytes) {
    harness_.Background();
    return harness_.store().QuotaWithHistory(PutCommand(key, ""), nullptr, {bytes, bytes}) != nullptr;
  };
  for (int start = 0; start < 2; ++start) {
    EXPECT_TRUE(has_history("abd", 30'000));
    EXPECT_FALSE(has_history("abd", 31'000));
    for (const char* other : {"ac", "b", "c"}) EXPECT_FALSE(has_history(other, 1)) << other;
    harness_.Flush();
    harness_.CrashAndReplay(1);
  }
  Do("delete_range {key: 'abc'}");
  EXPECT_TRUE(has_history("abd", 40'000));
  Do(absl::StrCat("compact {revision: ", harness_.store().revision().value(), "}"));
  EXPECT_FALSE(has_history("abd", 1));
}

TEST_F(QuotaSumsTest, ChargesOnlyGrowthToEveryEnclosingQuota) {
  using Bytes = std::map<std::string, uint64_t>;
  for (const char* prefix : {"a", "ab", "b"}) SetQuota(prefix);
  Put("abc", 100);
  harness_.Background();
  EXPECT_EQ(Charges("put " + PutText("abc", 130)), (Bytes{{"a", 30}, {"ab", 30}}));
  EXPECT_EQ(Charges("put " + PutText("ac", 10)), (Bytes{{"a", QuotaBytesOf(2, 10)}}));
  EXPECT_EQ(Charges("put " + PutText("abc", 100)), Bytes());
  EXPECT_EQ(Charges("put " + PutText("c", 100)), Bytes());
  EXPECT_EQ(Charges("txn {success {request_delete_range {key: 'abc'}}}"), Bytes());
  EXPECT_EQ(Charges("txn {failure {request_txn {success {request_put " + PutText("b", 5) + "}}}}"),
            (Bytes{{"b", QuotaBytesOf(1, 5)}}));
}

}  // namespace
}  // namespace cairn::storage
