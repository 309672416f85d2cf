// Members that are slow or half connected, on the simulator's network. The simulator's drills cover
// elections.
#include <optional>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/node/scenes_fixture.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class SlowScenesTest : public ScenesTest {
 protected:
  SlowScenesTest() : ScenesTest(29) {}

  void SetUp() override {
    for (uint64_t id = 1; id <= 3; ++id) Add(id, 3).Start();
    RunFor(absl::Seconds(5));
  }

  static void StartPut(sim::Member& member, size_t bytes = 1) {
    internal::Command command;
    command.mutable_put()->set_key("k");
    command.mutable_put()->set_value(std::string(bytes, 'v'));
    member.node().Propose(Caller::Anonymous(), command, [](storage::Result&&) {});
  }
  void CutBoth(const sim::Member& a, const sim::Member& b) {
    network_.Cut(a.id(), b.id());
    network_.Cut(b.id(), a.id());
  }
  void Restart(sim::Member& member) {
    member.Crash(/*silent=*/false);
    member.Start();
    RunFor(absl::Seconds(3));
  }
  static std::vector<raft::NodeId> Awaited(sim::Member& member) {
    return member.node().GetStatus().awaited_links;
  }
};

TEST_F(SlowScenesTest, AStartedVoterWaitsForARunningVoterThatDoesNotReachIt) {
  sim::Member& started = Follower(0);
  sim::Member& other = Follower(1);
  CutBoth(started, other);
  Restart(started);
  RunFor(absl::Minutes(1));
  EXPECT_THAT(Awaited(started), ElementsAre(other.id()));
  EXPECT_THAT(Awaited(other), IsEmpty()) << "a member that has been ready stays so";
  network_.HealAll();
  RunFor(absl::Seconds(1));
  EXPECT_THAT(Awaited(started), IsEmpty());
}

TEST_F(SlowScenesTest, AStartedVoterDoesNotWaitForAFrozenOne) {
  sim::Member& started = Follower(0);
  Follower(1).Pause();
  Restart(started);
  RunFor(absl::Seconds(2));
  EXPECT_THAT(Awaited(started), IsEmpty());
}

TEST_F(SlowScenesTest, AStalledLeaderHandsOverOnlyToAMemberThatWorks) {
  sim::Member& first = *Leader();
  sim::Member& stalled = Follower(0);
  sim::Member& late = Follower(1);
  const raft::Term term = first.raft().term();
  first.RefuseWrites(scheduler_.now() + absl::Minutes(1));
  stalled.RefuseWrites(scheduler_.now() + absl::Minutes(1));
  late.RefuseWrites(scheduler_.now() + absl::Seconds(10));
  StartPut(first);
  RunFor(absl::Seconds(9));
  EXPECT_EQ(Leader(), &first);
  RunFor(absl::Seconds(20));
  EXPECT_EQ(Leader(), &late);
  EXPECT_EQ(late.raft().term(), term + 1);
  EXPECT_TRUE(stalled.node().IsLeftBehind());
}

TEST_F(SlowScenesTest, AHandOverOnSlowDisksCostsOneElection) {
  for (auto& member : members_) member->SetFaults({.sync = absl::Milliseconds(800), .shortest_share = 1});
  sim::Member& first = *Leader();
  sim::Member& next = Follower();
  const raft::Term term = first.raft().term();
  StartPut(first);
  RunFor(absl::Milliseconds(10));
  first.node().MoveLeader(Caller::Anonymous(), next.id(), [](ClientError) {});
  StartPut(first);  // It waits until the hand-over has ended or is given up.
  RunFor(absl::Seconds(10));
  EXPECT_EQ(Leader(), &next);
  EXPECT_EQ(next.raft().term(), term + 1);
}

TEST_F(SlowScenesTest, AFollowerWithAHungDiskIsNotSentTheSameEntriesAgainAndAgain) {
  sim::Member& hung = Follower();
  hung.StallDisk(scheduler_.now() + absl::Hours(1));
  size_t sent = 0;
  Leader()->on_send = [&](raft::NodeId to, const PeerBatch& batch) {
    for (const raft::Message& message : batch.raft) {
      for (const raft::Entry& entry : message.entries) sent += to == hung.id() ? entry.size_bytes() : 0;
    }
  };
  StartPut(*Leader(), 100'000);
  RunFor(absl::Seconds(1));
  network_.Break(Leader()->id(), hung.id());  // The leader must then probe.
  RunFor(absl::Seconds(30));
  EXPECT_LT(sent, 400'000U);
}

TEST_F(SlowScenesTest, AMajorityReplacesALeaderWhoseOwnLinksAreThin) {
  sim::Member& first = *Leader();
  sim::Member& other = Follower();
  for (int i = 0; i < 2; ++i) network_.Thin(Follower(i).id(), 10'000);
  StartPut(first, 500'000);
  RunFor(absl::Seconds(5));
  EXPECT_TRUE(other.raft().leader());
  EXPECT_NE(other.raft().leader(), first.id());
}

}  // namespace
}  // namespace cairn::server
