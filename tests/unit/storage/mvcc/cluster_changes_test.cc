// What entries do to configuration, members and alarms, on both forms of the store. The rules for changes of
// members are in member_table_test.cc.
#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "storage/mvcc/member_table.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;
using cairn::internal::MemberChange;
using cairn::internal::MemberRecord;
using etcdserverpb::CORRUPT;
using etcdserverpb::NONE;
using etcdserverpb::NOSPACE;

constexpr uint64_t kCluster = 77;

class ClusterChangesTest : public testing::TestWithParam<Form> {
 protected:
  Outcome Found() {
    return h_.ChangeConfiguration(VotersOf({1, 2, 3}), {FoundingCommand(kCluster, {1, 2, 3})});
  }
  Result Do(Command command) { return h_.Propose({std::move(command)}).results.at(0).result; }
  ClientError Error(Command command) { return Do(std::move(command)).error; }
  MemberRecord Of(uint64_t id) {
    for (const MemberRecord& record : h_.store().Members()) {
      if (record.member_id() == id) return record;
    }
    return {};
  }
  std::string Alarms() const {
    std::string text;
    for (const auto& alarm : h_.store().Alarms())
      text += std::to_string(alarm.memberid()) + " " + AlarmType_Name(alarm.alarm()) + "; ";
    return text;
  }
  static std::string AlarmsIn(const Result& result) {
    etcdserverpb::AlarmResponse response;
    EXPECT_TRUE(response.ParseFromString(result.body));
    std::string text;
    for (const auto& alarm : response.alarms())
      text += std::to_string(alarm.memberid()) + " " + AlarmType_Name(alarm.alarm()) + "; ";
    return text;
  }

  mutable StoreHarness h_{{}, GetParam()};
};

// --- Configuration and members

TEST_P(ClusterChangesTest, TheFirstEntryFoundsTheCluster) {
  EXPECT_EQ(h_.store().cluster_id(), 0u);
  EXPECT_TRUE(h_.store().configuration().voters.empty());
  const Outcome outcome = Found();
  EXPECT_TRUE(outcome.configuration_changed);
  EXPECT_TRUE(outcome.members_changed);
  EXPECT_TRUE(outcome.results.empty());
  EXPECT_EQ(h_.store().cluster_id(), kCluster);
  EXPECT_EQ(h_.store().configuration(), VotersOf({1, 2, 3}));
  ASSERT_EQ(h_.store().Members().size(), 3u);
  EXPECT_EQ(Of(2).peer_urls(0), PeerUrlOf(2));
  EXPECT_EQ(Of(2).incarnation(), 1002u);
  EXPECT_EQ(h_.store().revision().value(), 1);  // etcd's clients see revisions of keys alone
}

TEST_P(ClusterChangesTest, ASecondFoundingChangesNothing) {
  Found();
  h_.ChangeConfiguration(VotersOf({1, 2}), {FoundingCommand(kCluster + 1, {9})});
  EXPECT_EQ(h_.store().cluster_id(), kCluster);
  EXPECT_EQ(h_.store().Members().size(), 3u);
  EXPECT_EQ(h_.store().configuration(), VotersOf({1, 2}));  // Raft's own is as it is
}

TEST_P(ClusterChangesTest, AllOfItSurvivesACrash) {
  Found();
  Do(AttributesCommand(2, "two"));
  Do(MemberCommand(MemberChange::ADD, 4));
  raft::Configuration with_learner = VotersOf({1, 2, 3});
  with_learner.learners = {raft::NodeId(4)};
  with_learner.incarnations.push_back({raft::NodeId(4), 1004});
  h_.ChangeConfiguration(with_learner, {StartedCommand(4)});
  Do(MemberCommand(MemberChange::REMOVE, 3));
  Do(AlarmCommand(false, 2, NOSPACE));
  const auto state = [&] {
    std::string text = Alarms() + std::to_string(h_.store().state_hash());
    for (const MemberRecord& record : h_.store().Members()) text += record.ShortDebugString();
    return text;
  };
  const std::string before = state();
  h_.Flush();
  h_.Crash(0);  // from the disk alone
  EXPECT_EQ(state(), before);
  EXPECT_EQ(h_.store().configuration(), with_learner);
  EXPECT_EQ(h_.store().cluster_id(), kCluster);
  EXPECT_EQ(Of(4).incarnation(), 1004u);
  EXPECT_TRUE(Of(3).removed());
}

