// The checks of a write and their wait, with whole members on the simulator's network.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/callers.h"
#include "tests/unit/server/core/node/scenes_fixture.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::server {
namespace {

// User `ann` may write the keys "a" and "q", and "q" has a quota of one byte.
class WriteChecksTest : public ScenesTest {
 protected:
  using Answer = std::shared_ptr<std::optional<storage::Result>>;

  WriteChecksTest() : ScenesTest(5) {}

  void SetUp() override {
    for (uint64_t id = 1; id <= 3; ++id) Add(id, 3, NodeOptions()).Start();
    RunFor(absl::Seconds(5));
    for (const char* change :
         {"add_user {user: 'root'}", "grant_role {user: 'root' role: 'root'}", "add_user {user: 'ann'}",
          "add_role: 'team'", "grant_role {user: 'ann' role: 'team'}", "set_enabled: true",
          "set_quota {kind: KEYS name: 'q' bytes: 1}"}) {
      AsRoot(absl::StrCat("auth {", change, "}"));
    }
    Grant("a");
    Grant("q");
    RunFor(absl::Seconds(1));
  }

  static Answer Send(sim::Member& member, const Caller& caller, const std::string& text) {
    auto answer = std::make_shared<std::optional<storage::Result>>();
    member.node().Propose(caller, storage::CommandFromText(text),
                          [answer](storage::Result&& result) { *answer = std::move(result); });
    return answer;
  }
  storage::Result Await(const Answer& answer) {
    EXPECT_TRUE(RunUntil([&answer] { return answer->has_value(); }));
    return answer->value_or(storage::Result{.error = ClientError::kTimeout});
  }
  ClientError AsAnn(sim::Member& member, const std::string& text) {
    return Await(Send(member, ann_, text)).error;
  }
  void AsRoot(const std::string& text) {
    ASSERT_EQ(Await(Send(*Leader(), NewCaller("root"), text)).error, ClientError::kOk) << text;
  }
  void Grant(const std::string& key) {
    AsRoot(
        absl::StrCat("auth {grant_permission {role: 'team' permission {permType: WRITE key: '", key, "'}}}"));
  }
  void RaiseNoSpace() {
    AsRoot(absl::StrCat("alarm_change {type: NOSPACE member_id: ", Leader()->id().value(), "}"));
    RunFor(absl::Seconds(1));
  }
  void CrashAllBut(const sim::Member& survivor) {
    for (auto& member : members_) {
      if (member.get() != &survivor) member->Crash(/*silent=*/false);
    }
  }
  // Returns a follower that applies ann's right on "b" only after a while.
  sim::Member& MemberBehindAGrant() {
    sim::Member& behind = Follower();
    behind.StallDisk(scheduler_.now() + absl::Milliseconds(400));
    Grant("b");
    return behind;
  }

