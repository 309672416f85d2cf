#include "server/core/node/state_hashes.h"

#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

static bool operator==(const StateHash& a, const StateHash& b) {
  return a.index == b.index && a.hash == b.hash && a.copied_at == b.copied_at;
}

namespace {

using raft::LogIndex;
using raft::NodeId;
using testing::ElementsAre;
using testing::IsEmpty;
using Verdict = StateHashes::Verdict;

// Index number `n` of those that are compared.
LogIndex At(uint64_t n) { return LogIndex(n * storage::kHashInterval); }

class StateHashesTest : public testing::Test {
 protected:
  void Begin(uint64_t members) {
    std::vector<NodeId> voters;
    for (uint64_t id = 1; id <= members; ++id) voters.emplace_back(id);
    hashes_.SetVoters(voters);
  }
  void Mine(uint64_t n, uint64_t hash) {
    const std::vector<std::pair<LogIndex, uint64_t>> one = {{At(n), hash}};
    hashes_.Record(one);
  }
  void Theirs(uint64_t member, uint64_t n, uint64_t hash) {
    const std::vector<StateHash> one = {{At(n), hash}};
    hashes_.Report(NodeId(member), one);
  }

  // The state of `member` began as a copy of another's at number `from`.
  void Copied(uint64_t member, uint64_t from, uint64_t n, uint64_t hash) {
    const std::vector<StateHash> one = {{At(n), hash, At(from)}};
    hashes_.Report(NodeId(member), one);
  }

  StateHashes hashes_{NodeId(1), LogIndex()};
};

TEST_F(StateHashesTest, AgreesWithWhoeverIsEqual) {
  Begin(3);
  Mine(1, 100);
  EXPECT_EQ(hashes_.agreed(), LogIndex());
  Theirs(2, 1, 100);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_EQ(hashes_.agreed(), At(1));
  Theirs(3, 2, 200);  // ahead: compared when this member is there
  Mine(2, 200);
  EXPECT_EQ(hashes_.agreed(), At(2));
}

// A member that is down since before the others began to differ.
TEST_F(StateHashesTest, WhoAgreedEarlierIsNoMajorityForWhatCameLater) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 100);
  Theirs(3, 1, 100);
  Mine(2, 200);
  Theirs(2, 2, 201);
  EXPECT_EQ(hashes_.verdict(), Verdict::kDisputed);
  EXPECT_EQ(hashes_.agreed(), At(1));
  EXPECT_THAT(hashes_.diverged(), IsEmpty());
  Theirs(3, 2, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_EQ(hashes_.agreed(), At(2));
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(2)));
}

TEST_F(StateHashesTest, AMemberThatDiffersFromTheMajorityIsNamed) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 100);
  Theirs(3, 1, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(3)));
}

TEST_F(StateHashesTest, KnowsThatItIsTheMinority) {
  Begin(3);
  Mine(1, 100);
  Mine(2, 200);
  Theirs(2, 2, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kDisputed);
  Theirs(3, 2, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kMinority);
  EXPECT_EQ(hashes_.differs_at(), At(2));
}

TEST_F(StateHashesTest, TwoOfFiveDoNotMakeAMajority) {
  Begin(5);
  Mine(1, 100);
  Theirs(2, 1, 666);
  Theirs(3, 1, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kDisputed);
  Theirs(4, 1, 100);
  EXPECT_EQ(hashes_.verdict(), Verdict::kDisputed);
  Theirs(5, 1, 100);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(2), NodeId(3)));
}

TEST_F(StateHashesTest, WhenAllDifferNobodyIsRight) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kDisputed);
  Theirs(3, 1, 300);
  EXPECT_EQ(hashes_.verdict(), Verdict::kNoMajority);
}

TEST_F(StateHashesTest, OfTwoMembersThatDifferNeitherIsRight) {
  Begin(2);
  Mine(1, 100);
  Theirs(2, 1, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kNoMajority);
  // One of them is removed.
  hashes_.SetVoters({NodeId(1)});
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
}

TEST_F(StateHashesTest, AMemberAloneIsAlwaysRight) {
  Begin(1);
  Mine(3, 100);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_EQ(hashes_.agreed(), At(3));
}

TEST_F(StateHashesTest, ARebuiltMemberIsForgiven) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 100);
  Theirs(3, 1, 666);
  Mine(2, 200);
  Theirs(3, 2, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_THAT(hashes_.diverged(), IsEmpty());
}

