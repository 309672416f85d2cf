#include "storage/mvcc/member_table.h"

#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

using cairn::internal::MemberChange;
using cairn::internal::MemberRecord;

std::string UrlOf(uint64_t id) { return "http://10.0.0." + std::to_string(id) + ":2380"; }

MemberRecord Member(uint64_t id, bool started = true, bool learner = false) {
  MemberRecord record;
  record.set_member_id(id);
  record.add_peer_urls(UrlOf(id));
  record.set_learner(learner);
  if (started) record.set_incarnation(1000 + id);
  return record;
}

MemberChange Change(MemberChange::Kind kind, uint64_t id, uint64_t url_of = 0) {
  MemberChange change;
  change.set_kind(kind);
  change.set_member_id(id);
  if (url_of != 0) change.add_peer_urls(UrlOf(url_of));
  return change;
}
MemberChange Add(uint64_t id, bool learner = false) {
  MemberChange change = Change(MemberChange::ADD, id, id);
  change.set_learner(learner);
  return change;
}
MemberChange AddObserver(uint64_t id) {
  MemberChange change = Add(id, /*learner=*/true);
  change.set_observer(true);
  return change;
}
MemberChange Replace(uint64_t old_id, uint64_t id, uint64_t url_of = 0) {
  MemberChange change = Change(MemberChange::REPLACE, id, url_of == 0 ? id : url_of);
  change.set_replaces(old_id);
  return change;
}
MemberChange Remove(uint64_t id) { return Change(MemberChange::REMOVE, id); }
MemberChange Promote(uint64_t id) { return Change(MemberChange::PROMOTE, id); }
MemberChange Update(uint64_t id, uint64_t url_of) { return Change(MemberChange::UPDATE, id, url_of); }

// Members 1, 2, … that have all started and vote.
class MemberTableTest : public testing::Test {
 protected:
  void Begin(uint64_t voters) {
    for (uint64_t id = 1; id <= voters; ++id) {
      table_.Load(Member(id));
      configuration_.voters.push_back(raft::NodeId(id));
    }
  }
  ClientError Check(const MemberChange& change) const { return table_.Check(change, configuration_); }
  ClientError Do(const MemberChange& change) {
    const ClientError error = Check(change);
    if (error == ClientError::kOk) table_.Apply(change, configuration_, ++index_);
    return error;
  }
  void Votes(uint64_t id) {
    table_.SetIncarnation(id, 1000 + id);
    configuration_.voters.push_back(raft::NodeId(id));
    std::sort(configuration_.voters.begin(), configuration_.voters.end());
  }
  void VotesNoMore(uint64_t id) { std::erase(configuration_.voters, raft::NodeId(id)); }
  const MemberRecord& Of(uint64_t id) const { return table_.all().at(id); }

  MemberTable table_;
  raft::Configuration configuration_;
  uint64_t index_ = 0;
};

TEST_F(MemberTableTest, AddsAVoterThatIsShownAsOneAtOnce) {
  Begin(3);
  EXPECT_EQ(Do(Add(4)), ClientError::kOk);
  ASSERT_NE(table_.FindMember(4), nullptr);
  EXPECT_FALSE(Of(4).learner());
  EXPECT_EQ(Of(4).incarnation(), 0u);
  EXPECT_EQ(Of(4).peer_urls(0), UrlOf(4));
  EXPECT_EQ(table_.TakeChanged(), std::set<uint64_t>{4});
  EXPECT_TRUE(table_.TakeChanged().empty());
}

TEST_F(MemberTableTest, RefusesAnIdThatIsTaken) {
  Begin(3);
  MemberChange change = Change(MemberChange::ADD, 2, 9);
  EXPECT_EQ(Do(change), ClientError::kMemberExists);
  change.set_member_id(0);
  EXPECT_EQ(Do(change), ClientError::kMemberExists);
}

