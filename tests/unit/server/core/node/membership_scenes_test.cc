// Scenes of members that come and go, with whole members on the simulator's network, disks and clock.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "raft/conf_change.h"
#include "server/core/node/node.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/server/core/node/scenes_fixture.h"

namespace cairn::server {
namespace {

using raft::LogIndex;
using raft::NodeId;
using raft::Term;
using sim::Member;

class MembershipScenesTest : public ScenesTest {
 protected:
  MembershipScenesTest() : ScenesTest(7) {}

  // Members 1 to `count` have founded a cluster, somebody leads, and all have told each other of themselves.
  void Found(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id) Add(id, count).Start();
    ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
    RunFor(absl::Seconds(1));
  }
  static internal::MemberChange MakeChange(internal::MemberChange::Kind kind, uint64_t id) {
    internal::MemberChange change;
    change.set_kind(kind);
    change.set_member_id(id);
    if (kind != internal::MemberChange::REMOVE && kind != internal::MemberChange::PROMOTE) {
      change.add_peer_urls(Member::FirstUrlOf(NodeId(id)));
    }
    return change;
  }
  ClientError Change(const internal::MemberChange& change) {
    std::optional<ClientError> answer;
    Leader()->node().ChangeMembers(Caller::Anonymous(), change, [&](ClientError error) { answer = error; });
    EXPECT_TRUE(RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(ClientError::kTimeout);
  }
  ClientError Put(const std::string& key) {
    internal::Command command;
    command.mutable_put()->set_key(key);
    std::optional<ClientError> answer;
    Leader()->node().Propose(Caller::Anonymous(), std::move(command),
                             [&](storage::Result&& result) { answer = result.error; });
    EXPECT_TRUE(RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(ClientError::kTimeout);
  }
  // As the leader's state has it.
  const raft::Configuration& Settled() { return Leader()->store().configuration(); }
  bool Votes(uint64_t id) { return Leader() != nullptr && Settled().IsVoter(NodeId(id)); }
  MemberInfo InfoOf(uint64_t id) {
    if (Leader() == nullptr) return {};
    for (const MemberInfo& member : Leader()->node().Members()) {
      if (member.id == NodeId(id)) return member;
    }
    return {};
  }
  internal::MemberRecord RecordOf(NodeId id) {
    if (Leader() == nullptr) return {};
    for (const internal::MemberRecord& member : Leader()->store().Members()) {
      if (member.member_id() == id.value()) return member;
    }
    return {};
  }
};

raft::Entry ConfEntry(uint64_t index, const raft::Configuration& configuration) {
  return {Term(1), LogIndex(index), raft::EntryType::kConfChange,
          raft::EncodeConfChange({configuration, {}})};
}

// Its log is at the place where the member that leads now had been added but had not started yet.
TEST_F(MembershipScenesTest, AMemberThatIsBehindFollowsALeaderThatIsNoMoreThanALearnerToIt) {
  Member& behind = Add(3, 0);
  LogIndex acknowledged;
  behind.on_send = [&](NodeId, const PeerBatch& batch) {
    for (const raft::Message& message : batch.raft) {
      if (message.type == raft::MessageType::kAppendReply) acknowledged = message.index;
    }
  };
  behind.Start();
  const NodeId leader(2);
  behind.node().OnPeerUp(leader, {kIncarnation + 2, {1, 1}, {}, {}, {}});
  const raft::Incarnation first = {NodeId(1), kIncarnation + 1};
  const raft::Incarnation second = {leader, kIncarnation + 2};
  const raft::Configuration added = {{NodeId(1)}, {}, {leader}, {first}};
  const raft::Configuration started = {{NodeId(1)}, {}, {leader}, {first, second}};
  for (const raft::Entry& entry : {ConfEntry(1, added), ConfEntry(2, started)}) {
    raft::Message append;
    append.type = raft::MessageType::kAppend;
    append.from = leader;
    append.to = behind.id();
    append.term = Term(2);
    append.index = entry.index - 1;
    append.log_term = Term(entry.index == LogIndex(1) ? 0 : 1);
    append.entries = {entry};
    PeerBatch batch;
    batch.raft = {append};
    behind.node().OnPeerBatch(leader, std::move(batch));
    RunFor(absl::Milliseconds(20));
    EXPECT_EQ(behind.node().raft().last_index(), entry.index);
    EXPECT_EQ(acknowledged, entry.index);
  }
}

// Its table still has the member that was replaced when a quorum has committed the change.
TEST_F(MembershipScenesTest, ALeaderWithASlowDiskDoesNotBringBackWhoWasReplaced) {
  for (uint64_t id = 1; id <= 3; ++id) Add(id, 3).Start();
  ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
  RunFor(absl::Seconds(1));
  Member& leader = *Leader();
  const NodeId old(leader.id() == NodeId(3) ? 2 : 3);
  internal::MemberChange change;
  change.set_kind(internal::MemberChange::REPLACE);
  change.set_member_id(4);
  change.set_replaces(old.value());
  change.add_peer_urls(Member::FirstUrlOf(NodeId(4)));
  std::optional<ClientError> answer;
  leader.node().ChangeMembers(Caller::Anonymous(), change, [&](ClientError error) { answer = error; });
  ASSERT_TRUE(RunUntil([&] { return answer.has_value(); }));
  ASSERT_EQ(*answer, ClientError::kOk);
  Add(4, 0).Start();
  const auto configuration = [&]() -> const raft::Configuration& {
    return leader.node().raft().configuration();
  };
  ASSERT_TRUE(RunUntil([&] { return configuration().joint(); }));
  leader.StallDisk(scheduler_.now() + absl::Milliseconds(350));
  ASSERT_TRUE(RunUntil([&] { return !configuration().Contains(old); }));
  const auto in_table = [&] {
    const std::vector<internal::MemberRecord> table = leader.store().Members();
    return std::any_of(table.begin(), table.end(), [&](const internal::MemberRecord& member) {
      return member.member_id() == old.value() && !member.removed();
    });
  };
  ASSERT_TRUE(in_table()) << "the disk was not slow enough";
  ASSERT_TRUE(RunUntil([&] {
    EXPECT_FALSE(configuration().Contains(old));
    return !in_table() || HasFailure();
  }));
  RunFor(absl::Seconds(1));
  EXPECT_FALSE(configuration().Contains(old));
  EXPECT_TRUE(configuration().IsVoter(NodeId(4)));
}

// The same where its state takes no writes for a moment: it has then worked out both steps of the change, and
// may show neither.
TEST_F(MembershipScenesTest, ALeaderWhoseStateIsRefusedDoesNotBringBackWhoWasReplaced) {
  Found(3);
  Member& leader = *Leader();
  const uint64_t old = leader.id() == NodeId(3) ? 2 : 3;
  internal::MemberChange change = MakeChange(internal::MemberChange::REPLACE, 4);
  change.set_replaces(old);
  ASSERT_EQ(Change(change), ClientError::kOk);
  Add(4, 0).Start();
  const auto configuration = [&]() -> const raft::Configuration& { return leader.raft().configuration(); };
  // An entry that is refused holds up the two steps behind it …
  ASSERT_TRUE(RunUntil([&] { return leader.store().configuration().IncarnationOf(NodeId(4)) != 0; }));
  leader.RefuseWrites(scheduler_.now() + absl::Milliseconds(400));
  internal::Command put;
  put.mutable_put()->set_key("k");
  leader.node().Propose(Caller::Anonymous(), std::move(put), [](storage::Result&&) {});
  ASSERT_TRUE(RunUntil(
      [&] { return !configuration().Contains(NodeId(old)) && !leader.raft().configuration_pending(); }));
  // … and when it is taken, they are refused together.
  const LogIndex changed = leader.raft().commit();
  const LogIndex before = leader.store().applied_index();
  leader.RefuseWrites(scheduler_.now());
  ASSERT_TRUE(RunUntil([&] { return leader.store().applied_index() > before; }));
  ASSERT_TRUE(leader.store().configuration().IsVoter(NodeId(old)));
  leader.RefuseWrites(scheduler_.now() + absl::Milliseconds(250));
  ASSERT_TRUE(RunUntil([&] {
    EXPECT_FALSE(configuration().Contains(NodeId(old)));
    return leader.store().applied_index() >= changed || HasFailure();
  }));
  RunFor(absl::Seconds(1));
  EXPECT_FALSE(configuration().Contains(NodeId(old)));
  EXPECT_TRUE(configuration().IsVoter(NodeId(4)));
}

// --- Changes that callers ask for ---

TEST_F(MembershipScenesTest, AnAddedVoterVotesWhenItHasStartedAndCaughtUp) {
  Found(3);
  ASSERT_EQ(Change(MakeChange(internal::MemberChange::ADD, 4)), ClientError::kOk);
  RunFor(absl::Seconds(1));
  EXPECT_FALSE(Votes(4)) << "it has not started";
  Add(4, 0).Start();
  EXPECT_TRUE(RunUntil([&] { return Votes(4) && !Settled().joint(); }));
  EXPECT_EQ(Settled().voters.size(), 4u);
}

TEST_F(MembershipScenesTest, AnAddedVoterThatIsFarOffVotesThoughTheOthersAreNeverAtRest) {
  Found(3);
  ASSERT_EQ(Change(MakeChange(internal::MemberChange::ADD, 4)), ClientError::kOk);
  network_.Lag(NodeId(4), absl::Milliseconds(200));
  const std::function<void()> write = [&] {
    if (Member* leader = Leader(); leader != nullptr) {
      internal::Command command;
      command.mutable_put()->set_key("k");
      leader->node().Propose(Caller::Anonymous(), std::move(command), [](storage::Result&&) {});
    }
    scheduler_.After(absl::Microseconds(500), [&] { write(); });
  };
  write();
  RunFor(absl::Seconds(1));
  Add(4, 0).Start();
  EXPECT_TRUE(RunUntil([&] { return Votes(4); }));
}

TEST_F(MembershipScenesTest, ALearnerVotesWhenItIsPromotedAndNotBefore) {
  Found(3);
  internal::MemberChange add = MakeChange(internal::MemberChange::ADD, 4);
  add.set_learner(true);
  ASSERT_EQ(Change(add), ClientError::kOk);
  EXPECT_EQ(Change(MakeChange(internal::MemberChange::PROMOTE, 4)), ClientError::kLearnerNotReady);
  Add(4, 0).Start();
  RunFor(absl::Seconds(3));
  EXPECT_FALSE(Votes(4));
  ASSERT_EQ(Change(MakeChange(internal::MemberChange::PROMOTE, 4)), ClientError::kOk);
  EXPECT_TRUE(RunUntil([&] { return Votes(4); }));
}

TEST_F(MembershipScenesTest, ALearnerTakesNoCommandsButSaysWhatItsClientsReportedOfARollout) {
  Found(1);
  internal::MemberChange add = MakeChange(internal::MemberChange::ADD, 2);
  add.set_learner(true);
  EXPECT_EQ(Change(add), ClientError::kOk);
  Member& learner = Add(2, 1);
  learner.Start();
  ASSERT_TRUE(RunUntil([&] { return learner.node().role() == MemberRole::kLearner; }));
  const auto propose = [&](const std::function<void(internal::ConfigCommand * command)>& fill) {
    internal::ConfigCommand command;
    command.set_namespace_("a/b/c");
    fill(&command);
    std::optional<ClientError> answer;
    learner.node().Propose(Caller::Anonymous(), storage::CommandOf(command),
                           [&](storage::Result&& result) { answer = result.error; });
    EXPECT_TRUE(RunUntil([&] { return answer.has_value(); }));
    return answer;
  };
  EXPECT_EQ(propose([](internal::ConfigCommand* command) { command->mutable_publish(); }),
            ClientError::kNotSupportedForLearner);
  // It came through: there is no such namespace.
  EXPECT_EQ(propose([](internal::ConfigCommand* command) { command->mutable_totals()->set_member_id(2); }),
            ClientError::kConfigNotFound);
}

TEST_F(MembershipScenesTest, ALearnerWithAutoPromoteVotesByItself) {
  Found(3);
  internal::MemberChange add = MakeChange(internal::MemberChange::ADD, 4);
  add.set_learner(true);
  add.set_auto_promote(true);
  ASSERT_EQ(Change(add), ClientError::kOk);
  Add(4, 0).Start();
  ASSERT_TRUE(RunUntil([&] { return Votes(4); }));
  EXPECT_EQ(InfoOf(4).role, MemberRole::kVoter);
}

TEST_F(MembershipScenesTest, AReplacementIsShownOnlyWhenTheConfigurationIsNotJointAnyMore) {
  Found(3);
  const uint64_t old = Leader()->id() == NodeId(3) ? 2 : 3;
  internal::MemberChange change = MakeChange(internal::MemberChange::REPLACE, 4);
  change.set_replaces(old);
  ASSERT_EQ(Change(change), ClientError::kOk);
  Add(4, 0).Start();
  ASSERT_TRUE(RunUntil([&] {
    EXPECT_FALSE(Leader() != nullptr && Settled().joint() && InfoOf(4).votes);
    return InfoOf(4).votes || HasFailure();
  }));
  EXPECT_FALSE(Settled().joint());
  EXPECT_FALSE(Settled().Contains(NodeId(old)));
  EXPECT_EQ(InfoOf(old).id, NodeId(0));
}

TEST_F(MembershipScenesTest, ARemovedMemberIsToldSoAndTheOthersGoOn) {
  Found(3);
  Member& gone = *members_[Leader()->id() == NodeId(3) ? 1 : 2];
  std::optional<NodeId> told_by;
  gone.on_removed = [&](NodeId by) { told_by = by; };
  ASSERT_EQ(Change(MakeChange(internal::MemberChange::REMOVE, gone.id().value())), ClientError::kOk);
  EXPECT_FALSE(Settled().Contains(gone.id()));
  EXPECT_TRUE(RunUntil([&] { return told_by.has_value(); }));
  EXPECT_EQ(Put("k"), ClientError::kOk);
}

TEST_F(MembershipScenesTest, AMemberThatIsAskedToRemoveItselfAnswersBeforeItEnds) {
  Found(3);
  Member& gone = Follower();
  std::optional<ClientError> answer;
  bool ends = false;
  gone.on_removed = [&](NodeId) {
    ends = true;
    EXPECT_EQ(answer, ClientError::kOk);
  };
  gone.node().ChangeMembers(Caller::Anonymous(),
                            MakeChange(internal::MemberChange::REMOVE, gone.id().value()),
                            [&](ClientError error) { answer = error; });
  ASSERT_TRUE(RunUntil([&] { return ends; }));
}

TEST_F(MembershipScenesTest, NewAddressesAreInTheTableWhenTheChangeIsAnswered) {
  Found(3);
  internal::MemberChange update = MakeChange(internal::MemberChange::UPDATE, 2);
  update.set_peer_urls(0, "http://10.0.0.9:2380");
  ASSERT_EQ(Change(update), ClientError::kOk);
  EXPECT_EQ(InfoOf(2).peer_urls, std::vector<std::string>{"http://10.0.0.9:2380"});
}

TEST_F(MembershipScenesTest, OfTwoReplacementsInPlaceAtOnceOnlyOneIsAccepted) {
  Found(3);
  std::vector<ClientError> answers;
  for (const int number : {0, 1}) {
    Member& old = Follower(number);
    internal::MemberChange change = MakeChange(internal::MemberChange::REPLACE, 4 + number);
    change.set_replaces(old.id().value());
    change.set_peer_urls(0, old.url());
    old.node().ChangeMembers(Caller::Anonymous(), change,
                             [&](ClientError error) { answers.push_back(error); });
  }
  ASSERT_TRUE(RunUntil([&] { return answers.size() == 2; }));
  EXPECT_EQ(answers, (std::vector{ClientError::kUnhealthy, ClientError::kOk}));
}

TEST_F(MembershipScenesTest, AMemberThatAppliesLateConfirmsItsOwnRemoval) {
  Found(3);
  Member& gone = Follower();
  gone.RefuseWrites(scheduler_.now() + absl::Seconds(3));
  std::optional<ClientError> answer;
  gone.node().ChangeMembers(Caller::Anonymous(),
                            MakeChange(internal::MemberChange::REMOVE, gone.id().value()),
                            [&](ClientError error) { answer = error; });
  ASSERT_TRUE(RunUntil([&] { return answer.has_value(); }));
  EXPECT_EQ(answer, ClientError::kOk);
}

// Neither has the other's address in its table, and neither would ever be called.
TEST_F(MembershipScenesTest, AnAddressInTheUnappliedLogJoinsTwoMembersThatHaveBothMoved) {
  network_.UseCertificates();
  Found(3);
  Member& leader = *Leader();
  Member& witness = Follower(0);
  Member& absent = Follower(1);
  const auto update = [this](const Member& member, const std::string& url) {
    internal::MemberChange change = MakeChange(internal::MemberChange::UPDATE, member.id().value());
    change.set_peer_urls(0, url);
    return Change(change);
  };
  absent.Crash(/*silent=*/false);
  ASSERT_EQ(update(witness, "http://first-move:1"), ClientError::kOk);
  witness.Crash(/*silent=*/false);
  witness.SetUrl("http://first-move:1");
  witness.Start();
  RunFor(absl::Seconds(3));
  ASSERT_EQ(Leader(), &leader);
  ASSERT_EQ(update(absent, "http://second-move:1"), ClientError::kOk);
  leader.Crash(/*silent=*/true);
  witness.Crash(/*silent=*/true);
  witness.Start();
  ASSERT_LT(witness.raft().commit(), witness.raft().last_index());
  absent.SetUrl("http://second-move:1");
  absent.Start();
  ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
  EXPECT_EQ(Put("k"), ClientError::kOk);
}

// --- Older copies of a data directory, and others ---

TEST_F(MembershipScenesTest, OnlyWhoHasFollowedALeaderTellsAMemberThatItRunsOnAnotherDirectory) {
  Found(3);
  Member& judge = Follower();
  const NodeId other = Leader()->id();
  const PeerStart emptied = {kIncarnation + 99, {1, 1}, {}, {}, {}, NodeOptions().build};
  const absl::Status judged = judge.node().JudgePeer(other, emptied);
  EXPECT_TRUE(absl::IsDataLoss(judged)) << judged;
  EXPECT_NE(judged.message().find("another data directory"), std::string::npos) << judged;
  for (auto& member : members_) member->Crash(/*silent=*/false);
  judge.Start();
  RunFor(absl::Seconds(5));
  ASSERT_NE(judge.store().configuration().IncarnationOf(other), 0u);
  EXPECT_TRUE(judge.node().JudgePeer(other, emptied).ok()) << "its disk may be left over";
}

TEST_F(MembershipScenesTest, EachStartIsRecordedInTheTable) {
  Found(3);
  Member& restarted = Follower();
  const auto recorded = [&] { return RecordOf(restarted.id()).start().number(); };
  EXPECT_TRUE(RunUntil([&] { return recorded() == 1; }));
  restarted.Crash(/*silent=*/false);
  restarted.Start();
  EXPECT_TRUE(RunUntil([&] { return recorded() == 2; }));
  EXPECT_TRUE(RunUntil([&] { return RecordOf(Leader()->id()).start().number() == 1; }));
}

TEST_F(MembershipScenesTest, AllMembersMayRestartTogether) {
  Found(3);
  ASSERT_EQ(Put("k"), ClientError::kOk);
  for (int round = 0; round < 3; ++round) {
    for (auto& member : members_) member->Crash(/*silent=*/true);
    for (auto& member : members_) member->Start();
    ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
    ASSERT_EQ(Put("k"), ClientError::kOk);
  }
}

// Each of two members calls the other: one may hear what the other says before it has been answered itself.
TEST_F(MembershipScenesTest, ARestartedMemberThatCampaignsBeforeItIsCalledBackIsNoOlderCopy) {
  Found(3);
  const Member& restarted = Follower();
  Node& other = Leader()->node();
  const raft::HardState disk = restarted.log_disk().durable_hard_state();
  const PeerStart shown = {restarted.incarnation(), {2, 2}, disk.term, disk.vote, restarted.log().LastIndex(),
                           NodeOptions().build};
  other.OnPeerDown(restarted.id());
  ASSERT_TRUE(other.JudgePeer(restarted.id(), shown).ok()) << "it calls";
  PeerBatch batch;
  raft::Message& vote = batch.raft.emplace_back();
  vote.type = raft::MessageType::kVote;
  vote.from = restarted.id();
  vote.to = other.self();
  vote.term = disk.term + 1;
  other.OnPeerBatch(restarted.id(), std::move(batch));
  const absl::Status judged = other.JudgePeer(restarted.id(), shown);
  EXPECT_TRUE(judged.ok()) << judged;
}

// It has voted for one otherwise: simulate --seed 489020 --seconds 48.
TEST_F(MembershipScenesTest, ACopyIsRefusedThoughTheEngineHasNotTakenYetWhatGivesItAway) {
  Found(3);
  Member& member = Follower();
  Member* judge = nullptr;
  for (auto& other : members_) {
    if (other.get() != &member && other.get() != Leader()) judge = other.get();
  }
  ASSERT_NE(judge, nullptr);
  // So that it hears of the member's start from the leader alone.
  network_.Cut(judge->id(), member.id());
  network_.Cut(member.id(), judge->id());
  judge->RefuseWrites(scheduler_.now() + absl::Seconds(100));
  member.Crash(/*silent=*/false);
  member.Start();
  ASSERT_TRUE(RunUntil([&] { return RecordOf(member.id()).start().number() == 2; }));
  RunFor(absl::Seconds(1));
  const raft::HardState disk = member.log_disk().durable_hard_state();
  const PeerStart copy = {
      member.incarnation(), {2, 99}, disk.term, disk.vote, member.log_disk().durable_index()};
  const absl::Status judged = judge->node().JudgePeer(member.id(), copy);
  EXPECT_TRUE(absl::IsDataLoss(judged)) << judged;
}

TEST_F(MembershipScenesTest, AMemberIsNotCalledRefusedForACopyThatWasStartedBesideIt) {
  Found(3);
  Member& member = Follower();
  const raft::HardState disk = member.log_disk().durable_hard_state();
  const PeerStart copy = {
      member.incarnation(), {1, 99}, disk.term, disk.vote, member.log_disk().durable_index()};
  EXPECT_TRUE(absl::IsDataLoss(Leader()->node().JudgePeer(member.id(), copy)));
  EXPECT_EQ(InfoOf(member.id().value()).problem, "");
  member.Crash(/*silent=*/false);
  RunFor(absl::Seconds(1));
  EXPECT_NE(InfoOf(member.id().value()).problem, "") << "the copy may have taken its place";
}

TEST_F(MembershipScenesTest, ACopyWithoutWhatItsMemberAcknowledgedIsRefused) {
  Found(3);
  Member& member = Follower();
  std::string why;
  member.on_outdated = [&](NodeId, const std::string& reason) { why = reason; };
  member.Crash(/*silent=*/false);
  const storage::MemoryLogDisk copy = member.log_disk();
  member.Start();
  ASSERT_TRUE(RunUntil([&] { return RecordOf(member.id()).start().number() == 2; }));
  ASSERT_EQ(Put("k"), ClientError::kOk);
  RunFor(absl::Seconds(1));
  member.Crash(/*silent=*/false);
  member.RestoreLog(copy);
  member.Start();
  ASSERT_TRUE(RunUntil([&] { return !why.empty(); }));
  EXPECT_NE(why.find("older copy of its data directory"), std::string::npos) << why;
  // It is shown, and those that come later know it from the table.
  EXPECT_TRUE(RunUntil([&] { return !InfoOf(member.id().value()).problem.empty(); }));
  EXPECT_TRUE(RunUntil([&] { return RecordOf(member.id()).promise().index() > 0; }));
  EXPECT_EQ(Put("k"), ClientError::kOk);
  // However often it is started: the number of starts in the copy has overtaken the directory's.
  for (int start = 0; start < 4; ++start) {
    why.clear();
    member.Crash(/*silent=*/false);
    member.Start();
    ASSERT_TRUE(RunUntil([&] { return !why.empty(); }));
  }
}

TEST_F(MembershipScenesTest, ACopyOfTheNewestStartIsRefusedForWhatItLacks) {
  Found(3);
  Member& member = Follower();
  std::string why;
  member.on_outdated = [&](NodeId, const std::string& reason) { why = reason; };
  member.Crash(/*silent=*/false);
  const storage::MemoryLogDisk copy = member.log_disk();
  member.Start();
  member.Crash(/*silent=*/false);  // nobody has seen that start
  member.RestoreLog(copy);
  member.Start();
  RunFor(absl::Seconds(2));
  EXPECT_EQ(why, "") << "it lacks nothing";
  storage::MemoryLogDisk running = member.log_disk();
  running.Crash(0);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Put("k"), ClientError::kOk);
  RunFor(absl::Seconds(1));
  member.Crash(/*silent=*/false);
  member.RestoreLog(running);
  member.Start();
  ASSERT_TRUE(RunUntil([&] { return !why.empty(); }));
  EXPECT_NE(why.find("its disk has it up to"), std::string::npos) << why;
}

}  // namespace
}  // namespace cairn::server
