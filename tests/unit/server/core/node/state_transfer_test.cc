// Scenes with whole members on the simulator's network, disks and clock: states that are given and received,
// and states that differ.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/core/node/node.h"
#include "tests/unit/server/core/node/scenes_fixture.h"

namespace cairn::server {
namespace {

using sim::Member;

class StateTransferTest : public ScenesTest {
 protected:
  StateTransferTest() : ScenesTest(7) {}

  void Begin(uint64_t count = 3) {
    NodeOptions options;
    options.log_cut = {.entries = 20, .keep_entries = 10};
    options.snapshot_receiving.part_bytes = 512;  // many parts
    for (uint64_t id = 1; id <= count; ++id) {
      Add(id, count, options).on_send = [this](raft::NodeId, const PeerBatch& batch) {
        for (const SnapshotMessage& message : batch.snapshots) {
          if (message.kind == SnapshotMessage::Kind::kPart) ++parts_;
        }
      };
    }
    for (auto& member : members_) member->Start();
    ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
    RunFor(absl::Seconds(1));
  }

  // One entry each.
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      internal::Command command;
      command.mutable_put()->set_key("k" + std::to_string(i));
      command.mutable_put()->set_value(std::string(100, 'v'));
      std::optional<ClientError> error;
      Leader()->node().Propose(Caller::Anonymous(), std::move(command),
                               [&error](storage::Result&& result) { error = result.error; });
      ASSERT_TRUE(RunUntil([&] { return error.has_value(); }));
      ASSERT_EQ(*error, ClientError::kOk);
    }
  }
  bool Level(Member& member) {
    return member.store().applied_index() == Leader()->store().applied_index() &&
           member.store().state_hash() == Leader()->store().state_hash();
  }
  // Stops a follower while others write. Its next entries are gone then, unless a snapshot that is kept holds
  // them.
  Member& LeaveBehind(int writes = 200) {
    Member& member = Follower();
    member.Crash(/*silent=*/false);
    Put(writes);
    RunFor(absl::Seconds(1));
    return member;
  }

  size_t parts_ = 0;
};

TEST_F(StateTransferTest, AMemberBehindByEverythingGetsASnapshotAndGoesOnWithTheLog) {
  Begin();
  const raft::LogIndex had = Follower().log().LastIndex();
  Member& behind = LeaveBehind();
  ASSERT_GT(Leader()->log().FirstIndex(), had + 1);
  behind.Start();
  ASSERT_TRUE(RunUntil([&] { return Level(behind); }));
  EXPECT_GT(parts_, 5u);
  const size_t parts = parts_;
  Put(5);
  ASSERT_TRUE(RunUntil([&] { return Level(behind); }));
  EXPECT_EQ(parts_, parts);
}

TEST_F(StateTransferTest, AMemberThatHasStartedSaysSoUntilItHasWhatTheOthersHave) {
  Begin();
  EXPECT_EQ(Follower().node().StateAge(), absl::ZeroDuration());
  Member& behind = LeaveBehind();
  const raft::LogIndex had = Leader()->raft().commit();
  behind.Start();
  ASSERT_TRUE(RunUntil([&] { return behind.node().leader() != raft::NodeId(); }));
  ASSERT_TRUE(RunUntil([&] {
    EXPECT_TRUE(behind.node().IsCatchingUp() || behind.store().applied_index() >= had);
    return !behind.node().IsCatchingUp();
  }));
  EXPECT_EQ(behind.node().StateAge(), absl::ZeroDuration());

  for (auto& member : members_) {
    if (member.get() != &behind) member->Crash(/*silent=*/false);
  }
  RunFor(absl::Seconds(10));
  EXPECT_GT(behind.node().StateAge(), absl::Seconds(7));
  EXPECT_FALSE(behind.node().IsCatchingUp());
  behind.Crash(/*silent=*/false);
  behind.Start();
  RunFor(absl::Seconds(10));
  EXPECT_FALSE(behind.node().IsCatchingUp()) << "nor after a start";
}

// C5 of the failures that this is tried against: a member that refuses its snapshot for ever.
TEST_F(StateTransferTest, TheReceiverMayDieAtAnyTime) {
  Begin();
  Member& behind = LeaveBehind();
  behind.Start();
  for (int deaths = 0; deaths < 12; ++deaths) {
    RunFor(absl::Milliseconds(20 + 7 * deaths));
    behind.Crash(/*silent=*/false);
    RunFor(absl::Milliseconds(50));
    behind.Start();
  }
  ASSERT_TRUE(RunUntil([&] { return Level(behind); }));
}

TEST_F(StateTransferTest, TheSenderMayDieHalfWay) {
  Begin();
  Member& behind = LeaveBehind();
  behind.Start();
  const size_t before = parts_;
  ASSERT_TRUE(RunUntil([&] { return parts_ > before + 5; }));
  Member& old = *Leader();
  old.Crash(/*silent=*/false);
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr && Level(behind); }));
  old.Start();
  ASSERT_TRUE(RunUntil([&] { return Level(old); }));
}

