// Scenes with whole members of which one finds what it has stored damaged, and is rebuilt from the others.
#include <memory>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/node/integrity_scenes.h"

namespace cairn::server {
namespace {

using sim::Member;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Its value is too large to be kept in memory.
constexpr char kLargeKey[] = "large";
const std::string kLargeValue(2000, 'v');

TEST_F(IntegrityScenesTest, DamageAtRestIsMendedFromTheOthers) {
  for (const uint64_t count : {2, 3}) {
    for (const bool leads : {false, true}) {
      SCOPED_TRACE(testing::Message() << count << " members, " << (leads ? "the leader" : "a follower"));
      members_.clear();
      wrongs_.clear();
      Begin(count);
      Put(10);
      Member& damaged = leads ? *Leader() : Follower();
      const absl::Status rebuilt = damaged.node().ReportDamage(absl::DataLossError("a checksum"));
      ASSERT_TRUE(rebuilt.ok()) << rebuilt.ToString();
      EXPECT_THAT(damaged.node().GetIntegrity().quarantine, HasSubstr("a checksum"));
      EXPECT_EQ(Read(damaged, /*serializable=*/true), ClientError::kCorrupt);
      ASSERT_TRUE(RunUntil([&] { return damaged.node().GetStats().snapshots_installed == 1; }));
      ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
      EXPECT_EQ(TryPut(damaged), ClientError::kOk);
    }
  }
}

TEST_F(IntegrityScenesTest, ADamagedLogIsCutAsSoonAsTheStateCanDoWithoutIt) {
  Begin(1);
  Put(10);
  Member& member = *members_.front();
  const raft::LogIndex damaged = member.store().applied_index();
  member.unreadable.insert(damaged);
  storage::CheckedEntries found;
  while (found.status.ok() && !found.end) {
    bool answered = false;
    member.node().CheckLog(found.next, 100, [&](storage::CheckedEntries part) {
      found = std::move(part);
      answered = true;
    });
    ASSERT_TRUE(RunUntil([&] { return answered; }));
  }
  EXPECT_EQ(found.next, damaged);
  ASSERT_TRUE(absl::IsDataLoss(found.status)) << found.status.ToString();
  ASSERT_TRUE(RunUntil([&] { return member.log().FirstIndex() > damaged; }));
  member.Crash(/*silent=*/false);
  member.Start();
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
  Put(10);
}

// It has no room for another state beside its own, nor for a copy of that.
class FullKeeper final : public storage::StateKeeper {
 public:
  explicit FullKeeper(storage::StateKeeper& real) : real_(real) {}
  storage::Store& store() override { return real_.store(); }
  void TakeSnapshot(Taken done) override {
    real_.TakeSnapshot([done = std::move(done)](const auto& /*taken*/) mutable {
      done(absl::ResourceExhaustedError("no room"));
    });
  }
  void Receive(const storage::SnapshotManifest& /*manifest*/, Began done) override {
    done(absl::ResourceExhaustedError("no room"));
  }
  void Load(std::shared_ptr<storage::SnapshotSink> sink, Loaded done) override {
    real_.Load(std::move(sink), std::move(done));
  }
  void Switch() override { real_.Switch(); }
  void DropLoaded() override { real_.DropLoaded(); }
  void DropReceived() override { real_.DropReceived(); }