TEST_F(MemberTableTest, ARemovedIdIsRefusedForEverAndItsAddressIsFree) {
  Begin(3);
  ASSERT_EQ(Do(Remove(3)), ClientError::kOk);
  VotesNoMore(3);
  EXPECT_TRUE(table_.IsRemoved(3));
  EXPECT_EQ(table_.FindMember(3), nullptr);
  EXPECT_EQ(Do(Add(3)), ClientError::kMemberNotFound);  // etcd's answer
  EXPECT_EQ(Do(Remove(3)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Update(3, 9)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Promote(3)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Replace(3, 9)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Replace(1, 3, 9)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Change(MemberChange::ADD, 9, 3)), ClientError::kOk);
}

TEST_F(MemberTableTest, RefusesPeerUrlsOfAnotherMemberOrNone) {
  Begin(3);
  EXPECT_EQ(Do(Change(MemberChange::ADD, 9, 2)), ClientError::kPeerUrlExists);
  EXPECT_EQ(Do(Update(1, 2)), ClientError::kPeerUrlExists);
  EXPECT_EQ(Do(Replace(1, 9, 2)), ClientError::kPeerUrlExists);
  EXPECT_EQ(Do(Change(MemberChange::ADD, 9)), ClientError::kMemberBadUrls);
  EXPECT_EQ(Do(Change(MemberChange::UPDATE, 1)), ClientError::kMemberBadUrls);
  MemberChange replace = Replace(1, 9);
  replace.clear_peer_urls();
  EXPECT_EQ(Do(replace), ClientError::kMemberBadUrls);
  EXPECT_EQ(Do(Update(1, 1)), ClientError::kOk);  // its own
}

TEST_F(MemberTableTest, AnIdThatIsTakenIsSaidBeforeAnAddressThatIs) {
  Begin(3);
  EXPECT_EQ(Do(Change(MemberChange::ADD, 2, 2)), ClientError::kMemberExists);
  ASSERT_EQ(Do(Add(8, /*learner=*/true)), ClientError::kOk);
  MemberChange second = Change(MemberChange::ADD, 9, 2);
  second.set_learner(true);
  EXPECT_EQ(Do(second), ClientError::kPeerUrlExists);  // and not too many learners
}

TEST_F(MemberTableTest, TooFewStartedIsSaidBeforeAnIdThatIsTaken) {
  Begin(3);
  for (uint64_t id = 4; id <= 6; ++id) ASSERT_EQ(Do(Add(id)), ClientError::kOk) << id;
  EXPECT_EQ(Do(Add(2)), ClientError::kNotEnoughStarted);  // etcd's order
}

TEST_F(MemberTableTest, RefusesMoreLearnersThanTheLimitAndVotersThatCatchUpDoNotCount) {
  Begin(3);
  ASSERT_EQ(Do(Add(4)), ClientError::kOk);  // a learner for Raft until it has caught up
  configuration_.learners.push_back(raft::NodeId(4));
  ASSERT_EQ(Do(Add(5, true)), ClientError::kOk);
  EXPECT_EQ(Do(Add(6, true)), ClientError::kTooManyLearners);
  MemberChange second = Add(6, true);
  second.set_max_learners(2);
  EXPECT_EQ(Check(second), ClientError::kOk);
  ASSERT_EQ(Do(Remove(5)), ClientError::kOk);
  EXPECT_EQ(Do(Add(6, true)), ClientError::kOk);
}

TEST_F(MemberTableTest, CountsObserversAndLearnersApart) {
  Begin(3);
  ASSERT_EQ(Do(Add(4, true)), ClientError::kOk);
  for (uint64_t id = 11; id <= 18; ++id) ASSERT_EQ(Do(AddObserver(id)), ClientError::kOk) << id;
  EXPECT_EQ(Do(AddObserver(19)), ClientError::kTooManyObservers);
  ASSERT_EQ(Do(Remove(4)), ClientError::kOk);
  EXPECT_EQ(Do(Add(5, true)), ClientError::kOk);
  EXPECT_EQ(Do(Add(6)), ClientError::kOk);
  ASSERT_EQ(Do(Remove(11)), ClientError::kOk);
  EXPECT_EQ(Do(AddObserver(19)), ClientError::kOk);
}

