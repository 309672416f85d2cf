// Watches: what clients are sent, and when.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/config/limits.h"
#include "tests/unit/server/services/config/config_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::ConfigEdit;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using testing::UnorderedElementsAre;

TEST_F(ConfigServiceTest, AWatchIsSentTheWholeConfigurationAndThenOnlyWhatChanges) {
  MustPublish(Set({{"a", "1"}, {"b", "1"}}));
  Client client;
  Watch(client);
  EXPECT_THAT(client.known, UnorderedElementsAre(Pair("a", "1"), Pair("b", "1")));
  client.items = 0;
  ConfigEdit edit = Set({{"b", "2"}});
  edit.add_remove("a");
  MustPublish(edit);
  EXPECT_THAT(client.known, ElementsAre(Pair("b", "2")));
  EXPECT_EQ(client.items, 1);
  EXPECT_EQ(client.release, 2u);
}

TEST_F(ConfigServiceTest, AllWhoAreSentTheSameShareItsBytes) {
  MustPublish(Set({{"a", "1"}}));
  Client one, two;
  Watch(one, Identity("one"));
  Watch(two, Identity("two"));
  MustPublish(Set({{"a", "2"}}));
  EXPECT_EQ(one.last, two.last);
}

TEST_F(ConfigServiceTest, AParentsReleaseIsSentToWatchesOfItsChildren) {
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents({}, {{kBase, 0}}));
  Client client;
  Watch(client);
  MustPublish(Set({{"a", "2"}}), kBase);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "2")));
}

TEST_F(ConfigServiceTest, AWatchHearsOfWhatPinnedReleasesRestOn) {
  constexpr char kMiddle[] = "acme/prod/middle";
  constexpr char kTop[] = "acme/prod/top";
  MustPublish(Set({{"a", "1"}}), kTop);
  MustPublish(WithParents({}, {{kTop, 0}}), kMiddle);
  MustPublish(WithParents({}, {{kMiddle, 1}}), kBase);
  MustPublish(WithParents({}, {{kBase, 1}}));
  // What is current of those has no parents any more.
  ConfigEdit alone = Set({{"b", "1"}});
  alone.mutable_parents();
  MustPublish(alone, kMiddle);
  MustPublish(alone, kBase);
  Client client;
  Watch(client);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "1")));
  MustPublish(Set({{"a", "2"}}), kTop);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "2")));
}

TEST_F(ConfigServiceTest, AWatchGoesOnFromTheVersionThatTheClientHas) {
  MustPublish(Set({{"a", "1"}, {"b", "1"}}));
  Client before;
  Watch(before);
  before.watch.reset();
  MustPublish(Set({{"b", "2"}}));
  Open();  // on a member that never sent it
  Client after;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version(before.version);
  request.set_after_revision(before.revision);
  Watch(after, request);
  EXPECT_EQ(after.items, 1) << "only what changed since";
  EXPECT_THAT(after.known, ElementsAre(Pair("b", "2")));
  EXPECT_EQ(after.resets, 0);
}

TEST_F(ConfigServiceTest, AWatchFromAVersionThatIsNotKeptIsReset) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version("acme/prod/shop@77");
  Watch(client, request);
  EXPECT_EQ(client.resets, 1);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "1")));
}

// A restored cluster goes on far above the revisions of the old one, with other releases of the same numbers.
TEST_F(ConfigServiceTest, AReleaseThatIsNewerThanWhatTheClientSawIsNotTheOneItHas) {
  MustPublish(Set({{"a", "1"}}));
  const int64_t seen = Get()->header().revision();
  MustPublish(Set({{"a", "restored"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version("acme/prod/shop@2");
  request.set_after_revision(seen);
  Watch(client, request);
  EXPECT_EQ(client.resets, 1);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "restored")));
}

TEST_F(ConfigServiceTest, WhatThisMemberHasNotReachedIsWaitedFor) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_revision(Get()->header().revision() + 1);
  Watch(client, request);
  EXPECT_THAT(client.seen, IsEmpty());
  MustPublish(Set({{"a", "2"}}));
  EXPECT_THAT(client.seen, ElementsAre(Known{{"a", "2"}}));
  EXPECT_EQ(client.resets, 0);
}

