// Quotas on parts of the data, with whole members on the simulator's network.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "storage/ports/growth.h"
#include "tests/unit/server/core/node/scenes_fixture.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::server {
namespace {

class QuotaScenesTest : public ScenesTest {
 protected:
  using Answer = std::shared_ptr<std::optional<ClientError>>;

  QuotaScenesTest() : ScenesTest(11) {}

  // The quota of "q" holds ten keys.
  void SetUp() override {
    NodeOptions options;
    options.log_cut.entries = 10;
    options.log_cut.keep_entries = 2;
    for (uint64_t id = 1; id <= 3; ++id) Add(id, 3, options).Start();
    RunFor(absl::Seconds(5));
    ASSERT_EQ(
        Do(*Leader(), absl::StrCat("auth {set_quota {kind: KEYS name: 'q' bytes: ", 10 * KeyBytes(), "}}")),
        ClientError::kOk);
    RunFor(absl::Seconds(1));
  }

  static uint64_t KeyBytes() { return storage::QuotaBytesOf(4, 1); }
  static std::string PutOf(int number) { return absl::StrCat("put {key: 'q", 100 + number, "' value: 'v'}"); }
  static Answer Send(sim::Member& member, const std::string& text) {
    auto answer = std::make_shared<std::optional<ClientError>>();
    member.node().Propose(Caller::Anonymous(), storage::CommandFromText(text),
                          [answer](storage::Result&& result) { *answer = result.error; });
    return answer;
  }
  ClientError Await(const Answer& answer) {
    EXPECT_TRUE(RunUntil([&answer] { return answer->has_value(); }));
    return answer->value_or(ClientError::kTimeout);
  }
  ClientError Do(sim::Member& member, const std::string& text) { return Await(Send(member, text)); }
};

TEST_F(QuotaScenesTest, ConcurrentWritesAtOneMemberDoNotExceedTheQuota) {
  std::vector<Answer> answers;
  answers.reserve(50);
  for (int i = 0; i < 50; ++i) answers.push_back(Send(Follower(), PutOf(i)));
  int accepted = 0;
  for (const Answer& answer : answers) accepted += Await(answer) == ClientError::kOk ? 1 : 0;
  EXPECT_EQ(accepted, 10);
  const storage::QuotaUse use = Follower().store().Quotas().at(0);
  EXPECT_EQ(use.used_bytes, 10 * KeyBytes());
  EXPECT_EQ(use.proposed_bytes, 0U);
}

TEST_F(QuotaScenesTest, AMemberThatIsBehindTakesAWriteAfterAnAcknowledgedDeletion) {
  sim::Member& behind = Follower();
  for (int i = 0; i < 10; ++i) ASSERT_EQ(Do(behind, PutOf(i)), ClientError::kOk);
  ASSERT_EQ(Do(behind, PutOf(10)), ClientError::kQuotaExceeded);
  network_.Cut(Leader()->id(), behind.id());
  ASSERT_EQ(Do(*Leader(), "delete_range {key: 'q100'}"), ClientError::kOk);
  const Answer answer = Send(behind, PutOf(10));
  network_.HealAll();
  EXPECT_EQ(Await(answer), ClientError::kOk);
}

TEST_F(QuotaScenesTest, AMemberThatGetsASnapshotCountsTheSame) {
  sim::Member& absent = Follower();
  absent.Crash(/*silent=*/false);
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(Do(*Leader(), PutOf(i % 10)), ClientError::kOk);
    if (i % 50 == 0) Leader()->node().store().Flush();
  }
  RunFor(absl::Seconds(5));
  absent.Start();
  RunFor(absl::Seconds(10));
  ASSERT_GT(absent.node().GetStats().snapshots_installed, 0U);
  EXPECT_EQ(absent.store().Quotas().at(0).used_bytes, 10 * KeyBytes());
  EXPECT_EQ(Do(absent, PutOf(10)), ClientError::kQuotaExceeded);
}

}  // namespace
}  // namespace cairn::server
