#include "server/core/node/peer_starts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::server {
namespace {

using raft::LogIndex;
using raft::MessageType;
using raft::NodeId;
using raft::Term;
using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr NodeId kSelf(1);
constexpr NodeId kPeer(2);
constexpr uint64_t kDirectory = 77;

PeerStart Start(uint64_t number, uint64_t term = 0, uint64_t index = 0, uint64_t vote = 0) {
  return {kDirectory, {number, number * 100}, Term(term), NodeId(vote), LogIndex(index)};
}

raft::Message Said(MessageType type, uint64_t term, uint64_t index = 0) {
  raft::Message message;
  message.type = type;
  message.from = kPeer;
  message.to = kSelf;
  message.term = Term(term);
  message.index = LogIndex(index);
  return message;
}

internal::MemberRecord Record() {
  internal::MemberRecord record;
  record.set_member_id(kPeer.value());
  record.set_incarnation(kDirectory);
  return record;
}

class PeerStartsTest : public testing::Test {
 protected:
  bool Accepts(const PeerStart& shown) const { return starts_.Judge(kPeer, shown).ok(); }
  std::string Refusal(const PeerStart& shown) const {
    const absl::Status judged = starts_.Judge(kPeer, shown);
    EXPECT_TRUE(absl::IsDataLoss(judged)) << judged;
    return std::string(judged.message());
  }

  PeerStarts starts_{kSelf};
};

// --- Starts ---

TEST_F(PeerStartsTest, AnyStartOfOneThatWasNeverMetIsAccepted) { EXPECT_TRUE(Accepts(Start(1))); }

TEST_F(PeerStartsTest, TheSameStartAndLaterOnesAreAccepted) {
  starts_.OnUp(kPeer, Start(4));
  EXPECT_TRUE(Accepts(Start(4)));
  EXPECT_TRUE(Accepts(Start(5)));
  EXPECT_TRUE(Accepts(Start(9)));
}

TEST_F(PeerStartsTest, AnEarlierStartIsRefusedAndTheTextSaysWhatToDo) {
  starts_.OnUp(kPeer, Start(4));
  EXPECT_THAT(Refusal(Start(3)), AllOf(HasSubstr("start 3"), HasSubstr("start 4 has been seen"),
                                       HasSubstr("cairn member replace 0000000000000002")));
}

TEST_F(PeerStartsTest, TheSameNumberWithAnotherTokenIsRefused) {
  starts_.OnUp(kPeer, Start(4));
  PeerStart copy = Start(4);
  ++copy.start.token;
  EXPECT_THAT(Refusal(copy), HasSubstr("start 4 of the directory was another one"));
}

TEST_F(PeerStartsTest, AnotherDirectoryIsNotJudged) {
  starts_.OnUp(kPeer, Start(4));
  PeerStart other = Start(1);
  other.incarnation = 78;
  EXPECT_TRUE(Accepts(other));
  starts_.OnUp(kPeer, other);
  EXPECT_TRUE(Accepts(other));
}

TEST_F(PeerStartsTest, WhatTheTableHasCountsForAMemberThatWasNeverMet) {
  internal::MemberRecord record = Record();
  record.mutable_start()->set_number(4);
  record.mutable_start()->set_token(400);
  starts_.SetRecorded({record});
  EXPECT_FALSE(Accepts(Start(3)));
  EXPECT_TRUE(Accepts(Start(4)));
  record.mutable_start()->set_token(401);
  starts_.SetRecorded({record});
  EXPECT_FALSE(Accepts(Start(4)));
  EXPECT_TRUE(Accepts(Start(5)));
}

// --- Promises ---

TEST_F(PeerStartsTest, ALaterStartMustShowWhatWasAcknowledged) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kAppendReply, 7, 90));
  EXPECT_TRUE(Accepts(Start(5, 7, 90)));
  EXPECT_TRUE(Accepts(Start(5, 7, 91)));
  EXPECT_TRUE(Accepts(Start(5, 8, 10))) << "a leader of a later term has replaced the end of its log";
  EXPECT_THAT(Refusal(Start(5, 7, 89)), AllOf(HasSubstr("up to entry 90 of term 7"), HasSubstr("up to 89")));
  EXPECT_THAT(Refusal(Start(5, 6, 200)), AllOf(HasSubstr("in term 7"), HasSubstr("at term 6")));
}

TEST_F(PeerStartsTest, TheLifeThatPromisedMayConnectAgainWithWhatItBeganWith) {
  starts_.OnUp(kPeer, Start(4, 1, 1));
  starts_.OnMessage(Said(MessageType::kAppendReply, 7, 90));
  EXPECT_TRUE(Accepts(Start(4, 1, 1)));
}

// It has called, and is not called back yet.
TEST_F(PeerStartsTest, WhatANewStartSaysBeforeItIsUpIsNotHeldAgainstIt) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnAccepted(kPeer, Start(5, 7, 90));
  starts_.OnMessage(Said(MessageType::kVote, 8));
  EXPECT_TRUE(Accepts(Start(5, 7, 90)));
  EXPECT_FALSE(Accepts(Start(6, 7, 90))) << "nor is it forgotten";
}

TEST_F(PeerStartsTest, ACopyThatCallsDoesNotShutItsMemberOut) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnAccepted(kPeer, Start(5));
  EXPECT_TRUE(Accepts(Start(4)));
}

