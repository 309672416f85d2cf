#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

class LeasesTest : public PartsTest {
 protected:
  void LeadWithLease() {
    Lead();
    internal::Command grant;
    grant.mutable_lease_grant()->set_id(7);
    grant.mutable_lease_grant()->set_ttl_s(2);
    Propose(grant);
    Settle();
  }
  void PassSeconds(int seconds) {
    for (int tick = 0; tick < 10 * seconds; ++tick) {
      loop_.Advance(absl::Milliseconds(100));
      leases_.Expire();
      Settle();
    }
  }
};

TEST_F(LeasesTest, ALeaseExpiresUnlessItIsRenewed) {
  LeadWithLease();
  int64_t ttl_s = 0;
  for (int i = 0; i < 4; ++i) {
    leases_.Ask(Caller::Anonymous(), storage::LeaseId(7), /*keep_alive=*/true,
                [&](LeaseTime time) { ttl_s += time.ttl_s; });
    PassSeconds(1);
  }
  EXPECT_EQ(ttl_s, 8);
  EXPECT_EQ(store().lease_count(), 1U);
  PassSeconds(2);
  EXPECT_EQ(store().lease_count(), 0U);
}

TEST_F(LeasesTest, TimeWithoutAQuorumDoesNotCount) {
  LeadWithLease();
  acknowledging_ = false;
  PassSeconds(5);
  acknowledging_ = true;
  PassSeconds(1);
  EXPECT_EQ(store().lease_count(), 1U);
}

TEST_F(LeasesTest, TheCallsOfOneBatchShareABarrier) {
  LeadWithLease();
  int answered = 0;
  leases_.AnswerAtLeader(std::vector<LeaseCall>(100, {1, 7, true}), [&](const LeaseAnswer& answer) {
    answered += answer.error == ClientError::kOk ? 1 : 0;
  });
  EXPECT_EQ(reads_.barriers().waiting(), 1U);
  Settle();
  EXPECT_EQ(answered, 100);
}

TEST_F(LeasesTest, AFollowerSendsItsCallsToTheLeaderAndAnswersNone) {
  Follow(kThree);
  leases_.Ask(Caller::Anonymous(), storage::LeaseId(7), /*keep_alive=*/true, [](LeaseTime) {});
  Settle();
  ASSERT_EQ(peers_.OutboxOf(kThree).lease_calls.size(), 1U);
  ClientError error = ClientError::kOk;
  leases_.AnswerAtLeader({LeaseCall{1, 7, true}}, [&](const LeaseAnswer& answer) { error = answer.error; });
  EXPECT_EQ(error, ClientError::kNotLeader);
}

}  // namespace
}  // namespace cairn::server