TEST_F(MemberTableTest, AnObserverNeverGetsAVoteAndNeitherDoesItsSuccessor) {
  Begin(3);
  MemberChange eager = AddObserver(4);
  eager.set_auto_promote(true);
  ASSERT_EQ(Do(eager), ClientError::kOk);
  EXPECT_FALSE(table_.FindMember(4)->auto_promote());
  EXPECT_EQ(Do(Promote(4)), ClientError::kObserverNeverVotes);
  ASSERT_EQ(Do(Replace(4, 5)), ClientError::kOk);
  EXPECT_TRUE(table_.IsRemoved(4));
  EXPECT_EQ(Do(Promote(5)), ClientError::kObserverNeverVotes);
}

TEST_F(MemberTableTest, RefusesAVoterWhileThoseAddedBeforeHaveNotStarted) {
  Begin(3);
  for (uint64_t id = 4; id <= 6; ++id) ASSERT_EQ(Do(Add(id)), ClientError::kOk) << id;
  EXPECT_EQ(Do(Add(7)), ClientError::kNotEnoughStarted);  // 3 of 6
  EXPECT_EQ(Do(Add(8, true)), ClientError::kOk);          // a learner is no risk
  table_.SetIncarnation(4, 1);
  EXPECT_EQ(Do(Add(7)), ClientError::kOk);  // 4 of 6
}

TEST_F(MemberTableTest, ALoneMemberMayAddTwoBeforeTheFirstHasStarted) {
  Begin(1);
  EXPECT_EQ(Do(Add(2)), ClientError::kOk);
  EXPECT_EQ(Do(Add(3)), ClientError::kOk);                // etcd's exception: one of two has started
  EXPECT_EQ(Do(Add(4)), ClientError::kNotEnoughStarted);  // 1 of 3
}

TEST_F(MemberTableTest, TheLastVoterStays) {
  Begin(1);
  EXPECT_EQ(Do(Remove(1)), ClientError::kNotEnoughStarted);
  ASSERT_EQ(Do(Add(2, true)), ClientError::kOk);
  EXPECT_EQ(Do(Remove(1)), ClientError::kNotEnoughStarted);  // a learner is no voter
  EXPECT_EQ(Do(Remove(2)), ClientError::kOk);
}

TEST_F(MemberTableTest, RemovesAVoterOnlyIfThoseThatVoteKeepAQuorumOfTheRest) {
  Begin(3);
  ASSERT_EQ(Do(Add(4)), ClientError::kOk);
  ASSERT_EQ(Do(Add(5)), ClientError::kOk);
  EXPECT_EQ(Do(Remove(3)), ClientError::kNotEnoughStarted);  // 1 and 2 of 1, 2, 4, 5
  table_.SetIncarnation(4, 1);                               // has started, but catches up yet
  EXPECT_EQ(Do(Remove(3)), ClientError::kNotEnoughStarted);
  Votes(4);
  EXPECT_EQ(Do(Remove(3)), ClientError::kOk);
}

TEST_F(MemberTableTest, RemovingAVoterThatNeverStartedIsAlwaysAllowed) {
  Begin(1);
  ASSERT_EQ(Do(Add(2)), ClientError::kOk);
  ASSERT_EQ(Do(Add(3)), ClientError::kOk);
  EXPECT_EQ(Do(Remove(1)), ClientError::kNotEnoughStarted);
  EXPECT_EQ(Do(Remove(3)), ClientError::kOk);  // although 1 of 2 is no quorum
  EXPECT_EQ(Do(Remove(2)), ClientError::kOk);
}

