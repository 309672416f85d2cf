#include "client/cli/doctor/doctor.h"

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "gmock/gmock.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using v1::Finding;

// Three voters in good health; m1 leads.
ClusterFacts Healthy() {
  ClusterFacts facts;
  facts.view.leader = 1;
  for (uint64_t id = 1; id <= 3; ++id) {
    MemberFacts& member = facts.members.emplace_back();
    member.member.set_id(id);
    member.member.set_name("m" + std::to_string(id));
    member.member.set_started(true);
    member.member.set_votes(true);
    member.endpoint = "10.0.0." + std::to_string(id) + ":2379";
    member.status.set_raftterm(7);
    member.status.set_leader(1);
    member.status.set_raftappliedindex(5000);
    member.status.set_version("3.6.0");  // etcd's: always the same
    v1::DiagnoseResponse& diagnosis = member.diagnosis.emplace();
    diagnosis.set_version("1.0.0");
    for (uint64_t other = 1; other <= 3; ++other) {
      if (other != id) diagnosis.add_connected(other);
    }
    v1::GetIntegrityResponse& integrity = member.integrity.emplace();
    integrity.set_applied_index(5000);
    integrity.set_state_hash(0xabc);
    facts.view.members.push_back(member.member);
  }
  return facts;
}

void Kill(MemberFacts* member) {
  member->answer = absl::UnavailableError("no connection");
  member->diagnosis.reset();
  member->integrity.reset();
}

// What a member of a cluster that has not begun says of one that is not up.
void AddWaiting(v1::DiagnoseResponse* diagnosis, uint64_t id) {
  Finding& finding = *diagnosis->add_findings();
  finding.set_severity(Finding::WARNING);
  finding.set_check("peer");
  finding.set_member_id(id);
  finding.set_text("m" + std::to_string(id) + " is waited for");
  finding.set_next_step("start it");
}

// Where all members are sound.
void ExpectNobodyGivenUp(const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) {
    EXPECT_THAT(finding.next_step(), Not(HasSubstr("cairn recover")));
    EXPECT_THAT(finding.next_step(), Not(HasSubstr("replace")));
  }
}

std::vector<std::string> Shown(const std::vector<Finding>& findings) {
  std::vector<std::string> lines;
  for (const Finding& finding : findings) {
    lines.push_back(Finding::Severity_Name(finding.severity()) + " " + finding.check() + ": " +
                    finding.text());
  }
  return lines;
}

TEST(DoctorTest, FindsNothingInAHealthyCluster) {
  EXPECT_THAT(Shown(Examine(Healthy())), IsEmpty());
  EXPECT_THAT(InOrder(Healthy(), {}), Contains("disk-sync"));
}

TEST(DoctorTest, OneDownOfThreeIsARiskAndTwoAreTheEnd) {
  ClusterFacts facts = Healthy();
  Kill(&facts.members[2]);
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("WARNING peer: m3 does not answer at 10.0.0.3:2379: no connection",
                          "WARNING quorum: 2 of 3 voters answer: one more that fails stops all writes"));
  Kill(&facts.members[0]);
  facts.view.linearizable = false;
  facts.members[1].status.set_leader(0);
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings), Contains("CRITICAL quorum: there is no quorum: 1 of 3 voters answer, 2 must "
                                        "agree; nothing can be written"));
  EXPECT_EQ(findings.front().severity(), Finding::CRITICAL);
  EXPECT_THAT(findings.front().next_step(), HasSubstr("cairn recover"));
}