TEST_F(StateHashesTest, OnceRebuiltItsOwnPastCountsForNothing) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 666);
  Theirs(3, 1, 666);
  ASSERT_EQ(hashes_.verdict(), Verdict::kMinority);
  hashes_.StateReplaced(NodeId(2), At(1), 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  Mine(2, 777);
  Theirs(2, 2, 777);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_EQ(hashes_.agreed(), At(2));
}

// This member gave its state to the third: two that are alike, and nothing that says they are right.
TEST_F(StateHashesTest, ACopyIsNoSecondVote) {
  Begin(3);
  hashes_.Gives(At(1), 100);
  Copied(3, 1, 2, 200);
  Mine(2, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_EQ(hashes_.agreed(), LogIndex());
  Theirs(2, 2, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kNoMajority);
}

TEST_F(StateHashesTest, NorIsItForTheOneThatDiffers) {
  Begin(3);
  Mine(2, 200);
  Theirs(2, 2, 666);
  Copied(3, 1, 2, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kNoMajority);
}

TEST_F(StateHashesTest, ACopyVotesOnceAMajorityWithoutItAgreed) {
  Begin(3);
  hashes_.Gives(At(1), 100);
  Theirs(2, 1, 100);
  Mine(2, 200);
  Theirs(2, 2, 666);
  Copied(3, 1, 2, 200);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(2)));
}

// A cluster that grew from one member: all others began as copies.
TEST_F(StateHashesTest, CopiesVoteOnceNobodyIsLeftToDiffer) {
  Begin(3);
  Mine(2, 200);
  Copied(2, 1, 2, 200);
  EXPECT_EQ(hashes_.agreed(), LogIndex());
  Copied(3, 1, 2, 200);
  EXPECT_EQ(hashes_.agreed(), At(2));
  Mine(3, 300);
  Copied(2, 1, 3, 300);
  Theirs(3, 3, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(3)));
}

TEST_F(StateHashesTest, ACopiedMemberSaysSoUntilItIsConfirmed) {
  Begin(3);
  hashes_.StateReplaced(NodeId(2), At(1), 100);
  EXPECT_THAT(hashes_.TakeUnsent(), ElementsAre(StateHash{At(1), 100, At(1)}));
  EXPECT_EQ(hashes_.copied_at(), At(1));
  Theirs(2, 1, 100);  // the giver says the same twice
  EXPECT_EQ(hashes_.copied_at(), At(1));
  Theirs(3, 1, 100);
  EXPECT_EQ(hashes_.copied_at(), LogIndex());
  EXPECT_THAT(hashes_.Newest(), ElementsAre(StateHash{At(1), 100}));
}

TEST_F(StateHashesTest, ACopyIsConfirmedThoughItsGiverIsGone) {
  Begin(3);
  hashes_.StateReplaced(NodeId(2), At(1), 100);
  Theirs(3, 1, 100);
  EXPECT_EQ(hashes_.copied_at(), LogIndex());
  Mine(2, 200);
  Theirs(2, 2, 666);  // it has gone wrong since
  Theirs(3, 2, 200);
  EXPECT_THAT(hashes_.diverged(), ElementsAre(NodeId(2)));
}

// What the others said may have been lost.
TEST_F(StateHashesTest, ACopyInDoubtAsksUntilItIsAnswered) {
  Begin(3);
  Mine(1, 100);
  hashes_.TakeUnsent();
  Copied(3, 1, 1, 100);
  EXPECT_THAT(hashes_.TakeUnsent(), ElementsAre(StateHash{At(1), 100}));
  Theirs(3, 1, 100);
  EXPECT_THAT(hashes_.TakeUnsent(), IsEmpty());

  hashes_.StateReplaced(NodeId(2), At(2), 200);
  EXPECT_TRUE(hashes_.unsettled());
  hashes_.TakeUnsent();
  Copied(3, 1, 2, 200);  // knows no more than this member
  EXPECT_THAT(hashes_.TakeUnsent(), IsEmpty());
  Theirs(2, 2, 200);
  Theirs(3, 2, 200);
  EXPECT_FALSE(hashes_.unsettled());
}

