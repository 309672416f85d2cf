#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

class EntryPacerTest : public PartsTest {
 protected:
  // Leaves an entry in flight.
  void SetUp() override {
    Lead();
    acknowledging_ = false;
    Propose(Put());
    Settle();
    in_flight_ = raft_.last_index();
  }
  void Wait(int microseconds) {
    loop_.Advance(absl::Microseconds(microseconds));
    Settle();
  }
  void QuorumAnswersAfter(int microseconds) {
    Wait(microseconds);
    acknowledging_ = true;
    Settle();
    ASSERT_GE(raft_.commit(), in_flight_);
  }
  void ProposeAndSettle() {
    Propose(Put());
    Settle();
  }
  uint64_t appended() const { return raft_.last_index() - in_flight_; }

  raft::LogIndex in_flight_;
};

TEST_F(EntryPacerTest, ALoneClientNeverWaits) {
  QuorumAnswersAfter(300);
  ProposeAndSettle();
  EXPECT_EQ(appended(), 1u);
}

TEST_F(EntryPacerTest, AFewOverlappingCommandsWaitAsLongAsTheQuorumTook) {
  ProposeAndSettle();
  QuorumAnswersAfter(300);
  Wait(299);
  ProposeAndSettle();
  EXPECT_EQ(appended(), 0u);
  Wait(1);
  EXPECT_EQ(appended(), 1u);
  EXPECT_EQ(commands_.proposals().waiting(), 0u);
}

TEST_F(EntryPacerTest, ManyCommandsWaitOnlyForTheQuorum) {
  internal::CommandBatch batch;
  *batch.add_commands() = Put();
  const raft::Payload forwarded = std::make_shared<const std::string>(batch.SerializeAsString());
  commands_.OnForwarded(kThree, raft_.term(), std::vector<raft::Payload>(8, forwarded));
  Settle();
  EXPECT_EQ(appended(), 0u);
  QuorumAnswersAfter(300);
  EXPECT_EQ(appended(), 1u);
}

TEST_F(EntryPacerTest, ADistantQuorumDoesNotHoldUpTheNextEntry) {
  ProposeAndSettle();
  Wait(1499);
  EXPECT_EQ(appended(), 0u);
  Wait(1);
  EXPECT_EQ(appended(), 1u);
  EXPECT_LT(raft_.commit(), in_flight_);
}

}  // namespace
}  // namespace cairn::server
