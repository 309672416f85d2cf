#include "client/offline/recovery.h"

#include <sstream>
#include <vector>

#include "client/offline/plan.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// One of three voters, which came so far.
Survivor Member(uint64_t id, uint64_t term, uint64_t last, uint64_t commit) {
  Survivor survivor;
  survivor.directory = "m" + std::to_string(id) + ".cairn";
  storage::Survey& survey = survivor.survey;
  survey.identity.cluster_id = 0xc;
  survey.identity.member_id = raft::NodeId(id);
  survey.last_term = raft::Term(term);
  survey.last_index = raft::LogIndex(last);
  survey.hard_state.commit = raft::LogIndex(commit);
  survey.applied_index = raft::LogIndex(commit);
  survey.state_hash = commit * 31;
  survey.configuration.voters = {raft::NodeId(1), raft::NodeId(2), raft::NodeId(3), raft::NodeId(4),
                                 raft::NodeId(5)};
  return survivor;
}

TEST(RecoveryTest, RecommendsTheHighestLastTermBeforeTheLongestLog) {
  const auto advice = Advise({Member(1, 3, 900, 800), Member(2, 4, 700, 700)});
  ASSERT_TRUE(advice.ok()) << advice.status();
  EXPECT_EQ(advice->recommended, 1);
  EXPECT_EQ(Advise({Member(1, 4, 701, 700), Member(2, 4, 700, 700)})->recommended, 0);
}

TEST(RecoveryTest, SaysWhatMayBeLostAndWhatIsKept) {
  const auto advice = Advise({Member(1, 3, 905, 880), Member(2, 3, 890, 870)});
  ASSERT_TRUE(advice.ok()) << advice.status();
  EXPECT_FALSE(advice->quorum);
  EXPECT_THAT(advice->statements[0], HasSubstr("Of 5 voters 2 are here, and 3 make a majority"));
  EXPECT_THAT(advice->statements[0], HasSubstr("acknowledged after log index 880 may be lost"));
  EXPECT_THAT(advice->statements[1], HasSubstr("Entries 881 to 905"));
  EXPECT_THAT(Advise({Member(1, 3, 880, 880)})->statements[1], HasSubstr("known to be committed"));
}

TEST(RecoveryTest, SaysWhatTheStateOnTheDiskLacksOfTheCommittedEntries) {
  Survivor behind = Member(2, 3, 905, 880);
  behind.survey.applied_index = raft::LogIndex(20);
  const auto advice = Advise({Member(1, 3, 880, 880), behind});
  ASSERT_TRUE(advice.ok()) << advice.status();
  ASSERT_EQ(advice->statements.size(), 3u);
  EXPECT_THAT(advice->statements[2], HasSubstr("0000000000000002 has 860 committed entries in its log"));
}

TEST(RecoveryTest, AMajorityNeedsNoRecovery) {
  const auto advice = Advise({Member(1, 3, 9, 9), Member(2, 3, 9, 9), Member(3, 3, 8, 8)});
  ASSERT_TRUE(advice.ok()) << advice.status();
  EXPECT_TRUE(advice->quorum);
  EXPECT_THAT(advice->statements[0], HasSubstr("start them as they are"));
}

TEST(RecoveryTest, WhoDoesNotVoteIsNoPartOfAMajority) {
  const auto advice = Advise({Member(1, 3, 9, 9), Member(2, 3, 9, 9), Member(7, 3, 9, 9)});
  ASSERT_TRUE(advice.ok()) << advice.status();
  EXPECT_FALSE(advice->quorum);
}

TEST(RecoveryTest, WhoIsRefusedByTheClusterIsNoPartOfAMajority) {
  Survivor refused = Member(3, 3, 8, 8);
  refused.survey.refused = absl::FailedPreconditionError("m3.cairn is not to be used any more");
  const auto advice = Advise({Member(1, 3, 9, 9), Member(2, 3, 9, 9), refused});
  ASSERT_TRUE(advice.ok()) << advice.status();
  EXPECT_FALSE(advice->quorum);
  EXPECT_THAT(advice->statements[0], HasSubstr("Of 5 voters 2 are here"));
  EXPECT_THAT(advice->statements[1], HasSubstr("m3.cairn is not to be used any more"));
}

TEST(RecoveryTest, WhoIsRefusedByTheClusterIsRecommendedOnlyWithoutAMajority) {
  Survivor refused = Member(3, 4, 12, 9);
  refused.survey.refused = absl::FailedPreconditionError("m3.cairn is not to be used any more");
  std::vector<Survivor> survivors = {Member(1, 3, 8, 8), Member(2, 3, 9, 9), refused};
  const auto without = Advise(survivors);
  ASSERT_TRUE(without.ok()) << without.status();
  EXPECT_FALSE(without->quorum);
  EXPECT_EQ(without->recommended, 2u);
  EXPECT_THAT(without->statements[1], HasSubstr("a new cluster can be made of it all the same"));

  for (Survivor& survivor : survivors) survivor.survey.configuration.voters.resize(3);
  const auto with = Advise(survivors);
  ASSERT_TRUE(with.ok()) << with.status();
  EXPECT_TRUE(with->quorum);
  EXPECT_EQ(with->recommended, 1u);
  EXPECT_THAT(with->statements[1], Not(HasSubstr("a new cluster")));
  EXPECT_THAT(with->statements[2], HasSubstr("in the log of 0000000000000002 are known to be committed"));
}

