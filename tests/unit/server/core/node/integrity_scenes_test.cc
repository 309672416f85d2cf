// Scenes with whole members of which some apply something else than the log says: who is found to be wrong,
// what callers are told meanwhile, and how it ends.
#include "tests/unit/server/core/node/integrity_scenes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/watch/fake_sink.h"

namespace cairn::server {
namespace {

using sim::Member;
using ::testing::HasSubstr;

TEST_F(IntegrityScenesTest, AFollowerThatDiffersServesNothingIsRebuiltAndItsAlarmClears) {
  Begin(3);
  Put(10);
  Member& wrong = Follower();
  FakeSink sink;
  WatchStreamId stream = wrong.node().watches().OpenStream(Caller::Anonymous(), &sink);
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("watched");
  wrong.node().watches().Handle(stream, watch);

  MakeWrong(wrong);
  std::string value;
  ASSERT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  ASSERT_EQ(value, "wrong");  // nobody knows yet
  // Until then: it goes on as soon as it is rebuilt.
  for (int i = 0; i < 100 && !Quarantined(wrong); ++i) {
    Put(1);
    RunUntil([&] { return Quarantined(wrong); }, absl::Milliseconds(150));
  }
  ASSERT_TRUE(Quarantined(wrong));
  EXPECT_THAT(wrong.node().GetIntegrity().quarantine, HasSubstr("differs from the majority's"));
  EXPECT_EQ(Read(wrong, /*serializable=*/true), ClientError::kCorrupt);
  EXPECT_EQ(Read(wrong, /*serializable=*/false), ClientError::kCorrupt);
  EXPECT_EQ(TryPut(wrong), ClientError::kCorrupt);
  EXPECT_THAT(sink.ended_with(), HasSubstr("corrupt"));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);  // the others go on

  ASSERT_TRUE(RunUntil([&] { return Alarmed(wrong); }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(wrong.node().GetStats().snapshots_installed, 1u);
  EXPECT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
  stream = wrong.node().watches().OpenStream(Caller::Anonymous(), &sink);
  wrong.node().watches().Handle(stream, watch);
  EXPECT_EQ(TryPut(*Leader(), "watched"), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  RunFor(absl::Seconds(1));
  int events = 0;
  for (const etcdserverpb::WatchResponse& response : sink.Take()) events += response.events_size();
  EXPECT_EQ(events, 1);
}

TEST_F(IntegrityScenesTest, ALeaderThatDiffersHandsOverAndIsRebuilt) {
  Begin(3);
  Put(10);
  Member& wrong = *Leader();
  MakeWrong(wrong);
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr && Leader() != &wrong; }, absl::Seconds(5)));
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(wrong.node().GetStats().snapshots_installed, 1u);
  std::string value;
  EXPECT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

// To the clients of sound members a lease is renewed a little later, by the next leader.
TEST_F(IntegrityScenesTest, ALeaderThatDiffersFailsNoRenewalOfOtherMembersClients) {
  Begin(3);
  Put(10);
  Member& wrong = *Leader();
  Member& sound = Follower();
  internal::Command grant;
  grant.mutable_lease_grant()->set_id(77);
  grant.mutable_lease_grant()->set_ttl_s(60);
  ASSERT_EQ(Propose(wrong, std::move(grant)), ClientError::kOk);
  MakeWrong(wrong);
  std::vector<ClientError> answers;
  size_t asked = 0;
  const auto renew = [&] {
    ++asked;
    sound.node().LeaseKeepAlive(Caller::Anonymous(), storage::LeaseId(77),
                                [&answers](LeaseTime time) { answers.push_back(time.error); });
  };
  while (!Quarantined(wrong)) {
    ASSERT_LT(asked, 10'000u);
    wrong.node().Propose(Caller::Anonymous(), PutOf("k", "right"), [](storage::Result&&) {});
    renew();
    RunFor(absl::Microseconds(200));
  }
  for (int i = 0; i < 50; ++i) {
    renew();
    RunFor(absl::Milliseconds(1));
  }
  ASSERT_TRUE(RunUntil([&] { return answers.size() == asked; }));
  for (const ClientError error : answers) EXPECT_EQ(error, ClientError::kOk) << InfoOf(error).text;
}

TEST_F(IntegrityScenesTest, WhatWasSentBeforeTheQuarantineIsNotCalledRefused) {
  Begin(3);
  Put(10);
  int unknown = 0;
  // The test needs an entry under way when the quarantine begins, so it writes at several rates.
  for (const int pause_us : {70, 130, 200, 330}) {
    Member& wrong = *Leader();
    MakeWrong(wrong);
    std::map<std::string, ClientError> answers;
    size_t asked = 0;
    while (!Quarantined(wrong)) {
      ASSERT_LT(asked, 10'000u);
      const std::string key = std::to_string(pause_us) + "/" + std::to_string(asked++);
      wrong.node().Propose(Caller::Anonymous(), PutOf(key, "sent"),
                           [&answers, key](storage::Result&& result) { answers[key] = result.error; });
      RunFor(absl::Microseconds(pause_us));
    }
    ASSERT_TRUE(RunUntil([&] { return answers.size() == asked && AllWell(); }));
    for (const auto& [key, error] : answers) {
      if (error == ClientError::kOk) continue;
      std::string value;
      ASSERT_EQ(Read(*Leader(), /*serializable=*/false, &value, key), ClientError::kOk);
      if (InfoOf(error).retry == Retry::kUnknown) {
        ++unknown;
      } else {
        EXPECT_EQ(value, "") << key << " was refused: " << InfoOf(error).text;
      }
    }
  }
  EXPECT_GT(unknown, 0);
}

// Else quiet clusters would not be compared for days.
TEST_F(IntegrityScenesTest, EachNewLeaderBringsAComparison) {
  Begin(3);
  MakeWrong(Follower());
  Member& wrong = *std::find_if(members_.begin(), members_.end(), [&](auto& member) {
                     return wrongs_.at(member->id()).happened_at().has_value();
                   })->get();
  std::optional<ClientError> moved;
  const raft::NodeId to = Follower(Follower(0).id() == wrong.id() ? 1 : 0).id();
  Leader()->node().MoveLeader(Caller::Anonymous(), to, [&](ClientError error) { moved = error; });
  ASSERT_TRUE(RunUntil([&] { return moved.has_value(); }));
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

TEST_F(IntegrityScenesTest, ThreeThatAllDifferStopWritesAndSaySoUntilMembersAreRemoved) {
  Begin(3);
  Put(10);
  wrongs_.at(Follower(0).id()).ChangeNextPut("one");
  wrongs_.at(Follower(1).id()).ChangeNextPut("two");
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);
  for (int i = 0; i < 100 && !StopsWrites(*Leader()); ++i) TryPut(*Leader());
  ASSERT_TRUE(RunUntil([&] {
    return std::all_of(members_.begin(), members_.end(), [&](auto& member) { return StopsWrites(*member); });
  }));
  for (auto& member : members_) {
    EXPECT_EQ(TryPut(*member), ClientError::kCorrupt);
    EXPECT_EQ(Read(*member, /*serializable=*/true), ClientError::kOk);
    EXPECT_FALSE(Quarantined(*member));
  }
  // Not forgotten by a restart.
  for (auto& member : members_) member->Crash(/*silent=*/false);
  for (auto& member : members_) member->Start();
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr && StopsWrites(*Leader()); }));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kCorrupt);