TEST_F(ConfigServiceTest, AMemberThatStaysBehindShowsNothingOlderAndEndsTheWatch) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version("acme/prod/shop@2");
  request.set_after_revision(1000);
  kernel_.set_failure(ClientError::kTimeout);
  Watch(client, request);
  Pass(2 * config_limits::kWatchAheadTimeLimit);
  EXPECT_THAT(client.seen, IsEmpty());
  ASSERT_TRUE(client.end.has_value());
  EXPECT_EQ(client.end->code(), absl::StatusCode::kUnavailable);
}

TEST_F(ConfigServiceTest, AVersionThatNoConfigurationCanHaveIsNotPutTogether) {
  MustPublish(Set({{"a", "1"}}));
  MustPublish(Set({{"a", "2"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version("acme/prod/shop@2,acme/prod/shop@1");
  Watch(client, request);
  EXPECT_EQ(client.resets, 1);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "2")));
}

// Of another cluster, or of an older copy of this one.
TEST_F(ConfigServiceTest, ARevisionThatNobodyHasIsAReset) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version("acme/prod/shop@1");
  request.set_after_revision(1000);
  Watch(client, request);
  Pass(2 * config_limits::kWatchAheadTimeLimit);
  EXPECT_EQ(client.resets, 1);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, ASlowWatchGetsOneDifferenceHoweverManyReleasesThereWere) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  client.takes = false;
  Watch(client);
  for (int i = 2; i <= 6; ++i) MustPublish(Set({{"a", std::to_string(i)}}));
  EXPECT_EQ(client.seen.size(), 1u);
  client.takes = true;
  client.watch->Resume();
  kernel_.Settle();
  EXPECT_EQ(client.seen.size(), 2u);
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "6")));
}

// To send it takes so long that others are to have their turn behind each.
class CostlySink final : public TableWatchSink {
 public:
  explicit CostlySink(FakeLoop& loop) : loop_(loop) {}
  bool OnResponse(std::shared_ptr<const std::string> /*bytes*/) override {
    loop_.Advance(absl::Milliseconds(10));
    if (++sent_ == 1) loop_.Post([this] { sent_before_others_ = sent_; });
    return true;
  }
  void OnEnd(absl::Status /*why*/) override {}
  int sent() const { return sent_; }
  int sent_before_others() const { return sent_before_others_; }

 private:
  FakeLoop& loop_;
  int sent_ = 0;
  int sent_before_others_ = 0;
};

TEST_F(ConfigServiceTest, WatchesThatCostMuchLeaveTimeForOthers) {
  MustPublish(Set({{"a", "1"}}));
  CostlySink sink(kernel_.fake_loop());
  std::vector<std::unique_ptr<TableWatch>> watches;
  for (int i = 0; i < 5; ++i) {
    cairn::v1::WatchConfigRequest request;
    request.set_namespace_(kShop);
    watches.push_back(
        service_->Watch(Caller::Anonymous(), std::move(request), "10.1.2.3:4000", &sink).value());
  }
  kernel_.Settle();
  EXPECT_EQ(sink.sent(), 5);
  EXPECT_EQ(sink.sent_before_others(), 1);
}

TEST_F(ConfigServiceTest, ALargeConfigurationComesInPartsAndIsAppliedWhole) {
  Known large;
  for (int i = 0; i < 5; ++i)
    large["k" + std::to_string(i)] = std::string(900'000, static_cast<char>('a' + i));
  MustPublish(Set(large));
  Client client;
  Watch(client);
  EXPECT_EQ(client.known, large);
  EXPECT_THAT(client.seen, ElementsAre(large));
}

TEST_F(ConfigServiceTest, AWatchOfWhatIsNotThereYetHearsOfItsFirstRelease) {
  Client client;
  Watch(client);
  EXPECT_THAT(client.known, IsEmpty());
  MustPublish(Set({{"a", "1"}}));
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, IdleWatchesHearOfProgress) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client);
  const int64_t before = client.revision;
  MustPublish(Set({{"a", "1"}}), kBase);
  Pass(absl::Seconds(130));
  EXPECT_GT(client.revision, before);
  EXPECT_EQ(client.seen.size(), 1u);
}

TEST_F(ConfigServiceTest, AMemberThatStopsEndsItsWatches) {
  Client client;
  Watch(client);
  service_->Stop();
  ASSERT_TRUE(client.end.has_value());
  EXPECT_EQ(client.end->code(), absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace cairn::server
