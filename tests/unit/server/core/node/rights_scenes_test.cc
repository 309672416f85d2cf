#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/check.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/node/scenes_fixture.h"
#include "tests/unit/server/core/watch/fake_sink.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::server {
namespace {

Caller UserCalled(const std::string& name) {
  return {std::make_shared<const Login>(Login{.user = name}), nullptr};
}

using storage::CommandFromText;

// User `ann` gains and loses a right on key "k". Root writes secrets to that key only while she lacks the
// right, and overwrites them before she regains it. She must never see a secret, and never overwrite one.
class RightsScenesTest : public ScenesTest, public testing::WithParamInterface<uint64_t> {
 protected:
  static constexpr char kGrant[] =
      "auth {grant_permission {role: 'team' permission {permType: READWRITE key: 'k'}}}";
  static constexpr char kRevoke[] = "auth {revoke_permission {role: 'team' permission {key: 'k'}}}";

  RightsScenesTest() : ScenesTest(GetParam()) {}

  void SetUp() override {
    NodeOptions options;
    options.log_cut.entries = 10;
    options.log_cut.keep_entries = 2;
    for (uint64_t id = 1; id <= 3; ++id) Add(id, 3, options);
    for (auto& member : members_) member->Start();
    RunFor(absl::Seconds(5));
    for (const char* change :
         {"add_user {user: 'root'}", "grant_role {user: 'root' role: 'root'}", "add_user {user: 'ann'}",
          "add_role: 'team'", "grant_role {user: 'ann' role: 'team'}", "set_enabled: true"}) {
      ASSERT_EQ(AsRoot(std::string("auth {") + change + "}").error, ClientError::kOk);
    }
    RunFor(absl::Milliseconds(50));  // The follower outside the quorum applies them too.
  }

  std::shared_ptr<std::optional<storage::Result>> Send(sim::Member& member, const std::string& user,
                                                       const std::string& text) {
    auto result = std::make_shared<std::optional<storage::Result>>();
    member.node().Propose(UserCalled(user), CommandFromText(text),
                          [result](storage::Result&& done) { *result = std::move(done); });
    return result;
  }

  storage::Result Await(const std::shared_ptr<std::optional<storage::Result>>& result) {
    EXPECT_TRUE(RunUntil([&] { return result->has_value(); }));
    return result->value_or(storage::Result{.error = ClientError::kTimeout});
  }

  storage::Result AsRoot(const std::string& text) {
    CAIRN_CHECK(RunUntil([this] { return Leader() != nullptr; }));
    return Await(Send(*Leader(), "root", text));
  }

  // The calls end while root goes on, so they race with its changes.
  void LetAnnTry() {
    for (auto& member : members_) {
      if (!member->running()) continue;
      const auto look = [this](storage::Result&& result) {
        EXPECT_THAT(result.body, testing::Not(testing::HasSubstr("secret")));
        ++outcomes_[result.error];
      };
      etcdserverpb::RangeRequest range;
      range.set_key("k");
      range.set_serializable(dice_.Chance(0.5));
      member->node().Range(UserCalled("ann"), range, look);
      member->node().Propose(UserCalled("ann"), CommandFromText("put {key: 'k' value: 'ann' prev_kv: true}"),
                             look);
      FakeSink& sink = *sinks_.emplace_back(std::make_unique<FakeSink>());
      etcdserverpb::WatchRequest watch;
      watch.mutable_create_request()->set_key("k");
      member->node().watches().Handle(member->node().watches().OpenStream(UserCalled("ann"), &sink), watch);
    }
  }

  void RootDoes(const std::string& text) {
    LetAnnTry();
    ASSERT_EQ(AsRoot(text).error, ClientError::kOk) << text;
  }

  std::map<ClientError, int> outcomes_;
  std::vector<std::unique_ptr<FakeSink>> sinks_;
};

TEST_P(RightsScenesTest, ApplyRefusesAWriteWhoseRightEndedAfterTheProposal) {
  ASSERT_EQ(AsRoot(kGrant).error, ClientError::kOk);
  const auto revoked = Send(*Leader(), "root", kRevoke);
  const auto put = Send(*Leader(), "ann", "put {key: 'k'}");
  EXPECT_EQ(Await(revoked).error, ClientError::kOk);
  EXPECT_EQ(Await(put).error, ClientError::kPermissionDenied);
  EXPECT_EQ(Leader()->store().key_count(), 0U);

  const raft::LogIndex before = Leader()->store().applied_index();
  EXPECT_EQ(Await(Send(Follower(), "", "put {key: 'k'}")).error, ClientError::kUserEmpty);
  EXPECT_EQ(Leader()->store().applied_index(), before) << "a stranger's write has entered the log";
}

TEST_P(RightsScenesTest, ATablesCommandWithBadTextIsRefusedForThatText) {
  for (const char* user : {"ann", "root"})
    EXPECT_EQ(Await(Send(*members_[0], user, R"(v2 {path: '/\377'})")).error, ClientError::kNotUtf8) << user;
  EXPECT_EQ(Await(Send(*members_[0], "ann", "v2 {path: '/a'}")).error, ClientError::kPermissionDenied);
}

TEST_P(RightsScenesTest, AMemberThatIsBehindHonoursANewRight) {
  sim::Member& behind = Follower();
  behind.StallDisk(scheduler_.now() + absl::Milliseconds(400));
  ASSERT_EQ(AsRoot(kGrant).error, ClientError::kOk);
  ASSERT_TRUE(behind.store().auth().FindRole("team")->permissions().empty());
  EXPECT_EQ(Await(Send(behind, "ann", "put {key: 'k'}")).error, ClientError::kOk);
}

TEST_P(RightsScenesTest, NoAnswerShowsAValueThatItsCallerCouldNotRead) {
  uint64_t snapshots = 0;
  for (int round = 0; round < 6; ++round) {
    RootDoes(kGrant);
    RootDoes("put {key: 'k' value: 'open'}");
    sim::Member& victim = round % 2 == 0 ? Follower() : *Leader();
    LetAnnTry();
    RunFor(absl::Microseconds(dice_.Below(2000)));
    victim.Crash(/*silent=*/false);
    RunFor(absl::Seconds(3));
    RootDoes(kRevoke);
    for (int i = 0; i < 40; ++i) RootDoes("put {key: 'k' value: 'secret'}");
    RunFor(absl::Seconds(20));
    victim.Start();
    for (int i = 0; i < 20; ++i) {
      LetAnnTry();
      RunFor(absl::Milliseconds(dice_.Below(100)));
    }
    ASSERT_TRUE(RunUntil([&] {
      return Leader() != nullptr && victim.store().applied_index() == Leader()->store().applied_index();
    }));
    snapshots += victim.node().GetStats().snapshots_installed;
    EXPECT_EQ(victim.store().state_hash(), Leader()->store().state_hash());
    RootDoes("put {key: 'k' value: 'open'}");
    RunFor(absl::Seconds(1));
  }
  int events = 0;
  for (const auto& sink : sinks_) {
    for (const etcdserverpb::WatchResponse& response : sink->Take()) {
      events += response.events_size();
      EXPECT_THAT(response.SerializeAsString(), testing::Not(testing::HasSubstr("secret")));
    }
  }
  EXPECT_GT(events, 0);
  EXPECT_GT(snapshots, 0U);
  EXPECT_GT(outcomes_[ClientError::kOk], 0);
  EXPECT_GT(outcomes_[ClientError::kPermissionDenied], 0);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RightsScenesTest, testing::Range<uint64_t>(1, 6));

}  // namespace
}  // namespace cairn::server