TEST_F(PeerStartsTest, AnOlderAcknowledgementDoesNotLowerWhatIsKnown) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kAppendReply, 7, 90));
  starts_.OnMessage(Said(MessageType::kAppendReply, 7, 50));
  starts_.OnMessage(Said(MessageType::kAppendReply, 6, 300));
  EXPECT_FALSE(Accepts(Start(5, 7, 89)));
}

TEST_F(PeerStartsTest, AVoteGivenMustStillStand) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kVoteReply, 7));
  EXPECT_TRUE(Accepts(Start(5, 7, 0, kSelf.value())));
  EXPECT_TRUE(Accepts(Start(5, 8, 0, 3)));
  EXPECT_THAT(Refusal(Start(5, 7, 0, 0)), HasSubstr("vote in term 7"));
  EXPECT_FALSE(Accepts(Start(5, 7, 0, 3)));
  EXPECT_FALSE(Accepts(Start(5, 6)));
}

TEST_F(PeerStartsTest, ACandidatesTermAndOwnVoteStandButNotTheEndOfItsLog) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kVote, 7, 90));
  EXPECT_TRUE(Accepts(Start(5, 7, 80, kPeer.value()))) << "the leader of term 7 replaced the end of its log";
  EXPECT_FALSE(Accepts(Start(5, 7, 90, 0)));
  EXPECT_FALSE(Accepts(Start(5, 6, 90)));
}

TEST_F(PeerStartsTest, ALeadersHeartbeatSaysHowFarItsDiskIs) {
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kHeartbeat, 7, 90));
  EXPECT_TRUE(Accepts(Start(5, 7, 90, kPeer.value())));
  EXPECT_FALSE(Accepts(Start(5, 7, 89, kPeer.value())));
}

TEST_F(PeerStartsTest, RefusalsAndQuestionsPromiseNothing) {
  starts_.OnUp(kPeer, Start(4));
  raft::Message refusal = Said(MessageType::kAppendReply, 7, 90);
  refusal.reject = true;
  starts_.OnMessage(refusal);
  refusal.type = MessageType::kVoteReply;
  starts_.OnMessage(refusal);
  starts_.OnMessage(Said(MessageType::kPreVote, 8, 90));
  starts_.OnMessage(Said(MessageType::kPreVoteReply, 8));
  starts_.OnMessage(Said(MessageType::kHeartbeatReply, 8));
  EXPECT_TRUE(Accepts(Start(5)));
}

TEST_F(PeerStartsTest, WhatTheTableHasOfAPromiseCounts) {
  internal::MemberRecord record = Record();
  record.mutable_start()->set_number(4);
  record.mutable_start()->set_token(400);
  record.mutable_promise()->set_start(4);
  record.mutable_promise()->set_term(7);
  record.mutable_promise()->set_index(90);
  starts_.SetRecorded({record});
  EXPECT_FALSE(Accepts(Start(5, 7, 89)));
  EXPECT_TRUE(Accepts(Start(5, 7, 90)));
  // Even when it was accepted before that was known.
  starts_.OnUp(kPeer, Start(5, 7, 89));
  EXPECT_FALSE(Accepts(Start(5, 7, 89)));
}

// --- What is to be recorded ---

TEST_F(PeerStartsTest, ANewStartIsToBeRecordedOnce) {
  starts_.SetRecorded({Record()});
  EXPECT_FALSE(starts_.ToRecord(kPeer, false).has_value()) << "it was not met";
  starts_.OnUp(kPeer, Start(4));
  const auto seen = starts_.ToRecord(kPeer, false);
  ASSERT_TRUE(seen.has_value());
  EXPECT_EQ(seen->start().number(), 4u);
  EXPECT_EQ(seen->start().token(), 400u);
  EXPECT_EQ(seen->incarnation(), kDirectory);
  EXPECT_FALSE(seen->has_promise());
  internal::MemberRecord record = Record();
  *record.mutable_start() = seen->start();
  starts_.SetRecorded({record});
  EXPECT_FALSE(starts_.ToRecord(kPeer, false).has_value());
}

TEST_F(PeerStartsTest, APromiseIsRecordedWhenItIsAskedForAndGoesFurther) {
  internal::MemberRecord record = Record();
  record.mutable_start()->set_number(4);
  record.mutable_start()->set_token(400);
  starts_.SetRecorded({record});
  starts_.OnUp(kPeer, Start(4));
  starts_.OnMessage(Said(MessageType::kAppendReply, 7, 90));
  EXPECT_FALSE(starts_.ToRecord(kPeer, false).has_value());
  const auto seen = starts_.ToRecord(kPeer, true);
  ASSERT_TRUE(seen.has_value());
  EXPECT_EQ(seen->promise().start(), 4u);
  EXPECT_EQ(seen->promise().term(), 7u);
  EXPECT_EQ(seen->promise().index(), 90u);
  *record.mutable_promise() = seen->promise();
  starts_.SetRecorded({record});
  EXPECT_FALSE(starts_.ToRecord(kPeer, true).has_value());
}

TEST_F(PeerStartsTest, NothingIsRecordedOfAnotherDirectoryThanTheMembers) {
  internal::MemberRecord record = Record();
  record.set_incarnation(78);
  starts_.SetRecorded({record});
  starts_.OnUp(kPeer, Start(4));
  EXPECT_FALSE(starts_.ToRecord(kPeer, true).has_value());
}

}  // namespace
}  // namespace cairn::server
