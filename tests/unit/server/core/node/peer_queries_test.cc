#include "server/core/node/peer_queries.h"

#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/fake_loop.h"

namespace cairn::server {
namespace {

constexpr raft::NodeId kPeer(2);
constexpr auto kKind = QueryKind::kRegistrySubscribers;

class PeerQueriesTest : public testing::Test {
 protected:
  MemberQueries::Done Keep() {
    return [this](absl::StatusOr<std::string> answer) {
      ASSERT_FALSE(answer_.has_value()) << "answered twice";
      answer_ = std::move(answer);
    };
  }
  void Ask() { queries_.Ask(kPeer, kKind, "who?", absl::Seconds(1), Keep()); }

  FakeLoop loop_;
  bool connected_ = true;
  std::vector<PeerQuery> sent_;
  PeerQueries queries_{loop_, 7, [this](raft::NodeId, PeerQuery query) {
                         if (connected_) sent_.push_back(std::move(query));
                         return connected_;
                       }};
  std::optional<absl::StatusOr<std::string>> answer_;
};

TEST_F(PeerQueriesTest, AskerGetsWhatTheHandlerOfTheOtherMemberSays) {
  PeerQueries other(loop_, 1, [](raft::NodeId, PeerQuery) { return false; });
  other.SetHandler(kKind, [](std::string_view question) { return std::string(question) + " me"; });
  Ask();
  ASSERT_EQ(sent_.size(), 1u);
  queries_.OnAnswer(kPeer, other.Answer(sent_[0]));
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(**answer_, "who? me");
  loop_.Advance(absl::Seconds(2));  // the time limit is over without effect
}

TEST_F(PeerQueriesTest, MemberWithoutSuchAHandlerSaysSo) {
  Ask();
  queries_.OnAnswer(kPeer, PeerQueries(loop_, 1, nullptr).Answer(sent_[0]));
  EXPECT_TRUE(absl::IsUnavailable(answer_->status())) << answer_->status();
}

TEST_F(PeerQueriesTest, FailsAtOnceWithoutAConnection) {
  connected_ = false;
  Ask();
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(answer_->status().message(), "not connected");
}

TEST_F(PeerQueriesTest, FailsWhenTheTimeLimitPassesAndIgnoresTheLateAnswer) {
  Ask();
  loop_.Advance(absl::Milliseconds(999));
  EXPECT_FALSE(answer_.has_value());
  loop_.Advance(absl::Milliseconds(1));
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(answer_->status().message(), "no answer within 1s");
  queries_.OnAnswer(kPeer, {.call_id = sent_[0].call_id, .known = true, .answer = "late"});
}

TEST_F(PeerQueriesTest, FailsWhenTheConnectionBreaks) {
  Ask();
  queries_.OnPeerDown(raft::NodeId(3));
  EXPECT_FALSE(answer_.has_value());
  queries_.OnPeerDown(kPeer);
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(answer_->status().message(), "the connection broke");
}

TEST_F(PeerQueriesTest, AnswerOfAnotherMemberDoesNotCount) {
  Ask();
  queries_.OnAnswer(raft::NodeId(3), {.call_id = sent_[0].call_id, .known = true, .answer = "I"});
  EXPECT_FALSE(answer_.has_value());
  queries_.Stop();
  EXPECT_TRUE(absl::IsUnavailable(answer_->status()));
}

}  // namespace
}  // namespace cairn::server