TEST_F(MemberTableTest, TheOnlyMemberThatVotesStaysUntilAnotherDoes) {
  Begin(1);
  ASSERT_EQ(Do(Add(2)), ClientError::kOk);
  table_.SetIncarnation(2, 1);
  EXPECT_EQ(Do(Remove(1)), ClientError::kNotEnoughStarted);
  Votes(2);
  EXPECT_EQ(Do(Remove(1)), ClientError::kOk);
}

TEST_F(MemberTableTest, RemovingAMemberOfTwoIsAllowed) {
  Begin(2);
  EXPECT_EQ(Do(Remove(2)), ClientError::kOk);
}

TEST_F(MemberTableTest, RemovalKeepsTheIdAndTheNameAlone) {
  Begin(3);
  cairn::internal::MemberAttributes attributes;
  attributes.set_member_id(3);
  attributes.set_name("three");
  attributes.add_client_urls("http://10.0.0.3:2379");
  ASSERT_TRUE(table_.SetAttributes(attributes, false));
  ASSERT_EQ(Do(Remove(3)), ClientError::kOk);
  EXPECT_EQ(Of(3).name(), "three");
  EXPECT_EQ(Of(3).peer_urls_size(), 0);
  EXPECT_EQ(Of(3).client_urls_size(), 0);
  EXPECT_EQ(Of(3).incarnation(), 0u);
  EXPECT_FALSE(table_.SetAttributes(attributes, true));  // it says no more of itself
}

TEST_F(MemberTableTest, OfVeryManyRemovedMembersTheOldestAreForgotten) {
  Begin(3);
  for (uint64_t id = 5000; id > 5000 - kMaxRemovedMembers - 2; --id) {
    ASSERT_EQ(Do(Add(id)), ClientError::kOk);
    ASSERT_EQ(Do(Remove(id)), ClientError::kOk);
  }
  EXPECT_EQ(table_.all().size(), 3 + kMaxRemovedMembers);
  EXPECT_FALSE(table_.IsRemoved(5000));
  EXPECT_FALSE(table_.IsRemoved(4999));
  EXPECT_TRUE(table_.IsRemoved(4998));
  EXPECT_TRUE(table_.TakeChanged().contains(5000));  // so that its record is erased
}

TEST_F(MemberTableTest, UpdateChangesAddressesAlone) {  // etcd-io/etcd#21736: a learner became a voter
  Begin(3);
  ASSERT_EQ(Do(Add(4, true)), ClientError::kOk);
  table_.SetIncarnation(4, 77);
  const MemberRecord before = Of(4);
  MemberChange update = Update(4, 40);
  update.set_learner(false);
  update.set_auto_promote(true);
  update.set_replaces(1);
  ASSERT_EQ(Do(update), ClientError::kOk);
  MemberRecord expected = before;
  expected.set_peer_urls(0, UrlOf(40));
  EXPECT_EQ(Of(4).SerializeAsString(), expected.SerializeAsString());
}

TEST_F(MemberTableTest, UpdateOfAnUnknownMemberIsRefused) {
  Begin(3);
  EXPECT_EQ(Do(Update(9, 9)), ClientError::kMemberNotFound);
}

TEST_F(MemberTableTest, PromotesALearnerThatHasStarted) {
  Begin(3);
  EXPECT_EQ(Do(Promote(9)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Promote(1)), ClientError::kNotLearner);
  MemberChange add = Add(4, true);
  add.set_auto_promote(true);
  ASSERT_EQ(Do(add), ClientError::kOk);
  EXPECT_EQ(Do(Promote(4)), ClientError::kLearnerNotReady);
  table_.SetIncarnation(4, 1);
  EXPECT_EQ(Do(Promote(4)), ClientError::kOk);
  EXPECT_FALSE(Of(4).learner());
  EXPECT_FALSE(Of(4).auto_promote());
  EXPECT_EQ(Do(Promote(4)), ClientError::kNotLearner);
}

