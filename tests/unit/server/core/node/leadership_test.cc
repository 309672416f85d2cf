#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using LeadershipTest = PartsTest;

TEST_F(LeadershipTest, AFollowerCampaignsSoonAfterItLosesTheLeader) {
  Follow(kThree);
  peers_.OnDown(kThree);
  leadership_.OnPeerDown(kThree);
  loop_.Advance(context_.options.failover_delay);
  EXPECT_EQ(raft_.role(), raft::Role::kPreCandidate);
}

TEST_F(LeadershipTest, AFollowerDoesNotCampaignIfTheConnectionReturns) {
  Follow(kThree);
  peers_.OnDown(kThree);
  leadership_.OnPeerDown(kThree);
  peers_.OnUp(kThree, StartOf(103));
  loop_.Advance(absl::Seconds(1));
  EXPECT_EQ(raft_.role(), raft::Role::kFollower);
}

TEST_F(LeadershipTest, ACandidateIgnoresRivalsUntilAllConnectedVotersHaveAnswered) {
  using enum raft::MessageType;
  const auto hears = [this](raft::NodeId member) {
    std::vector<raft::Message> messages = {From(member, kPreVote, raft_.term() + 1)};
    leadership_.DropRivals(messages);
    return !messages.empty();
  };
  leadership_.CampaignSoon();
  loop_.Advance(2 * context_.options.heartbeat_interval);
  raft_.Step(From(kThree, kPreVoteReply, raft_.term() + 1));
  Settle();
  raft::Message refusal = From(kTwo, kVoteReply, raft_.term());
  refusal.reject = true;
  raft_.Step(std::move(refusal));
  ASSERT_EQ(raft_.role(), raft::Role::kCandidate);
  EXPECT_FALSE(hears(kTwo));
  EXPECT_TRUE(hears(kThree));
  peers_.OnDown(kThree);
  EXPECT_TRUE(hears(kTwo));
}

TEST_F(LeadershipTest, AMoveSucceedsOnlyIfItsTargetLeads) {
  Lead();
  auto [to_two, two_done] = AwaitError();
  auto [to_three, three_done] = AwaitError();
  leadership_.MoveLeader(kThree, std::move(three_done));
  leadership_.MoveLeader(kTwo, std::move(two_done));
  Follow(kTwo);
  EXPECT_EQ(*to_two, ClientError::kOk);
  EXPECT_FALSE(to_three->has_value());
  leadership_.Tick(loop_.Now() + absl::Seconds(3));
  EXPECT_EQ(*to_three, ClientError::kTimeout);
  EXPECT_EQ(leadership_.changes(), 2U);
}

TEST_F(LeadershipTest, AHandOverEndsAfterAnElectionTimeout) {
  Lead();
  bool ended = false;
  leadership_.HandOver([&] { ended = true; });
  EXPECT_TRUE(raft_.transferring());
  EXPECT_FALSE(ended);
  leadership_.Tick(loop_.Now() + context_.options.election_timeout);
  EXPECT_TRUE(ended);
}

}  // namespace
}  // namespace cairn::server