TEST_P(ClusterChangesTest, TheConfigurationIsThatOfTheAppliedIndex) {
  Found();
  const raft::LogIndex founded = h_.store().applied_index();
  raft::Entry entry{raft::Term(1), founded + 1, raft::EntryType::kConfChange,
                    raft::EncodeConfChange({VotersOf({1, 2}), {}})};
  Outcome outcome;
  h_.store().Apply({&entry, 1}, &outcome);
  h_.set_refuse(true);
  ASSERT_TRUE(absl::IsUnavailable(h_.store().Commit()));
  EXPECT_EQ(h_.store().applied_index(), founded);
  EXPECT_EQ(h_.store().configuration(), VotersOf({1, 2, 3}));
  h_.set_refuse(false);
  ASSERT_TRUE(h_.store().Commit().ok());
  EXPECT_EQ(h_.store().configuration(), VotersOf({1, 2}));
}

TEST_P(ClusterChangesTest, AnOldStateHasNoConfigurationAndTakesItsMembersAsTheyAre) {
  EXPECT_EQ(Error(AttributesCommand(9, "nine")), ClientError::kOk);
  EXPECT_EQ(h_.store().cluster_id(), 0u);
  EXPECT_TRUE(h_.store().configuration().voters.empty());
  EXPECT_EQ(Of(9).name(), "nine");
  Found();
  EXPECT_EQ(Error(AttributesCommand(8, "eight")), ClientError::kMemberNotFound);
}

TEST_P(ClusterChangesTest, AttributesGoIntoTheRecordOfTheMember) {
  Found();
  EXPECT_EQ(Error(AttributesCommand(2, "two")), ClientError::kOk);
  EXPECT_EQ(Of(2).name(), "two");
  EXPECT_EQ(Of(2).client_urls(0), "http://10.0.0.2:2379");
  EXPECT_EQ(Of(2).incarnation(), 1002u);
  EXPECT_EQ(Error(MemberCommand(MemberChange::REMOVE, 2)), ClientError::kOk);
  EXPECT_EQ(Error(AttributesCommand(2, "again")), ClientError::kMemberNotFound);
}

TEST_P(ClusterChangesTest, CheckAnswersWhatApplyWould) {
  Found();
  const Command add = MemberCommand(MemberChange::ADD, 3);
  EXPECT_EQ(h_.store().Check(add.member_change()), ClientError::kMemberExists);
  EXPECT_EQ(Error(add), ClientError::kMemberExists);
  EXPECT_EQ(h_.store().Check(MemberCommand(MemberChange::ADD, 4).member_change()), ClientError::kOk);
  EXPECT_EQ(Of(4).member_id(), 0u);  // asked, not done
}

TEST_P(ClusterChangesTest, ARefusedChangeChangesNothing) {
  Found();
  const Outcome outcome = h_.Propose({MemberCommand(MemberChange::ADD, 3)});
  EXPECT_FALSE(outcome.members_changed);
  EXPECT_EQ(h_.store().Members().size(), 3u);
}

TEST_P(ClusterChangesTest, TheContextRemovesAndPromotesWithoutAsking) {
  Found();
  Command learner = MemberCommand(MemberChange::ADD, 4);
  learner.mutable_member_change()->set_learner(true);
  learner.mutable_member_change()->set_auto_promote(true);
  Do(learner);
  const Outcome outcome = h_.ChangeConfiguration(
      VotersOf({1, 2, 4}), {StartedCommand(4), MemberCommand(MemberChange::PROMOTE, 4),
                            MemberCommand(MemberChange::REMOVE, 3), MemberCommand(MemberChange::REMOVE, 9)});
  EXPECT_TRUE(outcome.members_changed);
  EXPECT_TRUE(Of(3).removed());
  EXPECT_FALSE(Of(4).learner());
  EXPECT_EQ(Of(9).member_id(), 0u);
}

TEST_P(ClusterChangesTest, AReplacementIsDoneWhenTheOldOneLeavesInTheChangeOfRaft) {
  Found();
  Command replace = MemberCommand(MemberChange::REPLACE, 4);
  replace.mutable_member_change()->set_replaces(3);
  ASSERT_EQ(Error(replace), ClientError::kOk);
  h_.ChangeConfiguration(VotersOf({1, 2, 4}), {MemberCommand(MemberChange::REMOVE, 3)});
  EXPECT_TRUE(Of(3).removed());
  EXPECT_EQ(Of(4).replaces(), 0u);
  EXPECT_EQ(Error(AttributesCommand(4, "four")), ClientError::kOk);
}

TEST_P(ClusterChangesTest, FoundingsAndStartsCountInAConfigurationChangeOnly) {
  Found();
  h_.Propose({FoundingCommand(5, {9}), StartedCommand(1)});
  EXPECT_EQ(h_.store().cluster_id(), kCluster);
  EXPECT_EQ(h_.store().Members().size(), 3u);
}