TEST_F(MemberTableTest, APromotionNeedsAQuorumThatHasStarted) {
  Begin(1);
  ASSERT_EQ(Do(Add(9, true)), ClientError::kOk);
  ASSERT_EQ(Do(Add(2)), ClientError::kOk);
  ASSERT_EQ(Do(Add(3)), ClientError::kOk);
  table_.SetIncarnation(9, 1);
  EXPECT_EQ(Do(Promote(9)), ClientError::kNotEnoughStarted);  // 1 and 9 of 1, 2, 3, 9
  table_.SetIncarnation(2, 1);
  EXPECT_EQ(Do(Promote(9)), ClientError::kOk);
}

TEST_F(MemberTableTest, AutoPromotionIsForLearners) {
  Begin(3);
  MemberChange add = Add(4);
  add.set_auto_promote(true);
  ASSERT_EQ(Do(add), ClientError::kOk);
  EXPECT_FALSE(Of(4).auto_promote());
}

TEST_F(MemberTableTest, AReplacementNamesTheVoterThatLeavesForIt) {
  Begin(3);
  EXPECT_EQ(Do(Replace(9, 4)), ClientError::kMemberNotFound);
  EXPECT_EQ(Do(Replace(3, 2, 9)), ClientError::kMemberExists);
  ASSERT_EQ(Do(Replace(3, 4)), ClientError::kOk);
  EXPECT_EQ(Of(4).replaces(), 3u);
  EXPECT_FALSE(Of(4).learner());
  EXPECT_NE(table_.FindMember(3), nullptr);  // until then it stays
}

TEST_F(MemberTableTest, AReplacementMayHaveTheAddressOfTheOldOne) {
  Begin(3);
  ASSERT_EQ(Do(Replace(3, 4, /*url_of=*/3)), ClientError::kOk);
  EXPECT_EQ(Do(Update(3, 3)), ClientError::kOk);
  EXPECT_EQ(Do(Update(4, 3)), ClientError::kOk);
  EXPECT_EQ(Do(Change(MemberChange::ADD, 5, 3)), ClientError::kPeerUrlExists);
}

TEST_F(MemberTableTest, AMemberHasOneReplacementAtATime) {
  Begin(3);
  ASSERT_EQ(Do(Replace(3, 4)), ClientError::kOk);
  EXPECT_EQ(Do(Replace(3, 5)), ClientError::kNotEnoughStarted);
  ASSERT_EQ(Do(Remove(4)), ClientError::kOk);
  EXPECT_EQ(Do(Replace(3, 5)), ClientError::kOk);
}

TEST_F(MemberTableTest, AReplacementThatNeverStartedCanBeReplaced) {
  Begin(3);
  ASSERT_EQ(Do(Replace(3, 4)), ClientError::kOk);
  ASSERT_EQ(Do(Replace(4, 5)), ClientError::kOk);
  EXPECT_TRUE(table_.IsRemoved(4));
  EXPECT_EQ(Of(5).replaces(), 3u);
}

TEST_F(MemberTableTest, AReplacedLearnerLeavesAtOnce) {
  Begin(3);
  MemberChange add = Add(4, true);
  add.set_auto_promote(true);
  ASSERT_EQ(Do(add), ClientError::kOk);
  ASSERT_EQ(Do(Replace(4, 5)), ClientError::kOk);
  EXPECT_TRUE(table_.IsRemoved(4));
  EXPECT_TRUE(Of(5).learner());
  EXPECT_TRUE(Of(5).auto_promote());
  EXPECT_EQ(Of(5).replaces(), 0u);
}

TEST_F(MemberTableTest, AReplacementStaysWhenTheOldOneIsRemovedBefore) {
  Begin(4);
  ASSERT_EQ(Do(Replace(3, 5)), ClientError::kOk);
  table_.TakeChanged();
  ASSERT_EQ(Do(Remove(3)), ClientError::kOk);
  EXPECT_EQ(Of(5).replaces(), 0u);
  EXPECT_EQ(table_.TakeChanged(), (std::set<uint64_t>{3, 5}));
}

