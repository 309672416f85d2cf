#include "server/api/admin/diagnosis.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using v1::Finding;

constexpr uint64_t kGiB = uint64_t{1} << 30;

raft::NodeId Id(uint64_t id) { return raft::NodeId(id); }

// Members 1 to `count`, all well, seen from member 1, which leads.
Measurements Healthy(uint64_t count) {
  Measurements measured;
  measured.self = Id(1);
  for (uint64_t id = 1; id <= count; ++id) {
    MemberInfo member;
    member.id = Id(id);
    member.name = "m" + std::to_string(id);
    member.votes = true;
    member.started = true;
    measured.members.push_back(member);
    raft::PeerStatus peer;
    peer.id = Id(id);
    peer.match = raft::LogIndex(100'000);
    peer.active = true;
    measured.status.peers.push_back(peer);
    if (id != 1) measured.status.connected.push_back(Id(id));
  }
  measured.status.leader = Id(1);
  measured.status.last_index = raft::LogIndex(100'000);
  measured.status.committed_index = raft::LogIndex(100'000);
  measured.status.applied_index = raft::LogIndex(100'000);
  measured.status.disk_bytes = kGiB;
  measured.status.quota_bytes = 8 * kGiB;
  measured.syncs = 100;
  measured.sync_median = absl::Milliseconds(1);
  measured.sync_longest = absl::Milliseconds(20);
  measured.disk = DiskSpace{.total_bytes = 100 * kGiB, .free_bytes = 50 * kGiB};
  return measured;
}

// The worst finding of a check; its severity is OK if there is none.
Finding Worst(const Measurements& measured, const std::string& check) {
  for (const Finding& finding : Diagnose(measured)) {
    if (finding.check() == check) return finding;
  }
  ADD_FAILURE() << "nothing was found on " << check;
  return {};
}

TEST(DiagnosisTest, WarnsWhenBindingHistoryTakesHalfOfTheRoom) {
  Measurements measured = Healthy(3);
  measured.status.live_bytes = 2 * kGiB;
  measured.status.disk_bytes = 5 * kGiB - 1;
  EXPECT_EQ(Diagnose(measured).front().severity(), Finding::OK);
  measured.status.disk_bytes = 5 * kGiB;
  EXPECT_THAT(Worst(measured, "history").text(), HasSubstr("do not compact"));
  measured.compaction.mode = AutoCompaction::Mode::kPeriodic;
  EXPECT_THAT(Worst(measured, "history").next_step(), HasSubstr("shorten"));
  measured.compaction.is_soft = true;
  EXPECT_EQ(Diagnose(measured).front().severity(), Finding::OK);
}

TEST(DiagnosisTest, AHealthyClusterGetsAnOkForEachCheck) {
  std::vector<std::string> checks;
  for (const Finding& finding : Diagnose(Healthy(3))) {
    EXPECT_EQ(finding.severity(), Finding::OK) << finding.ShortDebugString();
    EXPECT_FALSE(finding.text().empty());
    checks.push_back(finding.check());
  }
  EXPECT_THAT(checks, ::testing::UnorderedElementsAre("quorum", "peer", "progress", "disk-sync", "disk-space",
                                                      "quota", "alarm", "integrity"));
}

TEST(DiagnosisTest, EveryComplaintNamesANextStep) {
  Measurements bad = Healthy(3);
  bad.status.leader = Id(0);
  bad.status.connected.clear();
  bad.members[2].started = false;
  bad.sync_longest = absl::Seconds(3);
  bad.disk->free_bytes = 1;
  bad.engine_refuses = true;
  bad.status.disk_bytes = 9 * kGiB;
  bad.alarms.emplace_back().set_alarm(etcdserverpb::AlarmType::CORRUPT);
  for (const Finding& finding : Diagnose(bad)) {
    if (finding.severity() >= Finding::WARNING) {
      EXPECT_FALSE(finding.next_step().empty()) << finding.text();
    }
  }
}

TEST(DiagnosisTest, TheWorstComesFirst) {
  Measurements measured = Healthy(3);
  measured.status.connected = {Id(2)};
  measured.alarms.emplace_back().set_alarm(etcdserverpb::AlarmType::NOSPACE);
  const std::vector<Finding> findings = Diagnose(measured);
  EXPECT_EQ(findings.front().check(), "alarm");
  for (size_t i = 1; i < findings.size(); ++i) EXPECT_GE(findings[i - 1].severity(), findings[i].severity());
}

TEST(DiagnosisTest, NoLeaderIsCritical) {
  Measurements measured = Healthy(3);
  measured.status.leader = Id(0);
  measured.time_without_leader = absl::Seconds(4);
  const Finding finding = Worst(measured, "quorum");
  EXPECT_EQ(finding.severity(), Finding::CRITICAL);
  EXPECT_THAT(finding.text(), HasSubstr("4s"));
}

TEST(DiagnosisTest, ALostQuorumIsCritical) {
  Measurements measured = Healthy(5);
  measured.status.connected = {Id(2)};
  EXPECT_EQ(Worst(measured, "quorum").severity(), Finding::CRITICAL);
}

TEST(DiagnosisTest, OneMoreFailureIsAWarning) {
  Measurements measured = Healthy(3);
  measured.status.connected = {Id(2)};
  const Finding finding = Worst(measured, "quorum");
  EXPECT_EQ(finding.severity(), Finding::WARNING);
  EXPECT_EQ(finding.text(),
            "2 of 3 voting members are reachable from here, 2 are needed: one more failure loses the quorum");
  measured = Healthy(5);
  measured.status.connected = {Id(2), Id(3), Id(4)};
  EXPECT_EQ(Worst(measured, "quorum").severity(), Finding::OK);
}

TEST(DiagnosisTest, ALearnerCountsInNoQuorum) {
  Measurements measured = Healthy(3);
  measured.members[2].votes = false;
  EXPECT_THAT(Worst(measured, "quorum").text(), HasSubstr("2 of 2 voting members"));
}

TEST(DiagnosisTest, ASingleMemberAndAnEvenNumberAreWorthANote) {
  EXPECT_EQ(Worst(Healthy(1), "quorum").severity(), Finding::NOTE);
  EXPECT_EQ(Worst(Healthy(2), "quorum").severity(), Finding::WARNING);
  EXPECT_EQ(Worst(Healthy(4), "quorum").severity(), Finding::NOTE);
}

TEST(DiagnosisTest, AMemberThatIsDownOrWasNeverStartedIsNamed) {
  Measurements measured = Healthy(5);
  measured.status.connected = {Id(2), Id(3), Id(5)};
  Finding finding = Worst(measured, "peer");
  EXPECT_EQ(finding.severity(), Finding::WARNING);
  EXPECT_EQ(finding.member_id(), 4u);
  EXPECT_THAT(finding.text(), HasSubstr("m4 (0000000000000004)"));
  measured.members[3].started = false;
  EXPECT_THAT(Worst(measured, "peer").text(), HasSubstr("has never been started"));
}

TEST(DiagnosisTest, AClusterThatHasNotBegunWaitsForItsMembersAndHasLostNothing) {
  Measurements measured = Healthy(3);
  measured.status.leader = Id(0);
  measured.status.connected = {Id(2)};
  for (MemberInfo& member : measured.members) member.started = member.votes = false;
  std::vector<std::string> texts;
  for (const Finding& finding : Diagnose(measured)) {
    if (finding.severity() == Finding::OK) continue;
    texts.push_back(finding.text());
    EXPECT_THAT(finding.next_step(), HasSubstr("start"));
    EXPECT_THAT(finding.next_step(), Not(HasSubstr("recover")));
  }
  EXPECT_THAT(texts, ::testing::ElementsAre(HasSubstr("the cluster has not begun"),
                                            "m3 (0000000000000003) is waited for"));
}

TEST(DiagnosisTest, AMemberFarBehindIsNamed) {
  Measurements measured = Healthy(3);
  measured.status.peers[1].match = raft::LogIndex(89'999);
  EXPECT_EQ(Worst(measured, "progress").severity(), Finding::WARNING);
  measured.status.peers[1].match = raft::LogIndex(90'000);
  EXPECT_EQ(Worst(measured, "progress").severity(), Finding::OK);
  measured.status.peers[1].snapshot = true;
  EXPECT_EQ(Worst(measured, "progress").severity(), Finding::NOTE);
}

TEST(DiagnosisTest, SlowSyncsAreJudgedByMedianAndByTheElectionTimeout) {
  Measurements measured = Healthy(3);
  measured.sync_longest = absl::Milliseconds(501);
  EXPECT_EQ(Worst(measured, "disk-sync").severity(), Finding::WARNING);
  measured.election_timeout = absl::Seconds(2);
  EXPECT_EQ(Worst(measured, "disk-sync").severity(), Finding::OK);
  measured.sync_median = absl::Milliseconds(11);
  EXPECT_EQ(Worst(measured, "disk-sync").severity(), Finding::WARNING);
}

TEST(DiagnosisTest, TimesAreRounded) {
  Measurements measured = Healthy(3);
  measured.sync_median = absl::Nanoseconds(1'513'613);
  measured.sync_longest = absl::Nanoseconds(508'616'457);
  EXPECT_THAT(Worst(measured, "disk-sync").text(), HasSubstr("1.5 ms in the median, 508.6 ms at worst"));
}

TEST(DiagnosisTest, SpaceIsJudgedByItsShareAndByWhatASnapshotNeeds) {
  Measurements measured = Healthy(3);
  measured.disk->free_bytes = 9 * kGiB;
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::WARNING);
  measured.disk = DiskSpace{.total_bytes = 1000 << 20, .free_bytes = 40 << 20};
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::CRITICAL);
  measured = Healthy(3);
  measured.status.disk_bytes = 51 * kGiB;
  EXPECT_THAT(Worst(measured, "disk-space").text(), HasSubstr("a snapshot of another member would not fit"));
  measured = Healthy(3);
  measured.engine_refuses = true;
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::CRITICAL);
}

// A small volume may have a large part of it free, and yet too little.
TEST(DiagnosisTest, SpaceIsCriticalUntilItIsEnoughForTheAlarmToGo) {
  Measurements measured = Healthy(3);
  measured.status.disk_bytes = 1 << 20;
  measured.disk = DiskSpace{.total_bytes = 400 << 20, .free_bytes = 63 << 20};
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::CRITICAL);
  EXPECT_THAT(Worst(measured, "disk-space").text(), HasSubstr("64.0 MiB are needed"));
  measured.disk->free_bytes = 79 << 20;
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::OK);
  etcdserverpb::AlarmMember& alarm = measured.alarms.emplace_back();
  alarm.set_memberid(1);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::CRITICAL);
  EXPECT_THAT(Worst(measured, "disk-space").text(), HasSubstr("80.0 MiB are needed"));
  measured.disk->free_bytes = 80 << 20;
  EXPECT_EQ(Worst(measured, "disk-space").severity(), Finding::OK);
}

