#include "server/core/node/reconcile.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::server {
namespace {

using internal::MemberChange;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Three voters, the first of which leads; all is well.
class ReconcileTest : public ::testing::Test {
 protected:
  ReconcileTest() {
    view_.self = Id(1);
    view_.last_index = raft::LogIndex(10'000);
    view_.last_index_before = raft::LogIndex(9'900);
    for (uint64_t id : {1, 2, 3}) {
      view_.configuration.voters.push_back(Id(id));
      view_.configuration.incarnations.push_back({Id(id), 10 + id});
      Record(id);
      if (id == 1) continue;
      Peer(id, 10'000);
      view_.shown[Id(id)] = 10 + id;
    }
  }

  static raft::NodeId Id(uint64_t id) { return raft::NodeId(id); }
  internal::MemberRecord& Record(uint64_t id) {
    view_.members.emplace_back().set_member_id(id);
    return view_.members.back();
  }
  raft::PeerStatus& Peer(uint64_t id, uint64_t match) {
    raft::PeerStatus& peer = view_.peers.emplace_back();
    peer.id = Id(id);
    peer.match = raft::LogIndex(match);
    peer.replicating = true;
    peer.active = true;
    return peer;
  }
  // A fourth member in Raft's list of learners.
  internal::MemberRecord& Learner(bool started) {
    view_.configuration.learners.push_back(Id(4));
    if (started) {
      view_.configuration.incarnations.push_back({Id(4), 14});
      view_.shown[Id(4)] = 14;
    }
    return Record(4);
  }
  MemberChange Change(MemberChange::Kind kind, uint64_t id) {
    MemberChange change;
    change.set_kind(kind);
    change.set_member_id(id);
    return change;
  }

  // Gives each voter an address, and returns a replacement of `old` at `url`.
  MemberChange Replacement(uint64_t old, const std::string& url) {
    for (internal::MemberRecord& member : view_.members) {
      if (member.peer_urls().empty())
        member.add_peer_urls("http://m" + std::to_string(member.member_id()) + ":1");
    }
    MemberChange change = Change(MemberChange::REPLACE, 10 + old);
    change.set_replaces(old);
    change.add_peer_urls(url);
    return change;
  }
  void Accept(const MemberChange& replacement) {
    Record(replacement.member_id()).set_replaces(replacement.replaces());
    *view_.members.back().mutable_peer_urls() = replacement.peer_urls();
  }

  ClusterView view_;
};

TEST_F(ReconcileTest, AReplacementInPlaceNeedsAMajorityWithoutTheOldMember) {
  EXPECT_EQ(CheckReachable(view_, Replacement(1, "http://m1:1")), ClientError::kOk);
  view_.shown.erase(Id(3));
  EXPECT_EQ(CheckReachable(view_, Replacement(1, "http://m1:1")), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Replacement(2, "https://m2:1")), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Replacement(2, "http://elsewhere:1")), ClientError::kOk);
  EXPECT_EQ(CheckReachable(view_, Replacement(3, "http://m3:1")), ClientError::kOk);
}

TEST_F(ReconcileTest, LaterChangesDoNotCountOnAMemberThatIsReplacedInPlace) {
  Accept(Replacement(2, "http://m2:1"));
  EXPECT_EQ(CheckReachable(view_, Replacement(3, "http://m3:1")), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kUnhealthy);
  view_.shown.erase(Id(3));
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 12)), ClientError::kOk) << "takes it back";
}

TEST_F(ReconcileTest, ApprovedChangesCountBeforeTheTableShowsThem) {
  view_.approved = {Change(MemberChange::REMOVE, 3)};
  EXPECT_EQ(CheckReachable(view_, Replacement(2, "http://m2:1")), ClientError::kUnhealthy);
  view_.approved = {Replacement(2, "http://m2:1")};
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, view_.approved.front()), ClientError::kOk) << "asked again";
}

TEST_F(ReconcileTest, AnUpdateCannotTurnAReplacementIntoOneInPlace) {
  Accept(Replacement(2, "http://elsewhere:1"));
  view_.shown.erase(Id(3));
  MemberChange update = Change(MemberChange::UPDATE, 12);
  update.add_peer_urls("http://m2:1");
  EXPECT_EQ(CheckReachable(view_, update), ClientError::kUnhealthy);
}

TEST_F(ReconcileTest, NothingIsDueWhenTheConfigurationFollowsTheTable) {
  EXPECT_FALSE(DesiredConfiguration(view_).has_value());
}

TEST_F(ReconcileTest, AnAddedVoterBeginsAsALearner) {
  Record(4);
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_EQ(desired->configuration.voters, view_.configuration.voters);
  EXPECT_THAT(desired->configuration.learners, ElementsAre(Id(4)));
  EXPECT_EQ(desired->configuration.incarnations, view_.configuration.incarnations);
  EXPECT_THAT(desired->context.commands(), IsEmpty());
}