TEST_F(MemberTableTest, AKindOfChangeItDoesNotKnowIsRefused) {
  Begin(3);
  MemberChange change = Add(4);
  change.set_kind(static_cast<MemberChange::Kind>(77));
  EXPECT_EQ(Do(change), ClientError::kMemberNotFound);
}

TEST_F(MemberTableTest, AttributesAreTakenOfMembersOnly) {
  Begin(1);
  cairn::internal::MemberAttributes attributes;
  attributes.set_member_id(9);
  attributes.set_name("nine");
  EXPECT_FALSE(table_.SetAttributes(attributes, false));
  EXPECT_EQ(table_.FindMember(9), nullptr);
  EXPECT_TRUE(table_.SetAttributes(attributes, true));  // before there was a founding
  attributes.set_member_id(1);
  EXPECT_TRUE(table_.SetAttributes(attributes, false));
  EXPECT_EQ(Of(1).name(), "nine");
  EXPECT_EQ(Of(1).peer_urls(0), UrlOf(1));
  EXPECT_EQ(Of(1).incarnation(), 1001u);
}

// --- What was seen of data directories ---

cairn::internal::MemberSeen Seen(uint64_t start, uint64_t term = 0, uint64_t index = 0, uint64_t vote = 0) {
  cairn::internal::MemberSeen seen;
  seen.set_member_id(2);
  seen.set_incarnation(1002);
  seen.mutable_start()->set_number(start);
  seen.mutable_start()->set_token(start * 11);
  if (term == 0) return seen;
  seen.mutable_promise()->set_start(start);
  seen.mutable_promise()->set_term(term);
  seen.mutable_promise()->set_index(index);
  seen.mutable_promise()->set_vote(vote);
  return seen;
}

TEST_F(MemberTableTest, TheNewestStartThatWasSeenIsKept) {
  Begin(3);
  table_.TakeChanged();
  table_.SetSeen(Seen(4));
  EXPECT_EQ(table_.TakeChanged(), std::set<uint64_t>{2});
  table_.SetSeen(Seen(3));
  EXPECT_TRUE(table_.TakeChanged().empty());
  EXPECT_EQ(Of(2).start().number(), 4u);
  EXPECT_EQ(Of(2).start().token(), 44u);
  EXPECT_FALSE(Of(2).has_promise());
}

TEST_F(MemberTableTest, APromiseIsRaisedByTermThenIndexAndKeepsItsVote) {
  Begin(3);
  table_.SetSeen(Seen(4, 7, 90, 1));
  table_.SetSeen(Seen(5, 7, 80));
  EXPECT_EQ(Of(2).promise().index(), 90u);
  EXPECT_EQ(Of(2).promise().vote(), 1u);
  table_.SetSeen(Seen(5, 6, 300));
  EXPECT_EQ(Of(2).promise().term(), 7u);
  table_.SetSeen(Seen(6, 8, 10));
  EXPECT_EQ(Of(2).promise().term(), 8u);
  EXPECT_EQ(Of(2).promise().index(), 10u);
  EXPECT_EQ(Of(2).promise().vote(), 0u);
  EXPECT_EQ(Of(2).promise().start(), 6u);
}

TEST_F(MemberTableTest, NothingIsSeenOfAnotherDirectoryNorOfAMemberThatIsGone) {
  Begin(3);
  table_.TakeChanged();
  cairn::internal::MemberSeen other = Seen(4);
  other.set_incarnation(77);
  table_.SetSeen(other);
  other.set_member_id(9);
  table_.SetSeen(other);
  EXPECT_TRUE(table_.TakeChanged().empty());
}

}  // namespace
}  // namespace cairn::storage