  EXPECT_EQ(InfoOf(RemoveMember(Follower().id())).text, InfoOf(ClientError::kOk).text);
  ASSERT_TRUE(RunUntil([&] {
    return std::count_if(members_.begin(), members_.end(), [](auto& member) { return member->running(); }) ==
           2;
  }));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kCorrupt);  // two that differ
  EXPECT_EQ(InfoOf(RemoveMember(Follower().id())).text, InfoOf(ClientError::kOk).text);
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr && !StopsWrites(*Leader()); }));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);
}

// What one follower says to the other rests on nothing else than these reports: nobody would notice.
TEST_F(IntegrityScenesTest, AReportThatWasLostIsRepeatedThoughNothingIsWrittenAnyMore) {
  Begin(3);
  Put(10);
  Member& wrong = Follower(0);
  const raft::NodeId right = Follower(1).id();
  MakeWrong(wrong);
  network_.Cut(right, wrong.id());
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return !Leader()->node().GetIntegrity().diverged.empty(); }));
  EXPECT_FALSE(Quarantined(wrong));
  network_.Heal(right, wrong.id());
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }, absl::Seconds(10)));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

TEST_F(IntegrityScenesTest, AVerdictThatNoMajorityIsThereIsTakenBackWhenOneIsHeard) {
  Begin(3);
  Put(10);
  Member& wrong = Follower(0);
  const raft::NodeId right = Follower(1).id();
  MakeWrong(wrong);
  network_.Cut(right, wrong.id());
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return StopsWrites(wrong); }));  // one against one, as far as it has heard
  EXPECT_EQ(TryPut(wrong), ClientError::kCorrupt);
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);
  network_.Heal(right, wrong.id());
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }, absl::Seconds(10)));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(TryPut(wrong), ClientError::kOk);
}