TEST(RecoveryTest, RefusesWhatDoesNotBelongTogether) {
  Survivor other_cluster = Member(2, 3, 9, 9);
  other_cluster.survey.identity.cluster_id = 0xd;
  EXPECT_THAT(std::string(Advise({Member(1, 3, 9, 9), other_cluster}).status().message()),
              HasSubstr("different clusters"));
  EXPECT_THAT(std::string(Advise({Member(1, 3, 9, 9), Member(1, 3, 8, 8)}).status().message()),
              HasSubstr("the same member"));
  Survivor damaged = Member(2, 3, 9, 9);
  damaged.survey.state_hash = 1;
  EXPECT_THAT(std::string(Advise({Member(1, 3, 9, 9), damaged}).status().message()),
              HasSubstr("differ in their data at log index 9"));
}

TEST(RecoveryTest, AMemberIsNamedAsItsClusterKnowsIt) {
  Survivor survivor = Member(1, 3, 9, 9);
  EXPECT_EQ(NameOf(survivor), "0000000000000001");
  auto& record = survivor.survey.members.emplace_back();
  record.set_member_id(1);
  record.set_name("m1");
  EXPECT_EQ(NameOf(survivor), "m1");
}

// The same backup restored twice: clients of the first cluster must notice the second, whose members must
// know each other from those of the first.
TEST(RestorePlanTest, EveryRestoreMakesAnotherClusterWithNewRevisions) {
  PlanArguments arguments;
  arguments.name = "a";
  arguments.initial_cluster = "a=http://10.0.0.1:2380";
  const auto now = arguments.ToPlan();
  const auto again = arguments.ToPlan();
  ASSERT_TRUE(now.ok()) << now.status();
  EXPECT_NE(now->token, again->token);
  EXPECT_GT(now->least_revision, 1'000'000'000);
  arguments.restored_at = "2031-01-31T12:00:00Z";
  const auto first = arguments.ToPlan();
  arguments.restored_at = "2031-01-31T12:01:00Z";
  const auto second = arguments.ToPlan();
  EXPECT_NE(first->token, second->token);
  EXPECT_EQ(second->least_revision - first->least_revision, 6'000'000);
  arguments.bump_revision = 7;
  EXPECT_EQ(arguments.ToPlan()->least_revision, 0);
  EXPECT_EQ(arguments.ToPlan()->revision_bump, 7);
}

TEST(RestorePlanTest, DirectoriesOfOneClusterNeedTheSameTime) {
  PlanArguments arguments;
  arguments.name = "a";
  arguments.initial_cluster = "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380";
  EXPECT_THAT(std::string(arguments.ToPlan().status().message()),
              HasSubstr("give each of them --restored-at 2"));
  arguments.restored_at = "2027-01-31T12:00:00Z";
  const auto a = arguments.ToPlan();
  arguments.name = "b";
  const auto b = arguments.ToPlan();
  ASSERT_TRUE(a.ok() && b.ok());
  EXPECT_EQ(a->token, b->token);
  EXPECT_EQ(a->least_revision, b->least_revision);
  for (const char* wrong : {"yesterday", "1970-01-01T00:00:00Z"}) {
    arguments.restored_at = wrong;
    EXPECT_TRUE(absl::IsInvalidArgument(arguments.ToPlan().status())) << wrong;
  }
}

TEST(PrintRestoredTest, SaysOfWhatTheOtherMembersAreMadeWhereThereAreOthers) {
  std::istringstream in;
  std::ostringstream out, err;
  GlobalOptions options;
  options.endpoints = "127.0.0.1:1";
  const auto session = Session::Create(options, {.in = in, .out = out, .err = err});
  ASSERT_TRUE(session.ok()) << session.status();
  PlanArguments arguments;
  arguments.name = "a";
  arguments.initial_cluster = "a=http://10.0.0.1:2380";
  PrintRestored(**session, arguments, "a copy of the same m1.cairn", storage::Restored());
  EXPECT_THAT(out.str(), Not(HasSubstr("other members")));
  arguments.initial_cluster += ",b=http://10.0.0.2:2380";
  arguments.restored_at = "2027-01-31T12:00:00Z";
  PrintRestored(**session, arguments, "a copy of the same m1.cairn", storage::Restored());
  EXPECT_THAT(out.str(), HasSubstr("other members in the same way, from a copy of the same m1.cairn"));
}

}  // namespace
}  // namespace cairn::client