TEST(DoctorTest, AMemberThatCannotAskTheOthersIsNoLostQuorum) {
  ClusterFacts facts = Healthy();
  facts.view.linearizable = false;  // a learner was asked
  EXPECT_THAT(
      Shown(Examine(facts)),
      ElementsAre("NOTE quorum: the endpoints given do not answer for the cluster, only for themselves"));
  EXPECT_THAT(InOrder(facts, {}), Not(Contains("alarm")));
  for (MemberFacts& member : facts.members) {
    Finding& alarm = *member.diagnosis->add_findings();
    alarm.set_severity(Finding::CRITICAL);
    alarm.set_check("alarm");
    alarm.set_text("alarm NOSPACE of m2");
    alarm.set_member_id(2);
  }
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("CRITICAL alarm: alarm NOSPACE of m2", HasSubstr("NOTE quorum")));
  for (MemberFacts& member : facts.members) member.status.set_leader(0);
  EXPECT_THAT(Shown(Examine(facts)), Contains(HasSubstr("CRITICAL quorum: there is no leader")));
}

TEST(DoctorTest, MembersThatDoNotReachOneAnotherHaveLostNothing) {
  ClusterFacts facts = Healthy();  // all peer URLs were changed at once, say
  facts.view.linearizable = false;
  for (MemberFacts& member : facts.members) member.status.set_leader(0);
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings), Contains("CRITICAL quorum: there is no leader, though 3 of 3 voters answer: "
                                        "they do not reach one another; nothing can be written"));
  EXPECT_THAT(findings.front().next_step(), HasSubstr("peer URLs"));
  ExpectNobodyGivenUp(findings);
}

TEST(DoctorTest, AMemberOnAnothersDataDirectoryIsNamedAndNotToBeReplaced) {
  ClusterFacts facts = Healthy();
  facts.view.linearizable = false;
  facts.members[2].status.set_leader(0);
  for (const int swapped : {0, 1}) {
    Kill(&facts.members[swapped]);
    facts.members[swapped].status.mutable_header()->set_member_id(2 - swapped);
  }
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings), Contains("WARNING peer: m1 does not answer at 10.0.0.1:2379: m2 does"));
  EXPECT_THAT(Shown(findings), Contains("WARNING peer: m2 does not answer at 10.0.0.2:2379: m1 does"));
  EXPECT_THAT(Shown(findings), Contains(HasSubstr("there is no leader, though 3 of 3 voters answer")));
  EXPECT_THAT(findings.back().next_step(), HasSubstr("data directory there may be another member's"));
  ExpectNobodyGivenUp(findings);
}

TEST(DoctorTest, MembersOfDifferentClustersAreToBeTakenApartFirst) {
  ClusterFacts facts = Healthy();
  facts.view.linearizable = false;  // one member alone was restored from a backup
  for (MemberFacts& member : facts.members) member.status.mutable_header()->set_cluster_id(0xa);
  EXPECT_THAT(Shown(Examine(facts)), Not(Contains(HasSubstr("different clusters"))));
  for (const int old : {1, 2}) {
    Kill(&facts.members[old]);
    facts.members[old].of_another_cluster = true;
    facts.members[old].status.mutable_header()->set_cluster_id(0xb);
  }
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings), ElementsAre("CRITICAL quorum: these are members of different clusters: m1 in "
                                           "000000000000000a; m2, m3 in 000000000000000b"));
  EXPECT_THAT(findings.front().next_step(), HasSubstr("stop the ones that do not belong"));
}

TEST(DoctorTest, MembersThatCannotBeReachedFromHereAreNoLostQuorum) {
  ClusterFacts facts = Healthy();  // whoever answered has asked the others
  for (MemberFacts& member : facts.members) Kill(&member);
  EXPECT_THAT(Shown(Examine(facts)), Not(Contains(HasSubstr("CRITICAL"))));
  EXPECT_THAT(Shown(Examine(facts)), Contains("WARNING quorum: the cluster has a quorum, but from here only "
                                              "0 of 3 voters answer"));
}

TEST(DoctorTest, AlarmsThatTheClusterDidNotTellAreNotInOrder) {
  ClusterFacts facts = Healthy();
  facts.alarms_told = false;
  EXPECT_THAT(InOrder(facts, {}), Not(Contains("alarm")));
  Finding& alarm = *facts.members[0].diagnosis->add_findings();
  alarm.set_severity(Finding::CRITICAL);
  alarm.set_check("alarm");
  alarm.set_text("alarm NOSPACE of m2");
  alarm.set_member_id(2);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre("CRITICAL alarm: alarm NOSPACE of m2"));
}

