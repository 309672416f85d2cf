#include "server/core/node/member_changes.h"

#include <gtest/gtest.h>

#include <optional>

namespace cairn::server {
namespace {

using internal::MemberChange;
using raft::NodeId;

raft::Configuration Voters(std::vector<NodeId> voters, std::vector<NodeId> outgoing = {},
                           std::vector<NodeId> learners = {}) {
  raft::Configuration configuration;
  configuration.voters = std::move(voters);
  configuration.voters_outgoing = std::move(outgoing);
  configuration.learners = std::move(learners);
  return configuration;
}

class MemberChangesTest : public testing::Test {
 protected:
  // Asked, allowed and applied, when Raft's configuration was `at_apply`.
  void Begin(MemberChange::Kind kind, uint64_t id, const raft::Configuration& at_apply) {
    MemberChange change;
    change.set_kind(kind);
    change.set_member_id(id);
    changes_.Add(Caller::Anonymous(), change, [this](ClientError error) { answer_ = error; }, now_);
    const std::vector<MemberCheck> asked = changes_.TakeUnsent(now_);
    ASSERT_EQ(asked.size(), 1u);
    ASSERT_TRUE(changes_.OnAnswer({asked[0].call_id, ClientError::kOk}).has_value());
    changes_.OnProposed(asked[0].call_id, ClientError::kOk, at_apply);
  }

  const absl::Duration now_ = absl::Seconds(100);
  MemberChanges changes_{1, {}};
  std::optional<ClientError> answer_;
};

TEST_F(MemberChangesTest, ARemovalIsAnsweredWhenItsJointConfigurationHasBeenLeft) {
  const std::vector<NodeId> old = {NodeId(1), NodeId(2), NodeId(3)};
  Begin(MemberChange::REMOVE, 3, Voters(old));
  changes_.OnConfiguration(Voters({NodeId(1), NodeId(2)}, old));
  EXPECT_FALSE(answer_.has_value());
  changes_.OnConfiguration(Voters({NodeId(1), NodeId(2)}));
  EXPECT_EQ(answer_, ClientError::kOk);
}

TEST_F(MemberChangesTest, OneThatRemovesTheMemberItselfIsAnsweredWhenItIsToldSo) {
  Begin(MemberChange::REMOVE, 3, Voters({NodeId(1), NodeId(2), NodeId(3)}));
  changes_.OnRemoved(NodeId(2));
  EXPECT_FALSE(answer_.has_value());
  changes_.OnRemoved(NodeId(3));
  EXPECT_EQ(answer_, ClientError::kOk);
}

TEST_F(MemberChangesTest, AnAdditionIsAnsweredWhenTheMemberIsThereAndNoStepIsLeft) {
  Begin(MemberChange::ADD, 4, Voters({NodeId(1), NodeId(2)}));
  EXPECT_FALSE(answer_.has_value());
  changes_.OnConfiguration(Voters({NodeId(1)}, {NodeId(1), NodeId(2)}, {NodeId(4)}));
  EXPECT_FALSE(answer_.has_value());
  changes_.OnConfiguration(Voters({NodeId(1)}, {}, {NodeId(4)}));
  EXPECT_EQ(answer_, ClientError::kOk);
}

TEST_F(MemberChangesTest, NewAddressesWaitForNothing) {
  Begin(MemberChange::UPDATE, 2, Voters({NodeId(1)}, {NodeId(1), NodeId(2)}));
  EXPECT_EQ(answer_, ClientError::kOk);
}

TEST_F(MemberChangesTest, WhatDoesNotFollowInTimeFailsWithTheOutcomeOpen) {
  Begin(MemberChange::REMOVE, 2, Voters({NodeId(1), NodeId(2)}));
  changes_.Tick(now_ + MemberChanges::Limits().time_limit - absl::Milliseconds(1));
  EXPECT_FALSE(answer_.has_value());
  changes_.Tick(now_ + MemberChanges::Limits().time_limit);
  EXPECT_EQ(answer_, ClientError::kTimeout);
}

TEST(HoldsMemberChangeTest, FindsItAnywhereInABatchAndNowhereElse) {
  internal::CommandBatch batch;
  EXPECT_FALSE(HoldsMemberChange(batch.SerializeAsString()));
  for (int i = 0; i < 3; ++i) {
    internal::Command* put = batch.add_commands();
    put->set_origin(7);
    put->set_request_id(static_cast<uint64_t>(i));
    put->mutable_put()->set_value("\x9a\x01\x9a\x01");  // as a change of members begins
  }
  EXPECT_FALSE(HoldsMemberChange(batch.SerializeAsString()));
  batch.mutable_commands(1)->mutable_member_change()->set_member_id(3);
  EXPECT_TRUE(HoldsMemberChange(batch.SerializeAsString()));
  // Two batches, one behind the other.
  internal::CommandBatch other;
  other.add_commands()->mutable_put()->set_key("k");
  EXPECT_TRUE(HoldsMemberChange(other.SerializeAsString() + batch.SerializeAsString()));
}

}  // namespace
}  // namespace cairn::server
