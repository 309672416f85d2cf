#include "server/core/node/proposals.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/parse.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

internal::Command Put(const std::string& key, size_t value_bytes = 1) {
  internal::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(std::string(value_bytes, 'v'));
  return command;
}

internal::CommandBatch Parse(const raft::Payload& payload) {
  internal::CommandBatch batch;
  EXPECT_TRUE(batch.ParseFromString(*payload));
  return batch;
}

std::vector<std::string> Keys(const raft::Payload& payload) {
  std::vector<std::string> keys;
  const internal::CommandBatch batch = Parse(payload);
  for (const internal::Command& command : batch.commands()) keys.push_back(command.put().key());
  return keys;
}

class ProposalsTest : public ::testing::Test {
 protected:
  void Add(const std::string& key, absl::Duration now = absl::ZeroDuration(), size_t value_bytes = 1) {
    internal::Command command = Put(key, value_bytes);
    proposals_.Add(
        proposals_.Serialize(command),
        [this, key](storage::Result&& result) { answers_.push_back({key, result.error}); }, now);
  }

  struct Answer {
    std::string key;
    ClientError error;
    bool operator==(const Answer&) const = default;
  };

  Proposals::Limits limits_{.max_batch_bytes = 1000, .time_limit = absl::Seconds(7)};
  Proposals proposals_{raft::NodeId(9), 100, limits_};
  std::vector<Answer> answers_;
};

TEST_F(ProposalsTest, BatchHoldsQueuedCommandsInOrderWithOriginAndId) {
  Add("a");
  Add("b");
  const internal::CommandBatch batch = Parse(proposals_.TakeBatch(raft::Term(1), false));
  ASSERT_EQ(batch.commands_size(), 2);
  EXPECT_EQ(batch.commands(0).origin(), 9u);
  EXPECT_EQ(batch.commands(0).request_id(), 100u);
  EXPECT_EQ(batch.commands(1).request_id(), 101u);
  EXPECT_FALSE(proposals_.has_queued());
}

TEST_F(ProposalsTest, ACommandIsAwaitedUntilItIsAnswered) {
  Add("a");
  Add("b");
  proposals_.TakeBatch(raft::Term(1), false);
  EXPECT_TRUE(proposals_.IsAwaited(101));
  proposals_.Complete(101, {});
  EXPECT_FALSE(proposals_.IsAwaited(101));
  EXPECT_TRUE(proposals_.IsAwaited(100));
  EXPECT_FALSE(proposals_.IsAwaited(99));  // of an earlier life of the process
}

TEST_F(ProposalsTest, BatchesPutOneBehindTheOtherAreOneBatch) {
  Add("a");
  const raft::Payload first = proposals_.TakeBatch(raft::Term(1), true);
  Add("b");
  const raft::Payload second = proposals_.TakeBatch(raft::Term(1), true);
  EXPECT_THAT(Keys(std::make_shared<const std::string>(*first + *second)), ElementsAre("a", "b"));
}

TEST_F(ProposalsTest, BatchEndsAtItsByteLimitButHoldsAtLeastOne) {
  Add("a", absl::ZeroDuration(), 1500);
  Add("b", absl::ZeroDuration(), 600);
  Add("c", absl::ZeroDuration(), 600);
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(1), false)), ElementsAre("a"));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(1), false)), ElementsAre("b"));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(1), false)), ElementsAre("c"));
}

// Protocol Buffers writes messages of any depth, and reads 100 levels.
TEST_F(ProposalsTest, WhatTheDoorsTakeCanBeReadFromTheLog) {
  const auto nested_groups = [](int depth) {  // of a field that nobody knows
    return std::string(static_cast<size_t>(depth), '\x7b') + std::string(static_cast<size_t>(depth), '\x7c');
  };
  etcdserverpb::PutRequest put;
  EXPECT_FALSE(ParseRequest(nested_groups(kMaxRequestDepth + 1), &put));
  ASSERT_TRUE(ParseRequest(nested_groups(kMaxRequestDepth - 1), &put));
  internal::Command command;
  *command.mutable_put() = put;
  proposals_.Add(proposals_.Serialize(command), [](storage::Result&&) {}, absl::ZeroDuration());
  const auto batch = proposals_.TakeBatch(raft::Term(1), false);
  ASSERT_NE(batch, nullptr);
  EXPECT_TRUE(internal::CommandBatch().ParseFromString(*batch));
}

TEST_F(ProposalsTest, AnswersOnceAndOnlyItsOwnCommands) {
  Add("a");
  proposals_.TakeBatch(raft::Term(1), false);
  proposals_.Complete(99, {});   // of an earlier life
  proposals_.Complete(101, {});  // never given out
  EXPECT_THAT(answers_, IsEmpty());
  proposals_.Complete(100, {});
  proposals_.Complete(100, {});
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kOk}));
  EXPECT_EQ(proposals_.waiting(), 0u);
}

TEST_F(ProposalsTest, ACommandWhoseTimeRanOutBeforeItWasSentIsNeverSent) {
  Add("a");
  Add("b", absl::Seconds(3));
  proposals_.Expire(absl::Seconds(8), /*leader_known=*/false);
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kNoLeader}));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(1), false)), ElementsAre("b"));
}

TEST_F(ProposalsTest, ASentCommandWhoseTimeRanOutHasAnUnknownOutcome) {
  Add("a");
  proposals_.TakeBatch(raft::Term(1), false);
  proposals_.Expire(absl::Seconds(8), /*leader_known=*/false);
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kTimeout}));
}