  const Caller ann_ = NewCaller("ann");
};

TEST_F(WriteChecksTest, RightsComeBeforeQuotasAndQuotasBeforeAlarms) {
  RaiseNoSpace();
  EXPECT_EQ(AsAnn(Follower(), "put {key: 'qq'}"), ClientError::kPermissionDenied);
  EXPECT_EQ(AsAnn(Follower(), "put {key: 'q'}"), ClientError::kQuotaExceeded);
  EXPECT_EQ(AsAnn(Follower(), "put {key: 'a' value: '" + std::string(2 << 20, 'v') + "'}"),
            ClientError::kNoSpace);
}

// Such a command would end every member that applies it, and again at each start.
TEST_F(WriteChecksTest, ATextThatNoMemberCouldParseIsRefusedAtOnce) {
  const Answer answer = Send(*Leader(), NewCaller("root"), R"(v2 {path: '/\377'})");
  ASSERT_TRUE(answer->has_value());
  EXPECT_EQ(Await(answer).error, ClientError::kNotUtf8);
  AsRoot(R"(v2 {path: '/\303\244'})");
}

TEST_F(WriteChecksTest, WithoutAQuorumEachCheckGivesItsOwnRefusal) {
  RaiseNoSpace();
  sim::Member& alone = *Leader();
  CrashAllBut(alone);
  for (const bool knows_of_the_loss : {false, true}) {
    const std::vector<Answer> answers = {Send(alone, ann_, "put {key: 'b'}"),
                                         Send(alone, ann_, "put {key: 'q'}"),
                                         Send(alone, ann_, "put {key: 'a'}")};
    if (!knows_of_the_loss) RunFor(absl::Milliseconds(1200));
    for (const Answer& answer : answers) ASSERT_TRUE(answer->has_value()) << knows_of_the_loss;
    EXPECT_EQ(Await(answers[0]).error, ClientError::kPermissionDenied);
    EXPECT_EQ(Await(answers[1]).error, ClientError::kQuotaExceeded);
    EXPECT_EQ(Await(answers[2]).error, ClientError::kNoSpace);
    RunFor(absl::Seconds(5));
  }
}

TEST_F(WriteChecksTest, ACallBetweenTwoTicksWaitsAWholeElectionTimeout) {
  sim::Member& alone = *Leader();
  CrashAllBut(alone);
  std::vector<absl::Duration> waits;
  for (int i = 0; i < 10; ++i) {
    alone.node().Propose(ann_, storage::CommandFromText("put {key: 'b'}"),
                         [this, &waits, began = scheduler_.now()](storage::Result&&) {
                           waits.push_back(scheduler_.now() - began);
                         });
    RunFor(NodeOptions().heartbeat_interval / 10);
  }
  ASSERT_TRUE(RunUntil([&waits] { return waits.size() == 10; }));
  const NodeOptions options;
  for (const absl::Duration waited : waits) {
    EXPECT_GE(waited, options.election_timeout);
    EXPECT_LE(waited, options.election_timeout + options.heartbeat_interval);
  }
}

TEST_F(WriteChecksTest, ACallBeforeTheFirstTickWaitsAWholeElectionTimeout) {
  sim::Member& alone = Follower();
  alone.store().Flush();
  RunFor(absl::Seconds(1));
  for (auto& member : members_) member->Crash(/*silent=*/false);
  alone.Start();
  const absl::Duration began = scheduler_.now();
  EXPECT_EQ(AsAnn(alone, "put {key: 'b'}"), ClientError::kPermissionDenied);
  EXPECT_GE(scheduler_.now() - began, NodeOptions().election_timeout);
}

TEST_F(WriteChecksTest, AMemberThatHasJustStartedWaitsForItsLeader) {
  sim::Member& restarted = Follower();
  restarted.store().Flush();
  RunFor(absl::Seconds(1));
  restarted.Crash(/*silent=*/false);
  Grant("b");
  restarted.Start();
  ASSERT_TRUE(restarted.store().auth().enabled());
  EXPECT_EQ(AsAnn(restarted, "put {key: 'b'}"), ClientError::kOk);
}

TEST_F(WriteChecksTest, TheWaitOutlastsAnElection) {
  for (const std::string key : {"b", "c", "d", "e"}) {
    sim::Member& restarted = Follower();
    restarted.store().Flush();
    RunFor(absl::Seconds(1));
    restarted.Crash(/*silent=*/false);
    Grant(key);
    sim::Member& lost = *Leader();
    lost.Crash(/*silent=*/true);
    restarted.Start();
    EXPECT_EQ(AsAnn(restarted, "put {key: '" + key + "'}"), ClientError::kOk) << key;
    lost.Start();
    RunFor(absl::Seconds(5));
  }
}

TEST_F(WriteChecksTest, OnlyTheSameCallersWritesWaitBehindARefusedOne) {
  sim::Member& behind = MemberBehindAGrant();
  const Answer refused = Send(behind, ann_, "put {key: 'b'}");
  const Answer later = Send(behind, ann_, "put {key: 'a'}");
  const Answer other = Send(behind, NewCaller("root"), "put {key: 'c'}");
  ASSERT_EQ(Await(refused).error, ClientError::kOk);
  EXPECT_GT(Await(later).revision, Await(refused).revision);
  EXPECT_LT(Await(other).revision, Await(refused).revision);
}

TEST_F(WriteChecksTest, StrangersLeaveRoomForUsers) {
  sim::Member& behind = MemberBehindAGrant();
  size_t waiting = 0;
  for (int i = 0; i < 5000; ++i) waiting += Send(behind, NewCaller(), "put {key: 'b'}")->has_value() ? 0 : 1;
  EXPECT_GT(waiting, 0U);
  EXPECT_LT(waiting * RefusalWaits::kBytesPerCall, RefusalWaits::kMaxBytes * 6 / 10);
  EXPECT_EQ(AsAnn(behind, "put {key: 'b'}"), ClientError::kOk);
}

TEST_F(WriteChecksTest, WritesBeyondTheRoomKeepTheirOrder) {
  sim::Member& behind = MemberBehindAGrant();
  const Answer refused = Send(behind, ann_, "put {key: 'b'}");
  std::vector<Answer> later(3000);
  for (Answer& answer : later) answer = Send(behind, ann_, "put {key: 'a'}");
  EXPECT_EQ(Await(refused).error, ClientError::kTooManyRequests);
  storage::Revision previous;
  for (const Answer& answer : later) {
    const storage::Result result = Await(answer);
    ASSERT_EQ(result.error, ClientError::kOk);
    ASSERT_GT(result.revision, std::exchange(previous, result.revision));
  }
}

TEST_F(WriteChecksTest, AMemberThatKnowsThatItIsBehindDeniesNoRight) {
  sim::Member& behind = Follower();
  behind.StallDisk(scheduler_.now() + absl::Seconds(3));
  Grant("b");
  EXPECT_EQ(AsAnn(behind, "put {key: 'b'}"), ClientError::kTimeoutWaitApplied);
}

TEST_F(WriteChecksTest, AStopIsNoRefusalOfARight) {
  sim::Member& behind = MemberBehindAGrant();
  const Answer waiting = Send(behind, ann_, "put {key: 'b'}");
  behind.node().Stop();
  EXPECT_EQ(Await(waiting).error, ClientError::kStopped);
  EXPECT_EQ(AsAnn(behind, "put {key: 'b'}"), ClientError::kStopped);
}

TEST_F(WriteChecksTest, ADamagedMemberSendsARefusedWriterElsewhere) {
  sim::Member& behind = MemberBehindAGrant();
  ASSERT_TRUE(behind.node().ReportDamage(absl::DataLossError("a wrong checksum")).ok());
  EXPECT_EQ(AsAnn(behind, "put {key: 'b'}"), ClientError::kCorrupt);
}

}  // namespace
}  // namespace cairn::server
