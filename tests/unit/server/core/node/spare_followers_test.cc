#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;

// The test sends the outbox as a Node does, and answers for both followers.
class SpareFollowersTest : public PartsTest {
 protected:
  using Ids = std::vector<raft::NodeId>;

  void SetUp() override {
    Lead();
    acknowledging_ = false;
    context_.drive = [this] { ++drives_; };
    Exchange();
    Wait(10'000);
  }

  // Returns who got a batch. Those that are not silent answer it.
  Ids Send() {
    Settle();
    Ids receivers;
    for (const raft::NodeId id : {kTwo, kThree}) {
      PeerBatch& outbox = peers_.OutboxOf(id);
      if (outbox.empty() || commands_.spare_followers().Holds(id, outbox)) continue;
      receivers.push_back(id);
      for (const raft::Message& message : std::exchange(outbox, PeerBatch()).raft) {
        if (message.type != raft::MessageType::kAppend || id == silent_) continue;
        raft::Message& reply = replies_.emplace_back(From(id, raft::MessageType::kAppendReply, message.term));
        reply.index = message.index + message.entries.size();
      }
    }
    return receivers;
  }
  Ids Reply() {
    for (raft::Message& reply : std::exchange(replies_, {})) raft_.Step(std::move(reply));
    return Send();
  }
  void Exchange() {
    Send();
    while (!replies_.empty()) Reply();
  }
  Ids Wait(int microseconds) {
    loop_.Advance(absl::Microseconds(microseconds));
    return Send();
  }
  Ids PutAt(raft::NodeId origin) {
    if (origin == kOne) {
      Propose(Put());
    } else {
      internal::CommandBatch batch;
      *batch.add_commands() = Put();
      commands_.OnForwarded(origin, raft_.term(),
                            {std::make_shared<const std::string>(batch.SerializeAsString())});
    }
    return Send();
  }
  // The next entry follows this one closely.
  void BeginLoad() {
    PutAt(kOne);
    Exchange();
  }

  raft::NodeId silent_;
  std::vector<raft::Message> replies_;
  int drives_ = 0;
};

TEST_F(SpareFollowersTest, AnIsolatedEntryAndItsCommitReachAllAtOnce) {
  EXPECT_THAT(PutAt(kOne), ElementsAre(kTwo, kThree));
  EXPECT_THAT(Reply(), ElementsAre(kTwo, kThree));
}

TEST_F(SpareFollowersTest, TheOriginMakesTheQuorumAndHearsOfTheCommit) {
  BeginLoad();
  EXPECT_THAT(PutAt(kThree), ElementsAre(kThree));
  EXPECT_THAT(Reply(), ElementsAre(kThree));
  EXPECT_EQ(raft_.commit(), raft_.last_index());
}

TEST_F(SpareFollowersTest, FollowersTakeTurnsForTheLeadersOwnCommands) {
  BeginLoad();
  for (const raft::NodeId id : {kTwo, kThree, kTwo}) {
    EXPECT_THAT(PutAt(kOne), ElementsAre(id));
    EXPECT_THAT(Reply(), ElementsAre());
    EXPECT_EQ(raft_.commit(), raft_.last_index());
  }
}

TEST_F(SpareFollowersTest, NothingIsHeldForMoreThanTwoMilliseconds) {
  BeginLoad();
  PutAt(kOne);
  Reply();
  EXPECT_THAT(Wait(1999), ElementsAre());
  drives_ = 0;
  EXPECT_THAT(Wait(1), ElementsAre(kTwo, kThree));
  EXPECT_EQ(drives_, 1);
}

TEST_F(SpareFollowersTest, ASilentFollowerDelaysOnlyOneEntry) {
  BeginLoad();
  silent_ = kTwo;
  EXPECT_THAT(PutAt(kOne), ElementsAre(kTwo));
  EXPECT_THAT(Wait(2000), ElementsAre(kThree));
  Exchange();
  for (int i = 0; i < 4; ++i) {
    EXPECT_THAT(PutAt(i % 2 == 0 ? kOne : kTwo), testing::Contains(kThree));
    Reply();
    EXPECT_EQ(raft_.commit(), raft_.last_index());
  }
}

TEST_F(SpareFollowersTest, ALinearizableReadTakesHeldMessagesAlong) {
  BeginLoad();
  PutAt(kOne);
  Reply();
  reads_.Barrier(AwaitError().second);
  EXPECT_THAT(Send(), ElementsAre(kTwo, kThree));
}

}  // namespace
}  // namespace cairn::server