TEST_P(ClusterChangesTest, ForgottenTombstonesAreErased) {
  Found();
  std::vector<Command> commands;
  for (uint64_t id = 100; id < 100 + kMaxRemovedMembers + 5; ++id) {
    commands.push_back(MemberCommand(MemberChange::ADD, id));
    commands.push_back(MemberCommand(MemberChange::REMOVE, id));
    h_.Propose(std::exchange(commands, {}));
  }
  h_.Flush();
  h_.Crash(0);
  EXPECT_EQ(h_.store().Members().size(), 3 + kMaxRemovedMembers);
  EXPECT_EQ(Of(104).member_id(), 0u);
  EXPECT_TRUE(Of(105).removed());
}

TEST_P(ClusterChangesTest, HashesComeAtEveryMultipleOfTheInterval) {
  Outcome all;
  for (uint64_t i = 1; i <= 2 * kHashInterval + 1; ++i) {
    const Outcome outcome = h_.Propose({PutCommand("a", std::to_string(i))});
    const bool due = i % kHashInterval == 0;
    ASSERT_EQ(outcome.hashes.size(), due ? 1u : 0u) << i;
    if (!due) continue;
    EXPECT_EQ(outcome.hashes[0].first.value(), i);
    EXPECT_EQ(outcome.hashes[0].second, h_.store().state_hash());
  }
}

// --- Alarms

TEST_P(ClusterChangesTest, RaisingAnAlarmTwiceIsTheSameAsOnce) {
  Found();
  const Outcome first = h_.Propose({AlarmCommand(false, 2, NOSPACE)});
  EXPECT_TRUE(first.alarms_changed);
  EXPECT_EQ(AlarmsIn(first.results.at(0).result), "2 NOSPACE; ");
  const Outcome second = h_.Propose({AlarmCommand(false, 2, NOSPACE)});
  EXPECT_FALSE(second.alarms_changed);
  EXPECT_EQ(AlarmsIn(second.results.at(0).result), "2 NOSPACE; ");
  EXPECT_EQ(Alarms(), "2 NOSPACE; ");
}

TEST_P(ClusterChangesTest, ClearsOneAlarmOrAllOfAMemberOrAllOfATypeOrAll) {
  Found();
  const auto raise_all = [&] {
    for (uint64_t id : {3, 1, 2}) {
      Do(AlarmCommand(false, id, CORRUPT));
      Do(AlarmCommand(false, id, NOSPACE));
    }
    ASSERT_EQ(Alarms(), "1 NOSPACE; 1 CORRUPT; 2 NOSPACE; 2 CORRUPT; 3 NOSPACE; 3 CORRUPT; ");
  };
  raise_all();
  EXPECT_EQ(AlarmsIn(Do(AlarmCommand(true, 2, NOSPACE))), "2 NOSPACE; ");
  EXPECT_EQ(Alarms(), "1 NOSPACE; 1 CORRUPT; 2 CORRUPT; 3 NOSPACE; 3 CORRUPT; ");
  EXPECT_EQ(AlarmsIn(Do(AlarmCommand(true, 1, NONE))), "1 NOSPACE; 1 CORRUPT; ");
  EXPECT_EQ(AlarmsIn(Do(AlarmCommand(true, 0, CORRUPT))), "2 CORRUPT; 3 CORRUPT; ");
  EXPECT_EQ(Alarms(), "3 NOSPACE; ");
  raise_all();
  Do(AlarmCommand(true, 0, NONE));
  EXPECT_EQ(Alarms(), "");
  const Outcome nothing = h_.Propose({AlarmCommand(true, 0, NONE)});
  EXPECT_FALSE(nothing.alarms_changed);
  EXPECT_EQ(AlarmsIn(nothing.results.at(0).result), "");
}

TEST_P(ClusterChangesTest, OnlyAnOperatorClearsAnOperatorsAlarm) {
  using Change = internal::AlarmChange;
  Command raise;
  raise.mutable_raise_level()->set_level(NumberOf(Level::kFairGuards));
  h_.ChangeConfiguration(VotersOf({1, 2}), {FoundingCommand(kCluster, {1, 2}), raise});
  const auto stands_after = [this](bool clear, Change::Author author) {
    Command command = AlarmCommand(clear, 2, NOSPACE);
    command.mutable_alarm_change()->set_author(author);
    EXPECT_EQ(Error(command), ClientError::kOk);
    h_.Flush();
    h_.CrashAndReplay(1);
    return !Alarms().empty();
  };
  for (const auto author : {Change::OPERATOR, Change::MEMBER}) EXPECT_TRUE(stands_after(false, author));
  for (const auto author : {Change::MEMBER, Change::LEADER}) EXPECT_TRUE(stands_after(true, author));
  EXPECT_FALSE(stands_after(true, Change::OPERATOR));

  EXPECT_TRUE(stands_after(false, Change::MEMBER));
  EXPECT_FALSE(stands_after(true, Change::LEADER));
  EXPECT_EQ(Of(2).space_alarm(), Change::LEADER);
  EXPECT_FALSE(stands_after(true, Change::MEMBER));
  EXPECT_EQ(Of(2).space_alarm(), Change::UNKNOWN);
}

