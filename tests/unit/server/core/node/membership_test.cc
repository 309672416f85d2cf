#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using MembershipTest = PartsTest;

TEST_F(MembershipTest, AMemberPublishesItsAddressesOnce) {
  Lead();
  for (int i = 0; i < 2; ++i) {
    membership_.Tick();
    Settle();
  }
  EXPECT_THAT(outside_.events, testing::ElementsAre("published"));
  EXPECT_EQ(membership_.Members()[0].client_urls, context_.options.client_urls);
}

TEST_F(MembershipTest, AChangeIsAnsweredWhenTheConfigurationHasFollowed) {
  Lead();
  internal::MemberChange change;
  change.set_kind(internal::MemberChange::ADD);
  change.set_member_id(4);
  change.set_learner(true);
  change.add_peer_urls("http://127.0.0.1:4380");
  auto [answer, done] = AwaitError();
  membership_.Change(Caller::Anonymous(), change, std::move(done));
  Settle();
  EXPECT_FALSE(answer->has_value());
  membership_.Reconcile();
  Settle();
  membership_.changes().OnConfiguration(store().configuration());
  EXPECT_EQ(*answer, ClientError::kOk);
  EXPECT_EQ(outside_.peers.size(), 4U);
}

TEST_F(MembershipTest, AFollowerAsksTheLeaderBeforeItProposesAChange) {
  Follow(kTwo);
  auto [answer, done] = AwaitError();
  membership_.Change(Caller::Anonymous(), {}, std::move(done));
  Settle();
  ASSERT_EQ(peers_.OutboxOf(kTwo).member_checks.size(), 1U);
  membership_.OnCheckAnswer({peers_.OutboxOf(kTwo).member_checks[0].call_id, ClientError::kUnhealthy});
  EXPECT_EQ(*answer, ClientError::kUnhealthy);
  EXPECT_EQ(commands_.proposals().waiting(), 0U);
}

}  // namespace
}  // namespace cairn::server