TEST_F(ReconcileTest, ADataDirectoryIsRecordedWhenItsMemberConnects) {
  Learner(/*started=*/false);
  Peer(4, 10'000);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value());
  view_.shown[Id(4)] = 77;
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_EQ(desired->configuration.IncarnationOf(Id(4)), 77u);
  EXPECT_THAT(desired->configuration.learners, ElementsAre(Id(4))) << "it does not vote in the same step";
  EXPECT_EQ(desired->context.commands(0).member_started().incarnation(), 77u);
}

TEST_F(ReconcileTest, ARecordedDirectoryIsNotReplacedByAnother) {
  view_.shown[Id(2)] = 99;
  EXPECT_FALSE(DesiredConfiguration(view_).has_value());
}

TEST_F(ReconcileTest, AVoterThatHasCaughtUpVotes) {
  Learner(/*started=*/true);
  raft::PeerStatus& peer = Peer(4, 9'000);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "too far behind";
  peer.match = raft::LogIndex(9'990);
  peer.active = false;
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "not heard of";
  peer.active = true;
  peer.snapshot = true;
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "waits for a snapshot";
  peer.snapshot = false;
  peer.replicating = false;
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "nothing says yet that it takes more";
  peer.match = view_.last_index;
  view_.shown.erase(Id(4));
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "its connection is gone";
  view_.shown[Id(4)] = 14;
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_THAT(desired->configuration.voters, ElementsAre(Id(1), Id(2), Id(3), Id(4)));
  EXPECT_THAT(desired->configuration.learners, IsEmpty());
  EXPECT_THAT(desired->context.commands(), IsEmpty());
}

TEST_F(ReconcileTest, AVoterThatIsFarOffVotesThoughEntriesAreAlwaysOnTheirWayToIt) {
  Learner(/*started=*/true);
  raft::PeerStatus& peer = Peer(4, 9'800);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "it takes longer than an election timeout";
  for (int rounds = 0; rounds < 3; ++rounds) {
    view_.last_index_before = view_.last_index;
    view_.last_index += 1'000;
    peer.match = view_.last_index - 200;
    const auto desired = DesiredConfiguration(view_);
    ASSERT_TRUE(desired.has_value());
    EXPECT_TRUE(desired->configuration.IsVoter(Id(4)));
  }
}

TEST_F(ReconcileTest, ALearnerStaysOneUnlessItIsToBePromotedByItself) {
  internal::MemberRecord& record = Learner(/*started=*/true);
  record.set_learner(true);
  Peer(4, 10'000);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value());
  view_.members.back().set_auto_promote(true);
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_TRUE(desired->configuration.IsVoter(Id(4)));
  EXPECT_EQ(desired->context.commands(0).member_change().kind(), MemberChange::PROMOTE);
  EXPECT_EQ(desired->context.commands(0).member_change().member_id(), 4u);
}

TEST_F(ReconcileTest, AReplacementTakesTheVoteOfTheOldOneInOneStep) {
  Learner(/*started=*/true).set_replaces(2);
  raft::PeerStatus& peer = Peer(4, 5'000);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value()) << "the old one stays until then";
  peer.match = raft::LogIndex(10'000);
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_THAT(desired->configuration.voters, ElementsAre(Id(1), Id(3), Id(4)));
  EXPECT_EQ(desired->configuration.IncarnationOf(Id(2)), 0u);
  ASSERT_EQ(desired->context.commands_size(), 1);
  EXPECT_EQ(desired->context.commands(0).member_change().kind(), MemberChange::REMOVE);
  EXPECT_EQ(desired->context.commands(0).member_change().member_id(), 2u);
}

TEST_F(ReconcileTest, WhoWasRemovedIsInNoList) {
  view_.members[2].set_removed(true);
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_THAT(desired->configuration.voters, ElementsAre(Id(1), Id(2)));
  EXPECT_FALSE(desired->configuration.Contains(Id(3)));
  EXPECT_EQ(desired->configuration.IncarnationOf(Id(3)), 0u);
}

TEST_F(ReconcileTest, TheLeaderItselfMayBeRemoved) {
  view_.members[0].set_removed(true);
  const auto desired = DesiredConfiguration(view_);
  ASSERT_TRUE(desired.has_value());
  EXPECT_THAT(desired->configuration.voters, ElementsAre(Id(2), Id(3)));
}

TEST_F(ReconcileTest, ChangesNeedAnActiveQuorum) {
  view_.peers[0].active = view_.peers[1].active = false;
  for (auto kind : {MemberChange::ADD, MemberChange::REMOVE, MemberChange::UPDATE, MemberChange::REPLACE}) {
    EXPECT_EQ(CheckReachable(view_, Change(kind, 2)), ClientError::kUnhealthy);
  }
}

TEST_F(ReconcileTest, ADeadMemberMayBeRemovedButNotALiveOneBesideIt) {
  view_.peers[0].active = false;  // 2
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 2)), ClientError::kOk);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::ADD, 4)), ClientError::kOk);
}

TEST_F(ReconcileTest, AMemberThatHasJustDiedCountsNoMore) {
  view_.shown.erase(Id(2));  // Raft has heard of it a moment ago
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 2)), ClientError::kOk);
}

TEST_F(ReconcileTest, RemovalsAllowedOneByOneDoNotLeaveAMajorityOfDeadVoters) {
  view_.configuration.voters.push_back(Id(4));
  view_.configuration.incarnations.push_back({Id(4), 14});
  Record(4);  // dead
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 2)), ClientError::kOk);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kOk);
  view_.members[1].set_removed(true);
  EXPECT_TRUE(DesiredConfiguration(view_).has_value());
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 3)), ClientError::kUnhealthy);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::REMOVE, 4)), ClientError::kOk);
  view_.members[2].set_removed(true);
  EXPECT_FALSE(DesiredConfiguration(view_).has_value());
}

TEST_F(ReconcileTest, ALearnerFarBehindIsNotReady) {
  Learner(/*started=*/true).set_learner(true);
  raft::PeerStatus& peer = Peer(4, 8'999);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::PROMOTE, 4)), ClientError::kLearnerNotReady);
  peer.match = raft::LogIndex(9'000);
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::PROMOTE, 4)), ClientError::kOk);
  peer.active = false;
  EXPECT_EQ(CheckReachable(view_, Change(MemberChange::PROMOTE, 4)), ClientError::kLearnerNotReady);
}

}  // namespace
}  // namespace cairn::server
