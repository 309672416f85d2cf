// An observer's calls and the age of its data, with whole members on the simulator's network.
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/server/core/node/scenes_fixture.h"

namespace cairn::server {
namespace {

class ObserverScenesTest : public ScenesTest {
 protected:
  ObserverScenesTest() : ScenesTest(13) {}

  void SetUp() override {
    for (uint64_t id = 1; id <= 3; ++id) Add(id, 3).Start();
    RunFor(absl::Seconds(5));
    observer_ = &Add(4, 3);
    internal::MemberChange change;
    change.set_kind(internal::MemberChange::ADD);
    change.set_member_id(4);
    change.add_peer_urls(observer_->url());
    change.set_learner(true);
    change.set_observer(true);
    std::optional<ClientError> added;
    Leader()->node().ChangeMembers(Caller::Anonymous(), change,
                                   [&added](ClientError error) { added = error; });
    ASSERT_TRUE(RunUntil([&added] { return added.has_value(); }));
    ASSERT_EQ(added, ClientError::kOk);
    observer_->Start();
    RunFor(absl::Seconds(5));
  }

  ClientError Put(sim::Member& member) {
    internal::Command command;
    command.mutable_put()->set_key("k");
    std::optional<ClientError> answer;
    member.node().Propose(Caller::Anonymous(), command,
                          [&answer](storage::Result&& result) { answer = result.error; });
    EXPECT_TRUE(RunUntil([&answer] { return answer.has_value(); }));
    return answer.value_or(ClientError::kTimeout);
  }
  absl::Duration Age() { return observer_->node().StateAge(); }

  sim::Member* observer_ = nullptr;
};

TEST_F(ObserverScenesTest, AnObserverThatKeepsUpServesWritesAndHasNoAge) {
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(Put(*observer_), ClientError::kOk);
    RunFor(absl::Milliseconds(170));
    ASSERT_EQ(Age(), absl::ZeroDuration());
  }
  EXPECT_FALSE(Leader()->configuration().IsVoter(observer_->id()));
}

TEST_F(ObserverScenesTest, TheAgeGrowsWhileTheObserverHearsItsLeaderButCannotApply) {
  observer_->StallDisk(scheduler_.now() + absl::Seconds(30));
  observer_->RefuseWrites(scheduler_.now() + absl::Seconds(30));
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(Put(*Leader()), ClientError::kOk);
    RunFor(absl::Seconds(1));
  }
  EXPECT_LT(observer_->store().revision(), Leader()->store().revision());
  EXPECT_GE(Age(), absl::Seconds(15));
  EXPECT_LE(Age(), absl::Seconds(23));
  RunFor(absl::Seconds(20));
  EXPECT_EQ(Age(), absl::ZeroDuration());
}

TEST_F(ObserverScenesTest, TheAgeCountsFromBeforeTheCut) {
  for (uint64_t id = 1; id <= 3; ++id) network_.Cut(raft::NodeId(id), observer_->id());
  RunFor(absl::Seconds(20));
  EXPECT_GE(Age(), absl::Seconds(20));
  EXPECT_LE(Age(), absl::Seconds(23));
  EXPECT_EQ(Put(*Leader()), ClientError::kOk);
  network_.HealAll();
  RunFor(absl::Seconds(10));
  EXPECT_EQ(Age(), absl::ZeroDuration());
}

TEST(DataAgeTest, OnlyAStateThatWasCompleteIsServedBeforeItHasCaughtUp) {
  const absl::Duration start = absl::Seconds(100), later = start + absl::Minutes(1);
  const DataAge restarted(start, absl::Hours(1));
  EXPECT_TRUE(restarted.HoldsReadersBack(start + absl::Seconds(9)));
  EXPECT_FALSE(restarted.HoldsReadersBack(later));
  DataAge joining(start, std::nullopt);
  joining.Confirmed(start, raft::LogIndex(7));
  joining.Applied(raft::LogIndex(6));
  EXPECT_TRUE(joining.HoldsReadersBack(later));
  joining.Applied(raft::LogIndex(7));
  EXPECT_FALSE(joining.HoldsReadersBack(later));
  EXPECT_EQ(joining.Age(later, absl::Seconds(3)), absl::Minutes(1));
}

}  // namespace
}  // namespace cairn::server
