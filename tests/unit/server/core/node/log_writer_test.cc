#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using LogWriterTest = PartsTest;

TEST_F(LogWriterTest, AVoteLeavesOnlyAfterTheSync) {
  disk_stalls_ = true;
  raft::Message request = From(kThree, raft::MessageType::kVote, raft::Term(9));
  request.log_term = raft::Term(8);
  request.index = raft::LogIndex(50);
  raft_.Step(request);
  Settle();
  EXPECT_TRUE(peers_.OutboxOf(kThree).raft.empty());
  disk_stalls_ = false;
  Settle();
  ASSERT_EQ(peers_.OutboxOf(kThree).raft.size(), 1U);
  EXPECT_FALSE(peers_.OutboxOf(kThree).raft[0].reject);
}

TEST_F(LogWriterTest, AFailedSyncStopsTheMemberAndPersistsNothing) {
  Lead();
  const raft::LogIndex before = log_writer_.persisted();
  sync_result_ = absl::DataLossError("no sync");
  const auto answer = Propose(Put());
  Settle();
  EXPECT_THAT(outside_.events, testing::ElementsAre("fatal"));
  EXPECT_EQ(log_writer_.persisted(), before);
  EXPECT_FALSE(answer->has_value());
}

TEST_F(LogWriterTest, TheLogStallsOnlyIfAnotherDiskIsFaster) {
  Lead();
  raft::Message report = From(kTwo, raft::MessageType::kHeartbeatReply, raft_.term());
  raft_.Step(report);
  disk_stalls_ = true;
  acknowledging_ = false;
  Propose(Put());
  Settle();
  loop_.Advance(absl::Seconds(1));
  EXPECT_FALSE(log_writer_.Stalls(absl::Milliseconds(500)));
  acknowledging_ = true;
  Settle();
  EXPECT_FALSE(log_writer_.Stalls(absl::Milliseconds(500)));  // The other disk took a second too.
  loop_.Advance(absl::Seconds(1));
  EXPECT_TRUE(log_writer_.Stalls(absl::Milliseconds(500)));
}

}  // namespace
}  // namespace cairn::server