TEST(DoctorTest, ALearnerThatIsDownIsNoRiskToTheQuorum) {
  ClusterFacts facts = Healthy();
  MemberFacts learner = facts.members[2];
  learner.member.set_id(4);
  learner.member.set_votes(false);
  Kill(&learner);
  facts.members.push_back(learner);
  EXPECT_THAT(Shown(Examine(facts)), Not(Contains(HasSubstr("quorum"))));
}

TEST(DoctorTest, ClustersThatSurviveLessThanTheyCouldAreNoted) {
  ClusterFacts facts = Healthy();
  facts.members.resize(1);
  EXPECT_THAT(Shown(Examine(facts)), Contains(HasSubstr("NOTE quorum: one voter")));
  facts = Healthy();
  facts.members.resize(2);
  EXPECT_THAT(Shown(Examine(facts)),
              Contains(HasSubstr("NOTE quorum: 2 voters survive no more failures than 1")));
}

TEST(DoctorTest, ANewClusterWaitsForItsMembersAndHasLostNothing) {
  ClusterFacts facts = Healthy();
  facts.view.linearizable = false;
  facts.view.leader = 0;
  for (v1::ClusterMember& member : facts.view.members) {
    member.set_started(false);
    member.set_votes(false);
  }
  facts.members.resize(1);  // the endpoint given
  facts.members[0].status.mutable_header()->set_member_id(1);
  facts.members[0].status.set_leader(0);
  facts.members[0].status.set_raftterm(0);
  AddWaiting(&*facts.members[0].diagnosis, 3);
  facts.members.push_back(facts.members[0]);  // another one, which says the same
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings), ElementsAre("CRITICAL quorum: the cluster has not begun: a new one does when "
                                           "all of its members have been up at once",
                                           "WARNING peer: m3 is waited for"));
  for (const Finding& finding : findings) {
    EXPECT_THAT(finding.next_step(), HasSubstr("start"));
    EXPECT_THAT(finding.next_step(), Not(HasSubstr("cairn")));  // neither recover nor remove
  }
}

TEST(DoctorTest, AMemberThatNeverStartedIsNamed) {
  ClusterFacts facts = Healthy();
  facts.members[2].member.set_started(false);
  facts.members[2].member.set_votes(false);
  facts.members[2].answer = absl::UnavailableError("-");
  EXPECT_THAT(Shown(Examine(facts)), Contains("WARNING peer: m3 has been added and never started"));
}

TEST(DoctorTest, SaysWhyAMemberIsRefusedUntilItHasAReplacement) {
  ClusterFacts facts = Healthy();
  MemberFacts& lost = facts.members[2];
  lost.answer = absl::UnavailableError("-");
  const auto next_step = [&] { return Examine(facts).front().next_step(); };
  EXPECT_THAT(next_step(), HasSubstr("look at its machine"));

  lost.member.set_problem("it comes with another data directory");
  EXPECT_THAT(next_step(), HasSubstr("refuse it: it comes with another data directory"));

  facts.members[1].member.set_replaces(lost.member.id());
  EXPECT_THAT(next_step(), HasSubstr("it is being replaced"));
}

TEST(DoctorTest, SaysWhenNobodyLeadsOrOneMemberIsCutOff) {
  ClusterFacts facts = Healthy();
  facts.members[1].status.set_leader(0);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre("WARNING quorum: m2 knows of no leader in term 7"));
  facts.members[0].status.set_leader(0);
  facts.members[2].status.set_leader(0);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre("CRITICAL quorum: nobody leads in term 7"));
}