// Connections are there before the first tick is.
TEST_F(IntegrityScenesTest, AReportCountsFromTheFirstMomentOfAProcess) {
  Begin(3);
  Put(10);
  Member& wrong = Follower(0);
  const raft::NodeId right = Follower(1).id();
  MakeWrong(wrong);
  wrong.Crash(/*silent=*/false);
  Put(1);
  while (Leader()->store().applied_index().value() % storage::kHashInterval != 0) Put(1);
  PeerBatch early;
  early.state_hashes = {{Leader()->store().applied_index(), Leader()->store().state_hash()}};
  network_.Cut(right, wrong.id());  // it will not be repeated
  wrong.Start();
  wrong.node().OnPeerBatch(right, std::move(early));
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }));
}

TEST_F(IntegrityScenesTest, AMemberThatComesBackPastTheDifferenceDecidesAllTheSame) {
  Begin(3);
  Member& wrong = Follower(0);
  Member& late = Follower(1);
  Member& leader = *Leader();
  const auto applied = [&] { return leader.store().applied_index().value(); };
  while (applied() % storage::kHashInterval != 30) Put(1);
  MakeWrong(wrong);
  // It follows, and nobody hears of it.
  network_.Cut(late.id(), wrong.id());
  network_.Cut(late.id(), leader.id());
  const raft::LogIndex compared((applied() / storage::kHashInterval + 1) * storage::kHashInterval);
  for (int i = 0; i < 90 && late.store().flushed_index() < compared; ++i) Put(1);
  ASSERT_GE(late.store().flushed_index(), compared);
  late.Crash(/*silent=*/false);
  network_.HealAll();
  ASSERT_TRUE(RunUntil([&] { return StopsWrites(leader); }));
  late.Start();
  ASSERT_GE(late.store().applied_index(), compared);  // it will not compute that index's hash again
  ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  std::string value;
  EXPECT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

TEST_F(IntegrityScenesTest, WhereWritesHaveStoppedARenewalThatNeedsOneSaysSo) {
  Begin(2);
  Put(10);
  internal::Command grant;
  grant.mutable_lease_grant()->set_id(77);
  grant.mutable_lease_grant()->set_ttl_s(30);
  ASSERT_EQ(Propose(*Leader(), std::move(grant)), ClientError::kOk);
  RunFor(absl::Seconds(14));  // a shorter remainder is in the log
  MakeWrong(Follower());
  for (int i = 0; i < 100 && !StopsWrites(*Leader()); ++i) TryPut(*Leader());
  ASSERT_TRUE(RunUntil([&] { return StopsWrites(*members_[0]) && StopsWrites(*members_[1]); }));
  std::optional<ClientError> error;
  Leader()->node().LeaseKeepAlive(Caller::Anonymous(), storage::LeaseId(77),
                                  [&error](LeaseTime time) { error = time.error; });
  ASSERT_TRUE(RunUntil([&] { return error.has_value(); }, absl::Seconds(2)));
  EXPECT_EQ(*error, ClientError::kCorrupt);
}

TEST_F(IntegrityScenesTest, TwoMembersThatDifferStopWrites) {
  Begin(2);
  Put(10);
  MakeWrong(Follower());
  for (int i = 0; i < 100 && !StopsWrites(*Leader()); ++i) TryPut(*Leader());
  ASSERT_TRUE(RunUntil([&] { return StopsWrites(*members_[0]) && StopsWrites(*members_[1]); }));
  EXPECT_FALSE(Quarantined(*members_[0]));
  EXPECT_FALSE(Quarantined(*members_[1]));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kCorrupt);
  EXPECT_EQ(RemoveMember(Follower().id()), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return !StopsWrites(*Leader()); }));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);
}

TEST_F(IntegrityScenesTest, TwoOfFiveAreRebuiltWhileTheOthersServe) {
  for (const bool alike : {true, false}) {
    SCOPED_TRACE(alike ? "both are wrong in the same way" : "each is wrong in its own way");
    members_.clear();
    wrongs_.clear();
    Begin(5);
    Member& first = *Leader();
    Member& second = Follower();
    wrongs_.at(first.id()).ChangeNextPut("wrong");
    wrongs_.at(second.id()).ChangeNextPut(alike ? "wrong" : "another");
    PutUntilCompared();
    ASSERT_TRUE(RunUntil([&] {
      return first.node().GetStats().snapshots_installed == 1 &&
             second.node().GetStats().snapshots_installed == 1;
    }));
    ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
    PutUntilCompared();
    RunFor(absl::Seconds(1));
    EXPECT_TRUE(AllWell());
  }
}