TEST_P(ClusterChangesTest, AnAlarmIsOfAMemberOrOfTheClusterAsAWhole) {
  Found();
  EXPECT_EQ(Error(AlarmCommand(false, 9, NOSPACE)), ClientError::kMemberNotFound);
  EXPECT_EQ(Error(AlarmCommand(false, 0, NOSPACE)), ClientError::kOk);  // what python-etcd3 sends
  EXPECT_EQ(Alarms(), "0 NOSPACE; ");
}

// E23: one malformed request ended an etcd member.
TEST_P(ClusterChangesTest, AnAlarmOfNoKnownTypeIsNone) {
  Found();
  EXPECT_EQ(Error(AlarmCommand(false, 1, NONE)), ClientError::kOk);
  EXPECT_EQ(Error(AlarmCommand(false, 1, static_cast<etcdserverpb::AlarmType>(99))), ClientError::kOk);
  EXPECT_EQ(Error(AlarmCommand(true, 1, static_cast<etcdserverpb::AlarmType>(99))), ClientError::kOk);
  EXPECT_EQ(Alarms(), "");
}

TEST_P(ClusterChangesTest, ARemovedMembersAlarmsGoWithIt) {
  Found();
  Do(AlarmCommand(false, 3, NOSPACE));
  Do(AlarmCommand(false, 2, CORRUPT));
  const Outcome outcome = h_.Propose({MemberCommand(MemberChange::REMOVE, 3)});
  EXPECT_TRUE(outcome.alarms_changed);
  EXPECT_EQ(Alarms(), "2 CORRUPT; ");
  EXPECT_EQ(Error(AlarmCommand(false, 3, NOSPACE)), ClientError::kMemberNotFound);
}

TEST_P(ClusterChangesTest, WhileSpaceIsShortNothingThatTakesItGoesThrough) {
  Found();
  ASSERT_EQ(Error(PutCommand("a", "1")), ClientError::kOk);
  ASSERT_EQ(Error(GrantCommand(5, 60)), ClientError::kOk);
  Do(AlarmCommand(false, 2, NOSPACE));
  const int64_t revision = h_.store().revision().value();
  EXPECT_EQ(Error(PutCommand("a", "2")), ClientError::kNoSpace);
  EXPECT_EQ(Error(GrantCommand(6, 60)), ClientError::kNoSpace);
  Command txn;  // the put is in the branch that is not taken
  txn.mutable_txn()->add_failure()->mutable_request_put()->set_key("b");
  EXPECT_EQ(Error(txn), ClientError::kNoSpace);
  Command nested;
  *nested.mutable_txn()->add_success()->mutable_request_txn() = txn.txn();
  EXPECT_EQ(Error(nested), ClientError::kNoSpace);
  EXPECT_EQ(h_.store().CheckAlarms(nested, /*table=*/nullptr), ClientError::kNoSpace);
  EXPECT_EQ(h_.store().revision().value(), revision);
  EXPECT_FALSE(h_.store().corrupt());
}