TEST(DoctorTest, ConnectionsAreJudgedBothWays) {
  ClusterFacts facts = Healthy();
  v1::DiagnoseResponse& diagnosis = *facts.members[1].diagnosis;
  diagnosis.clear_connected();
  diagnosis.add_connected(1);
  diagnosis.add_not_connected(3);
  EXPECT_THAT(
      Shown(Examine(facts)),
      ElementsAre(
          "WARNING peer: m2 has no connection with m3, which says it has one, though both answer here"));
  Kill(&facts.members[2]);  // then it is no wonder
  EXPECT_THAT(Shown(Examine(facts)), Not(Contains(HasSubstr("no connection with"))));
}

TEST(DoctorTest, ClocksAreComparedWithTheirErrors) {
  ClusterFacts facts = Healthy();
  facts.members[0].clock_offset = absl::Seconds(-1);
  facts.members[2].clock_offset = absl::Seconds(2);
  facts.members[2].clock_error = absl::Milliseconds(500);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre("NOTE clock: the clock of m3 is 2.5 s ahead of m1's"));
  facts.members[2].clock_error = absl::Seconds(3);
  EXPECT_THAT(Shown(Examine(facts)), IsEmpty());
  facts.members[2].clock_offset = absl::Seconds(90);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre(HasSubstr("WARNING clock: ")));
}

TEST(DoctorTest, VersionsAndLagAreCompared) {
  ClusterFacts facts = Healthy();
  facts.members[2].diagnosis->set_version("0.9.0");
  facts.members[0].status.set_raftappliedindex(20'001);
  facts.members[1].status.set_raftappliedindex(20'000);
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("WARNING version: versions differ: 0.9.0 on m3; 1.0.0 on m1, m2",
                          "WARNING progress: m3 is 15001 log entries behind"));
}

TEST(DoctorTest, DifferentVersionsPointToTheRollingUpgrade) {
  ClusterFacts facts = Healthy();
  facts.members[2].diagnosis->set_version("1.1.0");
  const std::vector<Finding> findings = Examine(facts);
  ASSERT_EQ(findings.size(), 1);
  EXPECT_THAT(findings[0].next_step(), HasSubstr("one member at a time: see cairn upgrade"));
}

TEST(DoctorTest, RemindsOfAnUnfinishedUpgrade) {
  ClusterFacts facts = Healthy();
  facts.upgrade.emplace().set_level(1);
  for (const auto state :
       {v1::GetUpgradeResponse::BLOCKED, v1::GetUpgradeResponse::WAITING, v1::GetUpgradeResponse::MANUAL}) {
    facts.upgrade->set_state(state);
    EXPECT_THAT(
        Shown(Examine(facts)),
        ElementsAre("NOTE version: an upgrade is not finished: the cluster is still at feature level 1"));
  }
  facts.upgrade->set_state(v1::GetUpgradeResponse::FINISHED);
  EXPECT_THAT(Shown(Examine(facts)), IsEmpty());
}

TEST(DoctorTest, NamesAMemberThatIsTooOldAndDoesNotAdviseReplacingIt) {
  ClusterFacts facts = Healthy();
  Kill(&facts.members[2]);
  facts.upgrade.emplace().set_state(v1::GetUpgradeResponse::FINISHED);
  v1::UpgradeObstacle& refused = *facts.upgrade->add_obstacles();
  refused.set_member_id(3);
  refused.set_text("m3 knows only level 1");
  refused.set_next_step("start the new build");
  const std::vector<Finding> findings = Examine(facts);
  EXPECT_THAT(Shown(findings),
              ElementsAre(HasSubstr("WARNING quorum"), "WARNING version: m3 knows only level 1"));
  EXPECT_EQ(findings.back().next_step(), "start the new build");
}

TEST(DoctorTest, MembersOfEtcdSayTheirVersionInTheStatus) {
  ClusterFacts facts = Healthy();
  facts.members[2].diagnosis.reset();  // did not answer in time: its version is not known
  EXPECT_THAT(Shown(Examine(facts)), IsEmpty());
  for (MemberFacts& member : facts.members) member.diagnosis.reset();
  facts.members[2].status.set_version("3.5.9");
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("WARNING version: versions differ: 3.5.9 on m3; 3.6.0 on m1, m2"));
}

