// cairn member …
#include <string>

#include "gmock/gmock.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr uint64_t kLeader = 0xa1, kFollower = 0xa2, kNew = 0xa3;

// Two voters, the member that answers leads.
class MemberCommandsTest : public CliTest {
 protected:
  MemberCommandsTest() {
    Add(kLeader, "m1", true);
    Add(kFollower, "m2", true);
    member_.on_member_list = [this](const auto& request, etcdserverpb::MemberListResponse* response) {
      if (request.linearizable() && !quorum_) return WireStatus(ClientError::kNoLeader);
      response->mutable_header()->set_cluster_id(0xc);
      for (const v1::ClusterMember& member : members_.members()) {
        etcdserverpb::Member& listed = *response->add_members();
        listed.set_id(member.id());
        listed.set_name(member.name());
        *listed.mutable_peerurls() = member.peer_urls();
        *listed.mutable_clienturls() = member.client_urls();
        listed.set_islearner(member.learner());
      }
      return grpc::Status::OK;
    };
    member_.on_status = [this](const auto&, etcdserverpb::StatusResponse* response) {
      response->set_leader(quorum_ ? kLeader : 0);
      return grpc::Status::OK;
    };
    member_.on_list_members = [this](const auto&, v1::ListMembersResponse* response) {
      members_.set_cluster_id(0xc);
      members_.set_member_id(kLeader);
      *response = members_;
      return grpc::Status::OK;
    };
    members_.mutable_members(0)->set_leader(true);
  }

  v1::ClusterMember& Add(uint64_t id, const std::string& name, bool started) {
    v1::ClusterMember& member = *members_.add_members();
    member.set_id(id);
    if (started) {
      member.set_name(name);
      member.add_client_urls("http://" + member_.address());
    }
    member.add_peer_urls("http://127.0.0.1:1" + name.substr(1));
    member.set_started(started);
    member.set_votes(started);
    member.set_active(started);
    member.set_match_index(started ? 900 : 0);
    return member;
  }

  v1::ListMembersResponse members_;
  bool quorum_ = true;
};

TEST_F(MemberCommandsTest, ListAdvisesNoSecondReplacement) {
  members_.mutable_members(1)->set_problem("run cairn member replace");
  ASSERT_EQ(Run({"member", "list"}), kExitOk) << err_;
  EXPECT_THAT(err_, HasSubstr("run cairn member replace"));

  Add(0xa3, "m3", false).set_replaces(kFollower);
  ASSERT_EQ(Run({"member", "list"}), kExitOk) << err_;
  EXPECT_THAT(err_, HasSubstr("m2 is being replaced: start the new member on an empty data directory"));
  EXPECT_THAT(err_, testing::Not(HasSubstr("cairn member replace")));
}