 private:
  storage::StateKeeper& real_;
};

// Else its log would grow until its disk is full, and the alarm of that stops the writes of all.
TEST_F(IntegrityScenesTest, AMemberThatCannotBeRebuiltCutsItsLogAllTheSame) {
  Begin(3, {.entries = 20, .keep_entries = 10});
  Put(10);
  Member& damaged = Follower();
  const auto sound_keeper = damaged.wrap_keeper;
  damaged.Crash(/*silent=*/false);
  damaged.wrap_keeper = [](storage::StateKeeper& real) { return std::make_unique<FullKeeper>(real); };
  damaged.Start();
  const raft::LogIndex had = damaged.log().LastIndex();
  ASSERT_TRUE(RunUntil([&] { return damaged.node().ReportDamage(absl::DataLossError("a checksum")).ok(); }));
  Put(200);
  ASSERT_TRUE(RunUntil([&] { return damaged.log().FirstIndex() > had; }));
  EXPECT_TRUE(Quarantined(damaged));

  damaged.Crash(/*silent=*/false);
  damaged.wrap_keeper = sound_keeper;
  damaged.Start();
  Put(200);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_EQ(damaged.node().GetStats().snapshots_installed, 1u);
}

TEST_F(IntegrityScenesTest, DamageNobodyCouldMendLeavesTheMemberAsItIs) {
  Begin(1);
  Put(10);
  const absl::Status alone = Leader()->node().ReportDamage(absl::DataLossError("a checksum"));
  EXPECT_TRUE(absl::IsFailedPrecondition(alone));
  EXPECT_EQ(TryPut(*Leader()), ClientError::kOk);
  EXPECT_EQ(Read(*Leader(), /*serializable=*/false), ClientError::kOk);
  RunFor(absl::Seconds(1));
  EXPECT_THAT(Leader()->store().Alarms(), IsEmpty());
}

TEST_F(IntegrityScenesTest, OneAtATimeIsRebuiltForDamage) {
  Begin(3);
  Put(10);
  Member& first = Follower(0);
  Member& second = Follower(1);
  ASSERT_TRUE(first.node().ReportDamage(absl::DataLossError("a checksum")).ok());
  ASSERT_TRUE(RunUntil([&] { return !second.store().Alarms().empty(); }));
  const absl::Status status = second.node().ReportDamage(absl::DataLossError("a checksum"));
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status.ToString();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  EXPECT_TRUE(second.node().ReportDamage(absl::DataLossError("a checksum")).ok());
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

// Nobody can be given a damaged state; and while one is being rebuilt no other is.
TEST_F(IntegrityScenesTest, AMemberIsRebuiltAlthoughItsLeaderIsDamagedToo) {
  Begin(3);
  Put(10);
  Member& damaged = Follower();
  damaged.Crash(/*silent=*/false);
  damaged.wrap_keeper = [](storage::StateKeeper& real) { return std::make_unique<FullKeeper>(real); };
  damaged.Start();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  Leader()->node().MoveLeader(Caller::Anonymous(), damaged.id(), [](ClientError) {});
  ASSERT_TRUE(RunUntil([&] { return damaged.leads(); }));
  Put(1);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  ASSERT_EQ(Leader(), &damaged);
  Member& first = Follower();
  ASSERT_TRUE(first.node().ReportDamage(absl::DataLossError("a checksum")).ok());
  ASSERT_TRUE(RunUntil([&] { return !damaged.store().Alarms().empty(); }));
  EXPECT_TRUE(absl::IsFailedPrecondition(damaged.node().ReportDamage(absl::DataLossError("a checksum"))));
  ASSERT_TRUE(RunUntil([&] { return first.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

// It would stop sending, and so the cluster would have no whole state that serves.
TEST_F(IntegrityScenesTest, WhoGivesItsStateToItsOnlySuccessorIsRebuiltAfterwards) {
  Begin(3, {.entries = 20, .keep_entries = 10});
  Member& damaged = *Leader();
  Member& behind = Follower(0);
  Member& other = Follower(1);
  const raft::LogIndex had = behind.log().LastIndex();
  behind.Crash(/*silent=*/false);
  Put(200);
  ASSERT_TRUE(RunUntil([&] { return damaged.log().FirstIndex() > had + 1; }));
  other.Crash(/*silent=*/false);
  behind.Start();
  ASSERT_TRUE(RunUntil([&] { return behind.node().GetIntegrity().snapshot_from == damaged.id(); }));
  const absl::Status damage = absl::DataLossError("a checksum");
  EXPECT_TRUE(absl::IsFailedPrecondition(damaged.node().ReportDamage(damage)));
  ASSERT_TRUE(RunUntil([&] { return damaged.node().ReportDamage(damage).ok(); }));
  EXPECT_EQ(behind.node().GetStats().snapshots_installed, 1u);
  other.Start();
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
}

TEST_F(IntegrityScenesTest, AReadThatMeetsDamageHasTheMemberRebuilt) {
  Begin(3);
  ASSERT_EQ(TryPut(*Leader(), kLargeKey, kLargeValue), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  Member& damaged = Follower();
  damaged.RotState();
  EXPECT_EQ(Read(damaged, /*serializable=*/true, nullptr, kLargeKey), ClientError::kCorrupt);
  ASSERT_TRUE(RunUntil([&] { return damaged.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  std::string value;
  EXPECT_EQ(Read(damaged, /*serializable=*/true, &value, kLargeKey), ClientError::kOk);
  EXPECT_EQ(value, kLargeValue);
}

// It may be the last that answers.
TEST_F(IntegrityScenesTest, WithoutALeaderAMemberGoesOnAlthoughAReadMeetsDamage) {
  Begin(3);
  ASSERT_EQ(TryPut(*Leader(), kLargeKey, kLargeValue), ClientError::kOk);
  ASSERT_EQ(TryPut(*Leader()), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  Member& last = Follower();
  for (auto& member : members_) {
    if (member.get() != &last) member->Crash(/*silent=*/false);
  }
  ASSERT_TRUE(RunUntil([&] { return last.node().TimeWithoutLeader() > absl::ZeroDuration(); }));
  ASSERT_EQ(Read(last, /*serializable=*/true), ClientError::kOk);  // The small value is now in memory.
  last.RotState();
  EXPECT_EQ(Read(last, /*serializable=*/true, nullptr, kLargeKey), ClientError::kCorrupt);
  RunFor(absl::Seconds(1));
  std::string value;
  EXPECT_EQ(Read(last, /*serializable=*/true, &value), ClientError::kOk);
  EXPECT_EQ(value, "right");
}

TEST_F(IntegrityScenesTest, ACommandWhoseAnswerNeedsWhatIsDamagedIsWrittenAndHasTheMemberRebuilt) {
  Begin(3);
  ASSERT_EQ(TryPut(*Leader(), kLargeKey, kLargeValue), ClientError::kOk);
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  Member& damaged = Follower();
  damaged.RotState();
  internal::Command put;
  put.mutable_put()->set_key(kLargeKey);
  put.mutable_put()->set_value("new");
  put.mutable_put()->set_prev_kv(true);
  EXPECT_EQ(Propose(damaged, put), ClientError::kAnswerDamaged);
  ASSERT_TRUE(RunUntil([&] { return damaged.node().GetStats().snapshots_installed == 1; }));
  ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
  std::string value;
  EXPECT_EQ(Read(damaged, /*serializable=*/true, &value, kLargeKey), ClientError::kOk);
  EXPECT_EQ(value, "new");
}

// Applying this reads the large value.
internal::Command IfLargeThenPut() {
  internal::Command command;
  etcdserverpb::Compare* compare = command.mutable_txn()->add_compare();
  compare->set_key(kLargeKey);
  compare->set_target(etcdserverpb::Compare::VALUE);
  compare->set_value(kLargeValue);
  etcdserverpb::PutRequest* put = command.mutable_txn()->add_success()->mutable_request_put();
  put->set_key("k");
  put->set_value("new");
  return command;
}

TEST_F(IntegrityScenesTest, AMemberWhoseApplyNeedsWhatIsDamagedIsRebuiltAlsoAfterARestart) {
  for (const bool leads : {false, true}) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(testing::Message()
                   << (leads ? "the leader" : "a follower") << (restarts ? ", twice" : ""));
      members_.clear();
      wrongs_.clear();
      Begin(3);
      Member& damaged = leads ? *Leader() : Follower();
      PutAndFlush(damaged, kLargeKey, kLargeValue);
      damaged.RotState();
      EXPECT_EQ(Propose(leads ? Follower() : *Leader(), IfLargeThenPut()), ClientError::kOk);
      ASSERT_TRUE(RunUntil([&] { return Quarantined(damaged); }));
      EXPECT_THAT(damaged.node().GetIntegrity().quarantine, HasSubstr("has rotted"));
      if (restarts) {
        damaged.Crash(/*silent=*/false);
        damaged.Start();
        ASSERT_TRUE(RunUntil([&] { return Quarantined(damaged); }));
      }
      ASSERT_TRUE(RunUntil([&] { return damaged.node().GetStats().snapshots_installed == 1; }));
      ASSERT_TRUE(RunUntil([&] { return AllWell(); }));
      std::string value;
      EXPECT_EQ(Read(damaged, /*serializable=*/true, &value), ClientError::kOk);
      EXPECT_EQ(value, "new");
    }
  }
}

TEST_F(IntegrityScenesTest, ASingleMemberWhoseApplyNeedsWhatIsDamagedEndsAndSaysWhatToDo) {
  Begin(1);
  Member& alone = *Leader();
  PutAndFlush(alone, kLargeKey, kLargeValue);
  alone.RotState();
  absl::Status why;
  alone.on_fatal = [&why](const absl::Status& reason) { why = reason; };
  EXPECT_EQ(Propose(alone, IfLargeThenPut()), ClientError::kStopped);
  EXPECT_THAT(why.message(), HasSubstr("restore a backup"));
}

}  // namespace
}  // namespace cairn::server