TEST(DoctorTest, DataThatDiffersIsCritical) {
  ClusterFacts facts = Healthy();
  facts.members[2].integrity->set_state_hash(0xdef);
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("CRITICAL integrity: the data of m1 and m3 differs at log index 5000"));
  facts.members[2].integrity->set_applied_index(5001);  // another index says nothing
  EXPECT_THAT(Shown(Examine(facts)), IsEmpty());
  for (MemberFacts& member : facts.members) {
    member.hash.emplace().set_hash(5);
    member.hash->set_hash_revision(77);
  }
  facts.members[1].hash->set_hash(6);
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre("CRITICAL integrity: the data of m1 and m2 differs at revision 77"));
  facts.members[1].hash->set_compact_revision(3);
  EXPECT_THAT(Shown(Examine(facts)), IsEmpty());
}

TEST(DoctorTest, AlarmsAndQuarantineAreCritical) {
  ClusterFacts facts = Healthy();
  etcdserverpb::AlarmMember& alarm = *facts.alarms.add_alarms();
  alarm.set_memberid(2);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  facts.members[2].integrity->set_quarantined(true);
  EXPECT_THAT(Shown(Examine(facts)),
              ElementsAre(HasSubstr("CRITICAL integrity: m3 found that its data differs"),
                          "CRITICAL alarm: m2 has raised NOSPACE: writes are refused"));
}

TEST(DoctorTest, TheAlarmOfADeadMemberIsForTheOperatorToClear) {
  ClusterFacts facts = Healthy();
  etcdserverpb::AlarmMember& alarm = *facts.alarms.add_alarms();
  alarm.set_memberid(2);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  EXPECT_THAT(Examine(facts).front().next_step(), HasSubstr("delete and compact"));
  Kill(&facts.members[1]);
  EXPECT_THAT(Examine(facts).front().next_step(), HasSubstr("cairn alarm disarm --member m2 --type nospace"));
}

TEST(DoctorTest, WhatMembersFindIsPassedOnOnceAndTheWorstFirst) {
  ClusterFacts facts = Healthy();
  for (MemberFacts& member : facts.members) {
    Finding& finding = *member.diagnosis->add_findings();
    finding.set_severity(Finding::NOTE);
    finding.set_check("quota");
    finding.set_text("81 % of the quota is in use");
    Finding& judged = *member.diagnosis->add_findings();
    judged.set_severity(Finding::WARNING);
    judged.set_check("quorum");
    judged.set_text("seen by one member");
    member.diagnosis->add_findings()->set_check("clock");  // OK
  }
  Finding& slow = *facts.members[1].diagnosis->add_findings();
  slow.set_severity(Finding::CRITICAL);
  slow.set_check("disk-sync");
  slow.set_text("a sync takes 2 s");
  slow.set_member_id(2);
  EXPECT_THAT(Shown(Examine(facts)), ElementsAre("CRITICAL disk-sync: m2: a sync takes 2 s",
                                                 "NOTE quota: 81 % of the quota is in use"));
  EXPECT_THAT(InOrder(facts, Examine(facts)), ElementsAre("quorum", "peer", "progress", "alarm", "version",
                                                          "disk-space", "clock", "integrity"));
}

using DoctorCommandTest = CliTest;