TEST_P(ClusterChangesTest, WhileSpaceIsShortWhatGivesItBackGoesThrough) {
  Found();
  Do(PutCommand("a", "1"));
  Do(PutCommand("a", "2"));
  Do(GrantCommand(5, 60));
  cairn::internal::ConfigCommand publication;
  publication.set_namespace_("t/e/a");
  publication.mutable_publish()->mutable_edit()->add_set()->set_key("k");
  EXPECT_EQ(Error(CommandOf(publication)), ClientError::kOk);
  Do(AlarmCommand(false, 2, NOSPACE));
  publication.mutable_publish()->set_base(1);
  EXPECT_EQ(Error(CommandOf(publication)), ClientError::kNoSpace);
  cairn::internal::ConfigCommand deletion;
  deletion.set_namespace_("t/e/a");
  deletion.mutable_delete_namespace();
  EXPECT_EQ(Error(CommandOf(deletion)), ClientError::kOk);
  deletion.mutable_sweep();
  EXPECT_EQ(Error(CommandOf(deletion)), ClientError::kOk);
  Command txn;
  txn.mutable_txn()->add_success()->mutable_request_delete_range()->set_key("a");
  txn.mutable_txn()->add_success()->mutable_request_range()->set_key("b");
  EXPECT_EQ(Error(txn), ClientError::kOk);
  EXPECT_EQ(Error(DeleteCommand("a")), ClientError::kOk);
  EXPECT_EQ(Error(CompactCommand(3)), ClientError::kOk);
  Command revoke;
  revoke.mutable_lease_revoke()->set_id(5);
  EXPECT_EQ(Error(revoke), ClientError::kOk);
  EXPECT_EQ(Error(MemberCommand(MemberChange::ADD, 4)), ClientError::kOk);
  EXPECT_EQ(Error(AttributesCommand(2, "two")), ClientError::kOk);
  Do(AlarmCommand(true, 2, NOSPACE));
  EXPECT_EQ(Error(PutCommand("a", "2")), ClientError::kOk);
}

TEST_P(ClusterChangesTest, ACorruptMinorityDoesNotStopTheOthers) {
  Found();
  Do(AlarmCommand(false, 2, CORRUPT));
  EXPECT_FALSE(h_.store().corrupt());
  EXPECT_EQ(Error(PutCommand("a", "1")), ClientError::kOk);
}

TEST_P(ClusterChangesTest, WithoutAQuorumOfSoundMembersNothingIsReadOrWritten) {
  Found();
  Do(PutCommand("a", "1"));
  Do(GrantCommand(5, 60));
  Do(AlarmCommand(false, 2, CORRUPT));
  Do(AlarmCommand(false, 3, CORRUPT));
  EXPECT_TRUE(h_.store().corrupt());
  EXPECT_EQ(Error(PutCommand("a", "2")), ClientError::kCorrupt);
  EXPECT_EQ(Error(DeleteCommand("a")), ClientError::kCorrupt);
  EXPECT_EQ(Error(CompactCommand(2)), ClientError::kCorrupt);
  EXPECT_EQ(Error(GrantCommand(6, 60)), ClientError::kCorrupt);
  Command read;
  read.mutable_txn()->add_success()->mutable_request_range()->set_key("a");
  EXPECT_EQ(Error(read), ClientError::kCorrupt);
  Command revoke;
  revoke.mutable_lease_revoke()->set_id(5);
  EXPECT_EQ(Error(revoke), ClientError::kCorrupt);
  EXPECT_EQ(Error(AttributesCommand(2, "two")), ClientError::kOk);
  EXPECT_EQ(Error(AlarmCommand(true, 3, CORRUPT)), ClientError::kOk);
  EXPECT_FALSE(h_.store().corrupt());
  EXPECT_EQ(Error(PutCommand("a", "2")), ClientError::kOk);
}

TEST_P(ClusterChangesTest, CorruptIsSaidBeforeNoSpace) {
  Found();
  Do(AlarmCommand(false, 0, NOSPACE));
  Do(AlarmCommand(false, 0, CORRUPT));
  EXPECT_EQ(Error(PutCommand("a", "1")), ClientError::kCorrupt);
}

TEST_P(ClusterChangesTest, WhileJointBothHalvesNeedSoundMembers) {
  Found();
  raft::Configuration joint = VotersOf({1, 4, 5});
  joint.voters_outgoing = {raft::NodeId(1), raft::NodeId(2), raft::NodeId(3)};
  joint.incarnations = {{raft::NodeId(1), 1001},
                        {raft::NodeId(2), 1002},
                        {raft::NodeId(3), 1003},
                        {raft::NodeId(4), 1004},
                        {raft::NodeId(5), 1005}};
  for (uint64_t id : {4, 5}) ASSERT_EQ(Error(MemberCommand(MemberChange::ADD, id)), ClientError::kOk);
  h_.ChangeConfiguration(joint);
  Do(AlarmCommand(false, 2, CORRUPT));
  Do(AlarmCommand(false, 4, CORRUPT));
  EXPECT_FALSE(h_.store().corrupt());
  Do(AlarmCommand(false, 3, CORRUPT));
  EXPECT_TRUE(h_.store().corrupt());  // 1 alone of the outgoing
  h_.ChangeConfiguration(VotersOf({1, 4, 5}));
  EXPECT_FALSE(h_.store().corrupt());
}

INSTANTIATE_TEST_SUITE_P(Forms, ClusterChangesTest, testing::Values(Form::kMemory, Form::kRocksDb),
                         [](const auto& info) { return NameOf(info.param); });

}  // namespace
}  // namespace cairn::storage
