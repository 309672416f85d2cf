#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

class ReadsTest : public PartsTest {
 protected:
  Answer<ClientError> Read(bool serializable) {
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_serializable(serializable);
    auto [answer, done] = AwaitResult();
    reads_.Range(Caller::Anonymous(), std::move(request), std::move(done));
    Settle();
    return answer;
  }
};

TEST_F(ReadsTest, OnlyALinearizableReadWaitsForAQuorum) {
  Lead();
  acknowledging_ = false;
  EXPECT_EQ(*Read(/*serializable=*/true), ClientError::kOk);
  const auto linearizable = Read(/*serializable=*/false);
  EXPECT_FALSE(linearizable->has_value());
  acknowledging_ = true;
  Settle();
  EXPECT_EQ(*linearizable, ClientError::kOk);
}

TEST_F(ReadsTest, ALinearizableReadWaitsForThePublicationButNotForEver) {
  Lead();
  disk_stalls_ = true;
  membership_.Publish();
  const auto read = Read(/*serializable=*/false);
  EXPECT_FALSE(read->has_value());
  EXPECT_EQ(*Read(/*serializable=*/true), ClientError::kOk);
  loop_.Advance(2 * context_.options.election_timeout);
  reads_.Tick(loop_.Now());
  Settle();
  EXPECT_FALSE(membership_.is_published());
  EXPECT_EQ(*read, ClientError::kOk);
}

TEST_F(ReadsTest, AnAbandonedRoundIsRepeatedAtTheNextTick) {
  Follow(kTwo);
  Read(/*serializable=*/false);
  reads_.AbandonRound();
  Settle();
  EXPECT_EQ(reads_.barriers().rounds(), 1U);
  reads_.Tick(loop_.Now());
  Settle();
  EXPECT_EQ(reads_.barriers().rounds(), 2U);
}

TEST_F(ReadsTest, AQuarantinedMemberRefusesAllReads) {
  DisagreeAt(64, 1, 2, 2);
  EXPECT_EQ(*Read(/*serializable=*/true), ClientError::kCorrupt);
  EXPECT_EQ(*Read(/*serializable=*/false), ClientError::kCorrupt);
}

}  // namespace
}  // namespace cairn::server
