#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

class StateTransferPartTest : public PartsTest {
 protected:
  // Returns the messages with which this member answers the offer.
  std::vector<SnapshotMessage> Offer(raft::NodeId from, uint64_t index, uint64_t cluster_id = 1) {
    auto manifest = std::make_shared<storage::SnapshotManifest>();
    manifest->id = 9;
    manifest->cluster_id = cluster_id;
    manifest->meta.index = raft::LogIndex(index);
    transfer_.OnMessage(from, {.snapshot_id = 9, .manifest = manifest});
    return std::exchange(peers_.OutboxOf(from).snapshots, {});
  }
};

TEST_F(StateTransferPartTest, OnlyANewerStateFromTheLeaderIsAccepted) {
  Follow(kTwo);
  EXPECT_THAT(Offer(kThree, 50).at(0).reason, testing::HasSubstr("does not lead"));
  EXPECT_THAT(Offer(kTwo, 50, /*cluster_id=*/2).at(0).reason, testing::HasSubstr("another cluster"));
  EXPECT_EQ(Offer(kTwo, 1).at(0).reason, "");  // The leader continues with its log.
  EXPECT_TRUE(outside_.events.empty());
  EXPECT_TRUE(Offer(kTwo, 50).empty());
  EXPECT_THAT(outside_.events, testing::ElementsAre("offered"));
}

TEST_F(StateTransferPartTest, AQuarantinedMemberAsksForARebuildOnceInAnElectionTimeout) {
  Follow(kTwo);
  DisagreeAt(64, 1, 2, 2);
  transfer_.AskForRebuild();
  transfer_.AskForRebuild();
  ASSERT_EQ(peers_.OutboxOf(kTwo).snapshots.size(), 1U);
  EXPECT_EQ(peers_.OutboxOf(kTwo).snapshots[0].offset, store().applied_index().value());
  loop_.Advance(context_.options.election_timeout);
  transfer_.AskForRebuild();
  EXPECT_EQ(peers_.OutboxOf(kTwo).snapshots.size(), 2U);
}

TEST_F(StateTransferPartTest, BackupsAreLimitedAndRefusedInQuarantine) {
  std::vector<absl::StatusCode> codes;
  const auto take = [&] {
    transfer_.TakeSnapshot([&](const auto& taken) { codes.push_back(taken.status().code()); });
  };
  for (int i = 0; i < 5; ++i) take();
  EXPECT_THAT(codes, testing::ElementsAre(absl::StatusCode::kResourceExhausted));
  Settle();
  EXPECT_EQ(std::ranges::count(codes, absl::StatusCode::kOk), 4);
  DisagreeAt(64, 1, 2, 2);
  take();
  EXPECT_EQ(codes.back(), absl::StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace cairn::server