TEST(DiagnosisTest, StatesThatDifferAreCritical) {
  Measurements measured = Healthy(3);
  measured.integrity.diverged = {Id(3)};
  EXPECT_THAT(Worst(measured, "integrity").text(), HasSubstr("m3 (0000000000000003)"));
  measured.integrity.quarantine = "its hash at 640 is another";
  EXPECT_THAT(Worst(measured, "integrity").text(), HasSubstr("its hash at 640 is another"));
  measured.integrity.writes_stopped = true;
  EXPECT_EQ(Worst(measured, "integrity").severity(), Finding::CRITICAL);
  EXPECT_EQ(Worst(measured, "integrity").member_id(), 0u);
}

TEST(DiagnosisTest, TheQuotaWarnsBeforeItIsReached) {
  Measurements measured = Healthy(3);
  const auto severity_at = [&](int percent) {
    measured.status.quota_bytes = 100 << 20;
    measured.status.disk_bytes = static_cast<uint64_t>(percent) << 20;
    return Worst(measured, "quota").severity();
  };
  EXPECT_EQ(severity_at(79), Finding::OK);
  EXPECT_EQ(severity_at(80), Finding::NOTE);
  EXPECT_EQ(severity_at(90), Finding::WARNING);
  EXPECT_EQ(severity_at(100), Finding::CRITICAL);
}

}  // namespace
}  // namespace cairn::server