TEST_F(MemberCommandsTest, ListTellsTheStateOfEachMember) {
  v1::ClusterMember& joining = Add(0xa3, "m3", true);
  joining.set_votes(false);
  joining.set_match_index(400);
  joining.set_replaces(kFollower);
  Add(0xa4, "m4", false);
  members_.mutable_members(1)->set_active(false);
  ASSERT_EQ(Run({"member", "list"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("leader "));
  EXPECT_THAT(out_, HasSubstr("voter, silent "));
  EXPECT_THAT(out_, HasSubstr("joining, replaces m2  500"));
  EXPECT_THAT(out_, HasSubstr("00000000000000a4  -     not started"));
  const Json json = RunJson({"members"});
  EXPECT_EQ(json["members"].size(), 4);
  EXPECT_EQ(json["members"][2]["lag"], 500);
  EXPECT_EQ(json["members"][2]["replaces"], "00000000000000a2");
  EXPECT_EQ(json["members"][1]["silent"], true);
}

TEST_F(MemberCommandsTest, ListWorksWithoutAdminServiceAndWithoutQuorum) {
  member_.on_list_members = nullptr;  // etcd
  ASSERT_EQ(Run({"member", "list"}), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("leader"));
  quorum_ = false;
  ASSERT_EQ(
      RunExactly({"cairn", "--endpoints", member_.address().c_str(), "--timeout", "3s", "member", "list"}),
      kExitOk);
  EXPECT_THAT(out_, Not(HasSubstr("leader")));
  EXPECT_THAT(err_, HasSubstr("no quorum answers"));
}

TEST_F(MemberCommandsTest, StatusAndHealthFindAllMembersWithoutAQuorumToo) {
  quorum_ = false;
  member_.on_range = [](auto&, auto*) { return WireStatus(ClientError::kNotSupportedForLearner); };
  const std::vector<const char*> line = {"cairn", "--endpoints", member_.address().c_str(), "--timeout",
                                         "3s"};
  std::vector<const char*> status = line;
  status.insert(status.end(), {"status", "--cluster"});
  EXPECT_EQ(RunExactly(status), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr(member_.address()));
  std::vector<const char*> health = line;
  health.insert(health.end(), {"health", "--cluster"});
  EXPECT_EQ(RunExactly(health), kExitNo) << err_;
  EXPECT_THAT(out_, HasSubstr("unhealthy"));
}

TEST_F(MemberCommandsTest, AddPrintsHowToStartTheNewMember) {
  etcdserverpb::MemberAddRequest seen;
  member_.on_member_add = [&](const auto& request, etcdserverpb::MemberAddResponse* response) {
    seen = request;
    response->mutable_member()->set_id(kNew);
    *response->mutable_member()->mutable_peerurls() = request.peerurls();
    return grpc::Status::OK;
  };
  ASSERT_EQ(Run({"member", "add", "m3", "--peer-urls", "http://10.0.0.3:2380"}), kExitOk) << err_;
  EXPECT_EQ(seen.peerurls(0), "http://10.0.0.3:2380");
  EXPECT_FALSE(seen.islearner());
  EXPECT_THAT(out_, HasSubstr("--name=m3"));
  EXPECT_THAT(out_, HasSubstr("--initial-cluster-state=existing"));
  EXPECT_THAT(out_, HasSubstr("--initial-cluster=m1=http://127.0.0.1:11,m2=http://127.0.0.1:12,"
                              "m3=http://10.0.0.3:2380"));
  const Json json = RunJson({"member", "add", "m3", "--peer-urls", "http://10.0.0.3:2380", "--learner"});
  EXPECT_TRUE(seen.islearner());
  EXPECT_EQ(json["member"]["id"], "00000000000000a3");
  EXPECT_EQ(json["initial_cluster"], "m1=http://127.0.0.1:11,m2=http://127.0.0.1:12,m3=http://10.0.0.3:2380");
}

// cairnd listens at addresses, not at names.
TEST_F(MemberCommandsTest, AMemberThatIsReachedByNameListensAtAllAddresses) {
  member_.on_member_add = [](const auto&, etcdserverpb::MemberAddResponse* response) {
    response->mutable_member()->set_id(kNew);
    return grpc::Status::OK;
  };
  ASSERT_EQ(Run({"member", "add", "m3", "--peer-urls", "http://m3.example:2380,http://m3:2380"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("--initial-advertise-peer-urls=http://m3.example:2380,http://m3:2380 "));
  EXPECT_THAT(out_, HasSubstr("--listen-peer-urls=http://0.0.0.0:2380 "));
  ASSERT_EQ(Run({"member", "add", "m3", "--peer-urls", "http://10.0.0.3:2380,http://[::1]:2380"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("--listen-peer-urls=http://10.0.0.3:2380,http://[::1]:2380 "));
}

TEST_F(MemberCommandsTest, AddRefusesWhatCannotBeMeant) {
  EXPECT_EQ(Run({"member", "add", "m2", "--peer-urls", "http://10.0.0.3:2380"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("a member is called m2 already"));
  EXPECT_EQ(Run({"member", "add", "a,b", "--peer-urls", "http://10.0.0.3:2380"}), kExitUsage);
  EXPECT_EQ(Run({"member", "add", "m3", "--peer-urls", "10.0.0.3:2380"}), kExitUsage);
  EXPECT_EQ(Run({"member", "add", "m3", "--peer-urls", "https://"}), kExitUsage);
  EXPECT_EQ(Run({"member", "add", "m3", "--peer-urls", "http://10.0.0.3:2380", "--auto-promote"}),
            kExitUsage);
}

TEST_F(MemberCommandsTest, ALearnerThatPromotesItselfIsAskedForByTheAdminService) {
  v1::AddMemberRequest seen;
  member_.on_add_member = [&](const auto& request, v1::AddMemberResponse* response) {
    seen = request;
    response->mutable_member()->set_id(kNew);
    return grpc::Status::OK;
  };
  ASSERT_EQ(
      Run({"member", "add", "m3", "--peer-urls", "http://a:1,http://b:1", "--learner", "--auto-promote"}),
      kExitOk)
      << err_;
  EXPECT_TRUE(seen.learner());
  EXPECT_TRUE(seen.auto_promote());
  EXPECT_EQ(seen.peer_urls_size(), 2);
}

TEST_F(MemberCommandsTest, RemoveAsksFirstAndNeverWithoutATerminal) {
  uint64_t removed = 0;
  member_.on_member_remove = [&](const auto& request, auto* response) {
    removed = request.id();
    response->add_members();
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"member", "remove", "m2"}, "yes\n"), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("say --yes"));
  interactive_ = true;
  EXPECT_EQ(Run({"member", "remove", "m2"}, "no\n"), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("nothing has changed"));
  EXPECT_EQ(Run({"member", "remove", "m2"}, ""), kExitFailed);
  EXPECT_EQ(removed, 0);
  EXPECT_EQ(Run({"member", "remove", "m2"}, "yes\n"), kExitOk);
  EXPECT_EQ(removed, kFollower);
  EXPECT_EQ(out_, "member m2 removed; 1 member is left\n");
  interactive_ = false;
  EXPECT_EQ(RunJson({"member", "remove", "a1", "--yes"})["removed"], "00000000000000a1");
  EXPECT_EQ(removed, kLeader);
}

TEST_F(MemberCommandsTest, ARemovalThatWouldCostTheQuorumIsAskedForOnce) {
  int asked = 0;
  member_.on_member_remove = [&](const auto&, auto*) {
    ++asked;
    return WireStatus(ClientError::kUnhealthy);
  };
  EXPECT_EQ(Run({"member", "remove", "m2", "--yes"}), kExitFailed);
  EXPECT_EQ(err_, "cairn: etcdserver: unhealthy cluster\n  next: see which members are down\n");
  EXPECT_EQ(asked, 1);
}

TEST_F(MemberCommandsTest, AMemberIsFoundByNameOrId) {
  EXPECT_EQ(Run({"member", "remove", "m7", "--yes"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("no member has the name or id 'm7'"));
  members_.mutable_members(1)->set_name("m1");
  EXPECT_EQ(Run({"member", "remove", "m1", "--yes"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("several members are called 'm1'"));
}

TEST_F(MemberCommandsTest, ReplaceWaitsUntilTheNewOneVotesAndTheOldOneIsGone) {
  v1::ReplaceMemberRequest seen;
  member_.on_replace_member = [&](const auto& request, v1::ReplaceMemberResponse* response) {
    seen = request;
    response->mutable_member()->set_id(kNew);
    response->mutable_member()->set_replaces(request.old_id());
    v1::ClusterMember& added = Add(kNew, "m3", false);
    added.set_replaces(request.old_id());
    return grpc::Status::OK;
  };
  int looks = 0;
  const auto list = member_.on_list_members;
  member_.on_list_members = [&, list](const auto& request, auto* response) {
    if (seen.old_id() != 0 && ++looks == 2) {  // it has started, voted, and the old one left
      members_.mutable_members()->DeleteSubrange(1, 2);
      Add(kNew, "m3", true);
    }
    return list(request, response);
  };
  ASSERT_EQ(Run({"member", "replace", "m2", "m3", "--peer-urls", "http://10.0.0.3:2380", "--yes", "--wait"}),
            kExitOk)
      << err_;
  EXPECT_EQ(seen.old_id(), kFollower);
  EXPECT_THAT(out_, HasSubstr("m2 leaves in the same change"));
  EXPECT_THAT(out_, HasSubstr("m3 votes\n"));
  EXPECT_THAT(err_, HasSubstr("waiting for m3 to be started"));
}

// The same machine with a new disk. cairnd refuses an address that stands in its flags twice.
TEST_F(MemberCommandsTest, AReplacementAtTheSameAddressStandsThereAlone) {
  member_.on_replace_member = [&](const auto& request, v1::ReplaceMemberResponse* response) {
    response->mutable_member()->set_id(kNew);
    response->mutable_member()->set_replaces(request.old_id());
    *response->mutable_member()->mutable_peer_urls() = request.peer_urls();
    return grpc::Status::OK;
  };
  ASSERT_EQ(Run({"member", "replace", "m2", "m3", "--peer-urls", "http://127.0.0.1:12", "--yes"}), kExitOk)
      << err_;
  EXPECT_THAT(out_, HasSubstr("m2 leaves in the same change"));
  EXPECT_THAT(out_, HasSubstr("--initial-cluster=m1=http://127.0.0.1:11,m3=http://127.0.0.1:12 "));
}

// As the members' logs advise it.
TEST_F(MemberCommandsTest, AnEmptiedMemberIsReplacedByItsIdAlone) {
  v1::ReplaceMemberRequest seen;
  member_.on_replace_member = [&](const auto& request, v1::ReplaceMemberResponse* response) {
    seen = request;
    response->mutable_member()->set_id(kNew);
    response->mutable_member()->set_replaces(request.old_id());
    *response->mutable_member()->mutable_peer_urls() = request.peer_urls();
    return grpc::Status::OK;
  };
  ASSERT_EQ(Run({"member", "replace", "a2", "--yes"}), kExitOk) << err_;
  EXPECT_EQ(seen.old_id(), kFollower);
  ASSERT_EQ(seen.peer_urls_size(), 1);
  EXPECT_EQ(seen.peer_urls(0), "http://127.0.0.1:12");
  EXPECT_THAT(out_, HasSubstr("--name=m2 "));
  EXPECT_THAT(out_, HasSubstr("--initial-cluster=m1=http://127.0.0.1:11,m2=http://127.0.0.1:12 "));
  // The same name elsewhere; but not that of a third one.
  ASSERT_EQ(Run({"member", "replace", "m2", "--peer-urls", "http://10.0.0.2:2380", "--yes"}), kExitOk)
      << err_;
  EXPECT_THAT(out_, HasSubstr("--initial-cluster=m1=http://127.0.0.1:11,m2=http://10.0.0.2:2380 "));
  EXPECT_EQ(Run({"member", "replace", "m2", "m1", "--yes"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("a member is called m1 already"));
  Add(kNew, "m3", false);
  EXPECT_EQ(Run({"member", "replace", "a3", "--yes"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("say behind it how the new one is called"));
}

TEST_F(MemberCommandsTest, AWaitEndsWhenTheNewMemberIsRemoved) {
  member_.on_replace_member = [&](const auto&, v1::ReplaceMemberResponse* response) {
    response->mutable_member()->set_id(kNew);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"member", "replace", "m2", "m3", "--peer-urls", "http://10.0.0.3:2380", "--yes", "--wait"}),
            kExitFailed);
  EXPECT_THAT(err_, HasSubstr("m3 is not a member"));
}

TEST_F(MemberCommandsTest, WaitKnowsAMemberBeforeItHasSaidItsName) {
  Add(kNew, "m3", false);
  int looks = 0;
  const auto list = member_.on_list_members;
  member_.on_list_members = [&, list](const auto& request, auto* response) {
    if (++looks == 2) members_.mutable_members()->RemoveLast(), Add(kNew, "m3", true).set_votes(false);
    if (looks == 3) members_.mutable_members(2)->set_votes(true);
    return list(request, response);
  };
  EXPECT_EQ(Run({"member", "wait", "m3"}), kExitOk);
  EXPECT_EQ(out_, "m3 votes\n");
  EXPECT_EQ(err_, "cairn: waiting for m3 to be started\ncairn: m3 has started and catches up\n");
  EXPECT_EQ(Run({"member", "wait", "m9"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("m9 is not a member"));
}

TEST_F(MemberCommandsTest, AWaitEndsAtItsLimitAndSaysWhatIsMissing) {
  Add(kNew, "m3", false);
  EXPECT_EQ(Run({"member", "wait", "m3", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("waiting for m3 to be started, for 1ms now: it may still arrive"));
  EXPECT_THAT(err_, HasSubstr("cairn member wait m3"));
  members_.mutable_members()->RemoveLast();
  Add(kNew, "m3", true).set_votes(false);
  EXPECT_EQ(Run({"member", "wait", "m3", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("m3 has started and catches up, for 1ms now"));
  // What has arrived is seen, however short the limit is.
  members_.mutable_members(2)->set_votes(true);
  EXPECT_EQ(Run({"member", "wait", "m3", "--wait-limit", "1ms"}), kExitOk);
  EXPECT_EQ(Run({"member", "wait", "m3", "--wait-limit", "soon"}), kExitUsage);
  EXPECT_THAT(err_, HasSubstr("soon"));
}

TEST_F(MemberCommandsTest, AWaitWithoutAnAnswerSaysWhy) {
  member_.Kill();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", member_.address().c_str(), "--timeout", "300ms", "member",
                        "wait", "m3", "--wait-limit", "1ms"}),
            kExitFailed);
  EXPECT_THAT(err_, HasSubstr("cairn: no answer for now, going on: no connection to " + member_.address()));
}

TEST_F(MemberCommandsTest, AnyMemberKnowsWhoVotesWhenTheLeaderCannotBeReached) {
  Add(kNew, "m3", true).set_votes(false);
  members_.mutable_members(0)->set_client_urls(0, "http://127.0.0.1:1");
  const auto list = member_.on_list_members;
  member_.on_list_members = [list](const auto& request, v1::ListMembersResponse* response) {
    const grpc::Status status = list(request, response);
    response->set_member_id(kFollower);
    return status;
  };
  EXPECT_EQ(Run({"member", "wait", "m3", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("m3 has started and catches up, for 1ms now"));
}

TEST_F(MemberCommandsTest, AReplacementThatIsNotThereInTimeSaysHowToWaitOn) {
  member_.on_replace_member = [&](const auto& request, v1::ReplaceMemberResponse* response) {
    response->mutable_member()->set_id(kNew);
    Add(kNew, "m3", false).set_replaces(request.old_id());
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"member", "replace", "m2", "m3", "--peer-urls", "http://10.0.0.3:2380", "--yes", "--wait",
                 "--wait-limit", "1ms"}),
            kExitFailed);
  EXPECT_THAT(err_, HasSubstr("for 1ms now: it may still arrive"));
  // Whoever waits for JSON has to know how to start it before that comes.
  members_.mutable_members()->RemoveLast();
  EXPECT_EQ(Run({"member", "replace", "m2", "m3", "--peer-urls", "http://10.0.0.3:2380", "--yes", "--wait",
                 "--wait-limit", "1ms", "-o", "json"}),
            kExitFailed);
  EXPECT_THAT(err_, HasSubstr("start it now: cairnd --name=m3 --initial-cluster-state=existing"));
}

TEST_F(MemberCommandsTest, AVoterThatIsDownHasNotArrived) {
  members_.mutable_members(1)->set_active(false);
  EXPECT_EQ(Run({"member", "wait", "m2", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("the leader hears nothing from m2, for 1ms now"));
  EXPECT_EQ(Run({"member", "wait", "m1", "--wait-limit", "1ms"}), kExitOk);
}

TEST_F(MemberCommandsTest, AReplacementIsWaitedForUnderTheNameOfTheOldOne) {
  Add(kNew, "m3", false).set_replaces(kFollower);
  EXPECT_EQ(Run({"member", "wait", "m2", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("waiting for m2 to be started, for 1ms now"));
  // For a while two have the name.
  members_.mutable_members()->RemoveLast();
  v1::ClusterMember& joining = Add(kNew, "m2", true);
  joining.set_replaces(kFollower);
  joining.set_votes(false);
  EXPECT_EQ(Run({"member", "wait", "m2", "--wait-limit", "1ms"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("m2 has started and catches up, for 1ms now"));
  members_.mutable_members()->DeleteSubrange(1, 1);
  members_.mutable_members(1)->set_votes(true);
  EXPECT_EQ(Run({"member", "wait", "m2", "--wait-limit", "1ms"}), kExitOk) << err_;
  EXPECT_EQ(out_, "m2 votes\n");
}

TEST_F(MemberCommandsTest, ALearnerHasArrivedWhenItHasStarted) {
  v1::ClusterMember& learner = Add(kNew, "m3", true);
  learner.set_learner(true);
  learner.set_votes(false);
  EXPECT_EQ(Run({"member", "wait", "a3"}), kExitOk);
  EXPECT_EQ(out_, "m3 has started as a learner\n");
}

TEST_F(MemberCommandsTest, UpdateAndPromoteNameTheMemberById) {
  etcdserverpb::MemberUpdateRequest updated;
  member_.on_member_update = [&](const auto& request, auto*) {
    updated = request;
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"member", "update", "m2", "--peer-urls", "http://10.0.0.9:2380"}), kExitOk);
  EXPECT_EQ(updated.id(), kFollower);
  EXPECT_EQ(updated.peerurls(0), "http://10.0.0.9:2380");
  EXPECT_EQ(out_, "member m2 is now listed at http://10.0.0.9:2380\n");
  member_.on_member_promote = [&](const auto&, auto*) { return WireStatus(ClientError::kLearnerNotReady); };
  EXPECT_EQ(Run({"member", "promote", "m2"}), kExitFailed);
  EXPECT_THAT(err_, HasSubstr("next: wait until it has caught up"));
  member_.on_member_promote = [&](const auto&, auto*) { return grpc::Status::OK; };
  EXPECT_EQ(Run({"member", "promote", "m2"}), kExitOk);
}

TEST_F(MemberCommandsTest, AlarmsAreListedAndCleared) {
  etcdserverpb::AlarmRequest seen;
  member_.on_alarm = [&](const etcdserverpb::AlarmRequest& request, etcdserverpb::AlarmResponse* response) {
    seen = request;
    etcdserverpb::AlarmMember& alarm = *response->add_alarms();
    alarm.set_memberid(kFollower);
    alarm.set_alarm(etcdserverpb::NOSPACE);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"alarm", "list"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("MEMBER  ALARM"));
  EXPECT_THAT(out_, HasSubstr("m2      NOSPACE"));
  EXPECT_EQ(seen.action(), etcdserverpb::AlarmRequest::GET);
  EXPECT_EQ(RunJson({"alarm", "disarm"})["alarms"][0]["alarm"], "nospace");
  EXPECT_EQ(seen.action(), etcdserverpb::AlarmRequest::DEACTIVATE);
  EXPECT_EQ(seen.memberid(), 0);
  EXPECT_EQ(seen.alarm(), etcdserverpb::NONE);
  EXPECT_EQ(Run({"alarm", "disarm", "--member", "m2", "--type", "corrupt"}), kExitOk);
  EXPECT_EQ(seen.memberid(), kFollower);
  EXPECT_EQ(seen.alarm(), etcdserverpb::CORRUPT);
  EXPECT_THAT(out_, HasSubstr("MEMBER  CLEARED"));
  EXPECT_EQ(Run({"alarm", "disarm", "--type", "smell"}), kExitUsage);
}

TEST_F(MemberCommandsTest, DefragSaysThatNothingNeedsIt) {
  member_.on_defragment = [](const auto&, auto*) { return grpc::Status::OK; };
  EXPECT_EQ(Run({"defrag"}), kExitOk);
  EXPECT_THAT(out_, HasSubstr("nothing to do"));
}

TEST_F(MemberCommandsTest, MoveLeaderIsSaidByNameAndDoesNothingWhenItLeadsAlready) {
  EXPECT_EQ(Run({"move-leader", "m1"}), kExitOk);
  EXPECT_EQ(out_, "m1 leads already\n");
}

}  // namespace
}  // namespace cairn::client