// It has no say in who is right, and is found out all the same, also while the voters are no more than a
// quorum.
TEST_F(IntegrityScenesTest, ALearnerThatDiffersIsRebuiltAndIsNotInTheVotersWay) {
  Begin(3);
  Put(10);
  Member& learner = AddLearner(4);
  Follower(0).Crash(/*silent=*/false);
  const uint64_t installed = learner.node().GetStats().snapshots_installed;
  MakeWrong(learner);
  std::string value;
  ASSERT_EQ(Read(learner, /*serializable=*/true, &value), ClientError::kOk);
  ASSERT_EQ(value, "wrong");  // nobody knows yet
  for (int i = 0; i < 200 && !Quarantined(learner); ++i) {
    ASSERT_EQ(TryPut(*Leader()), ClientError::kOk);
    RunUntil([&] { return Quarantined(learner); }, absl::Milliseconds(150));
  }
  ASSERT_TRUE(Quarantined(learner));
  EXPECT_THAT(learner.node().GetIntegrity().quarantine, HasSubstr("differs from the majority's"));
  EXPECT_EQ(Read(learner, /*serializable=*/true), ClientError::kCorrupt);
  for (auto& member : members_) {
    if (!member->running() || member.get() == &learner) continue;
    EXPECT_FALSE(Quarantined(*member) || StopsWrites(*member));
    EXPECT_EQ(TryPut(*member), ClientError::kOk);
  }
  ASSERT_TRUE(RunUntil([&] { return Alarmed(learner); }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(learner.node().GetStats().snapshots_installed, installed + 1);
  EXPECT_EQ(learner.node().role(), MemberRole::kLearner);
  EXPECT_EQ(Read(learner, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

TEST_F(IntegrityScenesTest, AMemberMayDifferAgainAfterItWasRebuilt) {
  Begin(3);
  Member& wrong = Follower();
  for (uint64_t round = 1; round <= 3; ++round) {
    ASSERT_NE(Leader(), &wrong);
    MakeWrong(wrong, "wrong " + std::to_string(round));
    PutUntilCompared();
    ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == round; }));
    ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  }
}

// With a slow disk the alarm may be committed only after the snapshot has taken the state's place.
TEST_F(IntegrityScenesTest, AMemberIsNotRebuiltAgainForTheAlarmThatToldOfIt) {
  for (int round = 0; round < 10; ++round) {
    members_.clear();
    wrongs_.clear();
    Begin(3);
    Member& leader = *Leader();
    Member& wrong = Follower(0);
    MakeWrong(wrong);
    PutUntilCompared();
    ASSERT_TRUE(RunUntil([&] { return Quarantined(wrong); }));
    Follower(1).Pause();
    leader.SetFaults({.sync = absl::Milliseconds(450)});
    ASSERT_TRUE(RunUntil([&] { return wrong.node().GetStats().snapshots_installed == 1; }));
    RunFor(absl::Milliseconds(500));
    Follower(1).Resume();
    leader.SetFaults({});
    ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
    EXPECT_EQ(wrong.node().GetStats().snapshots_installed, 1u);
  }
}

TEST_F(IntegrityScenesTest, AMemberInQuarantineIsInItFromTheFirstMomentOfItsNextLife) {
  Begin(3);
  Put(10);
  Member& wrong = Follower();
  MakeWrong(wrong);
  PutUntilCompared();
  const auto knows = [&] {
    const auto alarms = wrong.store().Alarms();
    return !alarms.empty() && wrong.store().flushed_index() == wrong.store().applied_index();
  };
  // Its rebuild is held up by its disk, so that it dies in quarantine.
  wrong.RefuseWrites(scheduler_.now());
  ASSERT_TRUE(
      RunUntil([&] { return Quarantined(wrong) || wrong.node().GetStats().snapshots_installed > 0; }));
  for (int deaths = 0; deaths < 10; ++deaths) {
    wrong.Crash(/*silent=*/false);
    wrong.Start();
    if (!wrong.store().Alarms().empty()) {
      EXPECT_TRUE(Quarantined(wrong));
      EXPECT_EQ(Read(wrong, /*serializable=*/true), ClientError::kCorrupt);
    }
    RunUntil(knows, absl::Milliseconds(40));
  }
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  std::string value;
  EXPECT_EQ(Read(wrong, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

// So an operator has a member rebuilt.
TEST_F(IntegrityScenesTest, AnAlarmRaisedByHandHasTheMemberRebuilt) {
  Begin(3);
  Put(10);
  Member& member = Follower();
  internal::Command command;
  command.mutable_alarm_change()->set_member_id(member.id().value());
  command.mutable_alarm_change()->set_type(etcdserverpb::CORRUPT);
  ASSERT_EQ(Propose(*Leader(), command), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return member.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

TEST_F(IntegrityScenesTest, TheLeaderSaysWhoDiffers) {
  Begin(3);
  Member& wrong = Follower();
  MakeWrong(wrong);
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return !Leader()->node().GetIntegrity().diverged.empty(); }));
  EXPECT_EQ(Leader()->node().GetIntegrity().diverged, std::vector<raft::NodeId>{wrong.id()});
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  PutUntilCompared();
  ASSERT_TRUE(RunUntil([&] { return Leader()->node().GetIntegrity().diverged.empty(); }));
}

}  // namespace
}  // namespace cairn::server