TEST_F(ProposalsTest, AnEntryOfALaterTermEndsWhatWasSentBefore) {
  Add("a");
  proposals_.TakeBatch(raft::Term(3), false);
  Add("b");
  proposals_.TakeBatch(raft::Term(4), true);
  Add("c");  // still queued: it will be sent in the new term
  proposals_.SettleSentBefore(raft::Term(4));
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kLeaderChanged}));
}

TEST_F(ProposalsTest, ForwardsThatMissedTheirTermAreSentAgainBeforeLaterCommands) {
  for (const char* key : {"applied", "refused", "unanswered"}) Add(key);
  proposals_.TakeBatch(raft::Term(3), true);
  proposals_.Refused(101, ClientError::kLeaderChanged);
  Add("later");
  EXPECT_EQ(proposals_.TakeBatch(raft::Term(4), true), nullptr);
  proposals_.OnApplied(100);
  proposals_.Complete(100, {});
  proposals_.SettleSentBefore(raft::Term(4));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(4), true)), ElementsAre("refused", "unanswered", "later"));
  EXPECT_THAT(answers_, ElementsAre(Answer{"applied", ClientError::kOk}));
  EXPECT_EQ(proposals_.queued_bytes(), 0u);
}

TEST_F(ProposalsTest, ALostForwardIsNotRepeatedAfterALaterOneWasApplied) {
  for (const char* key : {"lost", "applied", "unanswered"}) {
    Add(key);
    proposals_.TakeBatch(raft::Term(3), true);
  }
  proposals_.OnApplied(101);
  proposals_.Complete(101, {});
  proposals_.SettleSentBefore(raft::Term(4));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(4), true)), ElementsAre("unanswered"));
  EXPECT_THAT(answers_,
              ElementsAre(Answer{"applied", ClientError::kOk}, Answer{"lost", ClientError::kLeaderChanged}));
}

TEST_F(ProposalsTest, ARepeatedCommandIgnoresLateRefusalsAndIsNotRepeatedAgain) {
  Add("a");
  proposals_.TakeBatch(raft::Term(3), true);
  proposals_.SettleSentBefore(raft::Term(4));
  proposals_.TakeBatch(raft::Term(4), true);
  for (const ClientError late : {ClientError::kLeaderChanged, ClientError::kTooManyRequests})
    proposals_.Refused(100, late);
  EXPECT_FALSE(proposals_.LeaderResigned(raft::Term(4)));
  EXPECT_THAT(answers_, IsEmpty());
  proposals_.SettleSentBefore(raft::Term(5));
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kLeaderChanged}));
}

TEST_F(ProposalsTest, ASecondRefusalBelongsToTheSecondAttempt) {
  Add("a");
  proposals_.TakeBatch(raft::Term(3), true);
  proposals_.Refused(100, ClientError::kLeaderChanged);
  proposals_.SettleSentBefore(raft::Term(4));
  proposals_.TakeBatch(raft::Term(4), true);
  proposals_.Refused(100, ClientError::kTooManyRequests);
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kTooManyRequests}));
}

TEST_F(ProposalsTest, ACommandThatMustNotBeRepeatedEndsWithItsTerm) {
  internal::Command command = Put("a");
  ClientError error = ClientError::kOk;
  proposals_.Add(
      proposals_.Serialize(command), [&error](storage::Result&& result) { error = result.error; },
      absl::ZeroDuration(), Caller::Anonymous(), Proposals::Urgency::kUrgent, 0, Proposals::Repeat::kNever);
  proposals_.TakeBatch(raft::Term(3), true);
  proposals_.SettleSentBefore(raft::Term(4));
  EXPECT_EQ(error, ClientError::kLeaderChanged);
  EXPECT_FALSE(proposals_.has_queued());
}

TEST_F(ProposalsTest, OnlyARefusedForwardOutlivesItsConnection) {
  Add("refused");
  Add("unknown");
  proposals_.TakeBatch(raft::Term(3), true);
  proposals_.Refused(100, ClientError::kLeaderChanged);
  proposals_.FailForwarded(ClientError::kTimeoutConnectionLost);
  proposals_.SettleSentBefore(raft::Term(4));
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(4), true)), ElementsAre("refused"));
}

TEST_F(ProposalsTest, ABrokenConnectionFailsOnlyWhatWasForwarded) {
  Add("own");
  proposals_.TakeBatch(raft::Term(1), false);
  Add("forwarded");
  proposals_.TakeBatch(raft::Term(1), true);
  Add("queued");
  proposals_.FailForwarded(ClientError::kTimeoutConnectionLost);
  EXPECT_THAT(answers_, ElementsAre(Answer{"forwarded", ClientError::kTimeoutConnectionLost}));
}

TEST_F(ProposalsTest, AnAnswerMayAddTheNextCommand) {
  internal::Command first = Put("a");
  proposals_.Add(proposals_.Serialize(first), [this](storage::Result&&) { Add("b"); }, absl::ZeroDuration());
  proposals_.TakeBatch(raft::Term(1), false);
  proposals_.Complete(100, {});
  EXPECT_THAT(Keys(proposals_.TakeBatch(raft::Term(1), false)), ElementsAre("b"));
}

TEST_F(ProposalsTest, StoppingAnswersEverybody) {
  Add("a");
  proposals_.TakeBatch(raft::Term(1), false);
  Add("b");
  proposals_.FailAll(ClientError::kStopped);
  EXPECT_THAT(answers_, ElementsAre(Answer{"a", ClientError::kStopped}, Answer{"b", ClientError::kStopped}));
  EXPECT_FALSE(proposals_.has_queued());
}

}  // namespace
}  // namespace cairn::server