TEST_F(DoctorCommandTest, ReportsOnWhoIsUpWhenOthersAreDown) {
  member_.on_member_list = [this](const auto& request, etcdserverpb::MemberListResponse* response) {
    if (request.linearizable()) return WireStatus(ClientError::kNoLeader);
    for (const uint64_t id : {1, 2, 3}) {
      etcdserverpb::Member& member = *response->add_members();
      member.set_id(id);
      member.set_name("m" + std::to_string(id));
      member.add_clienturls(id == 1 ? "http://" + member_.address() : "http://127.0.0.1:1");
    }
    return grpc::Status::OK;
  };
  member_.on_status = [](const auto&, etcdserverpb::StatusResponse* response) {
    response->set_raftterm(3);
    response->set_version("3.6.0");
    return grpc::Status::OK;
  };
  member_.on_diagnose = [](const auto&, v1::DiagnoseResponse* response) {
    response->set_version("1.2.3");
    response->set_sync_median_us(1500);
    response->set_wall_clock_unix_ms(absl::ToUnixMillis(absl::Now()));
    response->add_not_connected(2);
    return grpc::Status::OK;
  };
  // It asks for a quorum for so long, and then has as long for the member that is up.
  const std::vector<const char*> line = {"cairn",     "--endpoints", member_.address().c_str(),
                                         "--timeout", "3s",          "doctor"};
  EXPECT_EQ(RunExactly(line), kExitFailed);
  EXPECT_THAT(out_, HasSubstr("CRITICAL  quorum: there is no quorum: 1 of 3 voters answer"));
  EXPECT_THAT(out_, HasSubstr("m2 does not answer at 127.0.0.1:1"));
  EXPECT_THAT(out_, HasSubstr("1.5 ms"));
  EXPECT_THAT(out_, HasSubstr("1.2.3"));
  std::vector<const char*> as_json = line;
  as_json.insert(as_json.end(), {"-o", "json"});
  EXPECT_EQ(RunExactly(as_json), kExitFailed);
  const Json json = Json::parse(out_);
  EXPECT_EQ(json["worst"], "critical");
  EXPECT_EQ(json["members"][0]["connections"]["0000000000000002"], false);
  EXPECT_EQ(json["members"][1]["answers"], false);
}

TEST_F(DoctorCommandTest, OfAClusterThatHasNotBegunTheEndpointsGivenAreAsked) {
  member_.on_member_list = [](const auto& request, etcdserverpb::MemberListResponse* response) {
    if (request.linearizable()) return WireStatus(ClientError::kNotSupportedForLearner);  // told at once
    for (const uint64_t id : {1, 2}) {
      etcdserverpb::Member& member = *response->add_members();
      member.set_id(id);
      member.set_name("m" + std::to_string(id));
    }
    return grpc::Status::OK;
  };
  member_.on_status = [](const auto&, etcdserverpb::StatusResponse* response) {
    response->mutable_header()->set_member_id(1);
    return grpc::Status::OK;
  };
  member_.on_diagnose = [](const auto&, v1::DiagnoseResponse* response) {
    AddWaiting(response, 2);
    return grpc::Status::OK;
  };
  EXPECT_EQ(Run({"doctor"}), kExitFailed);
  EXPECT_THAT(out_, HasSubstr("CRITICAL  quorum: the cluster has not begun"));
  EXPECT_THAT(out_, HasSubstr("WARNING   peer: m2 is waited for"));
  EXPECT_THAT(out_, Not(HasSubstr("m1")));
}

TEST_F(DoctorCommandTest, AMemberThatHasPublishedNoUrlIsAskedAtTheGivenEndpoint) {
  member_.on_member_list = [](const auto&, etcdserverpb::MemberListResponse* response) {
    for (const uint64_t id : {1, 2}) response->add_members()->set_id(id);
    return grpc::Status::OK;
  };
  member_.on_status = [](const auto&, etcdserverpb::StatusResponse* response) {
    response->mutable_header()->set_member_id(2);
    response->set_leader(2);
    return grpc::Status::OK;
  };
  const Json json = RunJson({"doctor"});
  EXPECT_EQ(json["members"][0]["answers"], false);
  EXPECT_EQ(json["members"][1]["answers"], true);
  EXPECT_EQ(json["members"][1]["endpoint"], member_.address());
}