// E7: two in a short time.
TEST_F(StateTransferTest, WritesGoOnMeanwhileAndTheMemberCatchesUpAgainAndAgain) {
  Begin();
  for (int round = 0; round < 3; ++round) {
    Member& behind = LeaveBehind();
    behind.Start();
    Put(100);
    ASSERT_TRUE(RunUntil([&] { return Level(behind); }));
  }
}

// The snapshot at hand ends before the entry: offered again, its receiver would have all of it, for ever.
TEST_F(StateTransferTest, AnEntryThatTheLeaderCannotReadIsPassedByWithANewerSnapshot) {
  Begin();
  Member& behind = LeaveBehind();
  behind.Start();
  ASSERT_TRUE(RunUntil([&] { return Level(behind); }));
  behind.Crash(/*silent=*/false);
  Put(5);
  Leader()->unreadable.insert(Leader()->log().LastIndex() - 2);
  int offers = 0;
  Leader()->on_send = [&](raft::NodeId, const PeerBatch& batch) {
    for (const SnapshotMessage& message : batch.snapshots) {
      if (message.kind == SnapshotMessage::Kind::kOffer) ++offers;
    }
  };
  behind.Start();
  ASSERT_TRUE(RunUntil([&] { return Level(behind); }, absl::Seconds(10)));
  EXPECT_LE(offers, 2);
}

TEST_F(StateTransferTest, ReadsAreAnsweredBeforeAndAfterTheSwitch) {
  Begin();
  Member& behind = LeaveBehind();
  behind.Start();
  int waiting = 0;
  int served = 0;
  ASSERT_TRUE(RunUntil([&] {
    if (waiting < 200) {
      ++waiting;
      etcdserverpb::RangeRequest request;
      request.set_key("k1");
      request.set_serializable(true);
      behind.node().Range(Caller::Anonymous(), std::move(request), [&](storage::Result&& result) {
        if (result.error == ClientError::kOk) ++served;
        EXPECT_TRUE(result.error == ClientError::kOk || result.error == ClientError::kTimeoutWaitApplied);
        --waiting;
      });
    }
    return Level(behind);
  }));
  ASSERT_TRUE(RunUntil([&] { return waiting == 0; }));
  EXPECT_GT(served, 0);
}

TEST_F(StateTransferTest, ACallersSnapshotIsOfTheStateThen) {
  Begin();
  Put(10);
  std::optional<raft::LogIndex> index;
  const raft::LogIndex applied = Leader()->store().applied_index();
  Leader()->node().TakeSnapshot(Caller::Anonymous(),
                                [&](absl::StatusOr<std::shared_ptr<storage::SnapshotSource>> taken) {
                                  ASSERT_TRUE(taken.ok()) << taken.status().ToString();
                                  index = (*taken)->manifest().meta.index;
                                });
  ASSERT_TRUE(RunUntil([&] { return index.has_value(); }));
  EXPECT_GE(*index, applied);
}

// The leader may believe that its follower needs a snapshot that ends just where the follower's log does:
// declined with a reason, it would be offered for ever.
TEST_F(StateTransferTest, AFollowerWhoseLogReachesTheSnapshotNeedsWhatFollowsOnly) {
  Begin();
  Put(3);
  Member& follower = Follower();
  const raft::NodeId leader = Leader()->id();
  // Nobody acknowledges: what is in the logs is not committed.
  for (auto& member : members_) network_.Cut(member->id(), leader);
  internal::Command command;
  command.mutable_put()->set_key("k");
  Leader()->node().Propose(Caller::Anonymous(), std::move(command), [](storage::Result&&) {});
  const raft::LogIndex last = Leader()->node().raft().last_index() + 1;
  ASSERT_TRUE(RunUntil([&] { return follower.log().LastIndex() == last; }));
  ASSERT_LT(follower.node().raft().commit(), last);

  std::vector<SnapshotMessage> answers;
  follower.on_send = [&](raft::NodeId to, const PeerBatch& batch) {
    if (to == leader) answers.insert(answers.end(), batch.snapshots.begin(), batch.snapshots.end());
  };
  auto manifest = std::make_shared<storage::SnapshotManifest>();
  manifest->id = 5;
  manifest->cluster_id = 1;
  manifest->meta = {last, follower.node().raft().term(), follower.node().raft().configuration()};
  PeerBatch batch;
  SnapshotMessage& offer = batch.snapshots.emplace_back();
  offer.snapshot_id = manifest->id;
  offer.manifest = manifest;
  follower.node().OnPeerBatch(leader, std::move(batch));
  ASSERT_TRUE(RunUntil([&] { return !answers.empty(); }));
  EXPECT_EQ(answers.front().kind, SnapshotMessage::Kind::kEnd);
  EXPECT_EQ(answers.front().reason, "");
}

}  // namespace
}  // namespace cairn::server