// It was replaced for damage to what is stored, say.
TEST_F(StateHashesTest, ACopyOfWhatThisMemberComputedItselfKeepsItsVote) {
  Begin(3);
  hashes_.Record({}, std::vector<std::pair<LogIndex, uint64_t>>{{LogIndex(7), 70}, {LogIndex(8), 80}});
  hashes_.StateReplaced(NodeId(2), LogIndex(7), 70);
  EXPECT_EQ(hashes_.copied_at(), LogIndex());
  hashes_.StateReplaced(NodeId(2), LogIndex(9), 90);  // it had not come there
  EXPECT_EQ(hashes_.copied_at(), LogIndex(9));
  hashes_.StateReplaced(NodeId(2), LogIndex(9), 90);  // a copy again
  EXPECT_EQ(hashes_.copied_at(), LogIndex(9));
}

// Where a leader gives its state away, which is at any index.
TEST_F(StateHashesTest, ComparesWhereAnotherOneDid) {
  Begin(3);
  std::vector<std::pair<LogIndex, uint64_t>> every;
  for (uint64_t index = 1; index <= 5; ++index) every.emplace_back(index, index * 10);
  hashes_.Record({}, every);
  EXPECT_THAT(hashes_.TakeUnsent(), IsEmpty());
  const std::vector<StateHash> past = {{LogIndex(4), 40}};
  hashes_.Report(NodeId(2), past);
  EXPECT_EQ(hashes_.agreed(), LogIndex(4));
  EXPECT_THAT(hashes_.TakeUnsent(), ElementsAre(StateHash{LogIndex(4), 40}));
  const std::vector<StateHash> to_come = {{LogIndex(6), 60}};
  hashes_.Report(NodeId(2), to_come);
  every = {{LogIndex(6), 60}, {LogIndex(7), 70}};
  hashes_.Record({}, every);
  EXPECT_EQ(hashes_.agreed(), LogIndex(6));
  EXPECT_THAT(hashes_.TakeUnsent(), ElementsAre(StateHash{LogIndex(6), 60}));
}

TEST_F(StateHashesTest, ALearnerIsJudgedButDoesNotJudge) {
  hashes_.SetVoters({NodeId(2), NodeId(3), NodeId(4)});
  Mine(1, 100);
  Theirs(2, 1, 100);
  Theirs(9, 1, 666);  // no voter either
  EXPECT_EQ(hashes_.agreed(), LogIndex());
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  Theirs(3, 1, 666);
  Theirs(4, 1, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kMinority);
}

TEST_F(StateHashesTest, SendsWhatIsNewTheNewestOfIt) {
  Begin(3);
  for (uint64_t n = 1; n <= 3; ++n) Mine(n, n * 100);
  EXPECT_THAT(hashes_.TakeUnsent(),
              ElementsAre(StateHash{At(1), 100}, StateHash{At(2), 200}, StateHash{At(3), 300}));
  EXPECT_THAT(hashes_.TakeUnsent(), IsEmpty());
  EXPECT_THAT(hashes_.Newest(),
              ElementsAre(StateHash{At(1), 100}, StateHash{At(2), 200}, StateHash{At(3), 300}));
  for (uint64_t n = 4; n <= 100; ++n) Mine(n, n);
  const std::vector<StateHash> sent = hashes_.TakeUnsent();
  EXPECT_EQ(sent.size(), StateHashes::kSent);
  EXPECT_EQ(sent.back().index, At(100));
  EXPECT_EQ(hashes_.Newest(), sent);
}

// Whoever is wrong: so long reports are repeated.
TEST_F(StateHashesTest, KnowsThatMembersDiffer) {
  Begin(3);
  Mine(1, 100);
  Theirs(2, 1, 100);
  EXPECT_FALSE(hashes_.unsettled());
  Theirs(3, 1, 666);
  EXPECT_TRUE(hashes_.unsettled());
  Mine(2, 200);
  Theirs(3, 2, 200);
  EXPECT_FALSE(hashes_.unsettled());
  Mine(3, 300);
  Theirs(2, 3, 666);
  EXPECT_TRUE(hashes_.unsettled());
}

TEST_F(StateHashesTest, IgnoresIndexesThatNobodyComparesAndRemembersNoMoreThanItMay) {
  Begin(3);
  Mine(1, 100);
  const std::vector<StateHash> odd = {{LogIndex(7), 1}, {LogIndex(0), 1}};
  hashes_.Report(NodeId(2), odd);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
  for (uint64_t n = 2; n <= 2 * StateHashes::kKept; ++n) Mine(n, n);
  Theirs(2, 1, 666);  // long forgotten here
  Theirs(3, 1, 666);
  EXPECT_EQ(hashes_.verdict(), Verdict::kSound);
}

}  // namespace
}  // namespace cairn::server