TEST_F(DoctorCommandTest, AMemberAnswersForItselfAlone) {
  member_.on_member_list = [this](const auto&, etcdserverpb::MemberListResponse* response) {
    for (const uint64_t id : {1, 2}) {
      etcdserverpb::Member& member = *response->add_members();
      member.set_id(id);
      member.set_name("m" + std::to_string(id));
      member.add_clienturls("http://" + member_.address());
    }
    return grpc::Status::OK;
  };
  member_.on_status = [](const auto&, etcdserverpb::StatusResponse* response) {
    response->mutable_header()->set_member_id(1);
    response->set_leader(1);
    response->set_raftterm(3);
    return grpc::Status::OK;
  };
  const Json json = RunJson({"doctor"});
  EXPECT_EQ(json["members"][0]["answers"], true);
  EXPECT_EQ(json["members"][1]["answers"], false);
  EXPECT_EQ(json["worst"], "warning");
}

TEST_F(DoctorCommandTest, AnOldClusterBesideARecoveredOneIsFoundByTheEndpointsGiven) {
  member_.on_member_list = [this](const auto&, etcdserverpb::MemberListResponse* response) {
    response->mutable_header()->set_cluster_id(0xa);
    etcdserverpb::Member& member = *response->add_members();
    member.set_id(1);
    member.set_name("m1");
    member.add_clienturls("http://" + member_.address());
    return grpc::Status::OK;
  };
  const auto status_in = [](uint64_t cluster) {
    return [cluster](const auto&, etcdserverpb::StatusResponse* response) {
      response->mutable_header()->set_cluster_id(cluster);
      response->mutable_header()->set_member_id(1);
      response->set_leader(1);
      response->set_raftterm(3);
      return grpc::Status::OK;
    };
  };
  member_.on_status = status_in(0xa);
  FakeMember other;
  const std::string both = member_.address() + "," + other.address();
  const std::vector<const char*> line = {"cairn", "--endpoints", both.c_str(), "doctor"};
  other.on_status = status_in(0xa);  // another address of the same cluster
  EXPECT_EQ(RunExactly(line), kExitOk) << out_;
  other.on_status = status_in(0xb);
  EXPECT_EQ(RunExactly(line), kExitFailed);
  EXPECT_THAT(out_, HasSubstr("members of different clusters: m1 in 000000000000000a; " + other.address() +
                              " in 000000000000000b"));
}

// One question after the other would wait for a silent member each time.
TEST_F(DoctorCommandTest, TheEndpointsGivenAreAskedWhileNobodySaysYetWhoTheMembersAre) {
  std::promise<void> asked;
  member_.on_status = [&, is_first = true](const auto&, auto*) mutable {
    if (std::exchange(is_first, false)) asked.set_value();
    return grpc::Status(grpc::StatusCode::UNIMPLEMENTED, "no answer");
  };
  bool meanwhile = false;
  member_.on_member_list = [&, is_first = true](const auto&, auto*) mutable {
    if (std::exchange(is_first, false)) {
      meanwhile = asked.get_future().wait_for(std::chrono::seconds(10)) == std::future_status::ready;
    }
    return WireStatus(ClientError::kNotSupportedForLearner);  // told at once
  };
  EXPECT_EQ(Run({"doctor"}), kExitFailed);
  EXPECT_THAT(out_, HasSubstr("nobody answers, so nothing is known of the cluster"));
  EXPECT_TRUE(meanwhile);
}

TEST_F(DoctorCommandTest, ANamedEndpointThatIsDownIsReportedNotAnError) {
  member_.Kill();
  EXPECT_EQ(RunExactly({"cairn", "--endpoints", member_.address().c_str(), "--timeout", "300ms", "doctor"}),
            kExitFailed);
  EXPECT_THAT(out_, HasSubstr("CRITICAL  quorum: nobody answers, so nothing is known of the cluster"));
  EXPECT_THAT(out_, HasSubstr("see that --endpoints or CAIRN_ENDPOINTS names members that run"));
  EXPECT_THAT(out_, HasSubstr("WARNING   peer: no connection to " + member_.address()));
  // Who mistyped a name has lost nothing.
  EXPECT_THAT(out_, Not(HasSubstr("cairn recover")));
  EXPECT_THAT(out_, Not(HasSubstr("cairn member replace")));
}

}  // namespace
}  // namespace cairn::client
