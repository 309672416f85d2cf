#include "server/services/registry/watches.h"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "common/names/limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/core/kernel/fresh_reads.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/services/registry/registry_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::INSTANCE_STATE_CRITICAL;
using storage::Revision;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;

class WatchesTest : public testing::Test {
 protected:
  WatchesTest() {
    catalog_.BeginAt(Revision(1));
    watches_.OnRebuilt();
  }

  using Puts = std::vector<std::pair<std::string, std::optional<RecordFields>>>;
  // Changes of one service in one batch; no fields: deleted.
  void Change(const std::string& service, const Puts& puts) {
    const Revision before = catalog_.revision();
    RegistryWatches::Changes changes;
    for (const auto& [id, fields] : puts) {
      ++revision_;
      std::string record;
      if (fields.has_value()) record = RecordOf(service, id, *fields);
      const std::string_view view = record;
      InstanceChanged change;
      if (catalog_.Apply(KeyOf(service, id), fields ? &view : nullptr, revision_, &change) != nullptr) {
        changes[{"default", service}].push_back(change);
      }
    }
    catalog_.Advance(revision_);
    watches_.OnChanged(before, changes);
  }
  void Put(const std::string& id, const RecordFields& fields = {}) { Change("web", {{id, fields}}); }
  void Delete(const std::string& id) { Change("web", {{id, std::nullopt}}); }

  std::unique_ptr<TableWatch> Watch(FakeWatchSink& sink, cairn::v1::WatchRequest request = {}) {
    request.set_service("web");
    auto watch = watches_.Add(request, Caller::Anonymous(), "10.0.0.9:4000", &sink);
    EXPECT_TRUE(watch.ok()) << watch.status();
    return *std::move(watch);
  }
  static cairn::v1::WatchRequest After(int64_t revision) {
    cairn::v1::WatchRequest request;
    request.set_after_revision(revision);
    return request;
  }
  static cairn::v1::WatchRequest Healthy() {
    cairn::v1::WatchRequest request;
    request.mutable_selector()->set_only_healthy(true);
    return request;
  }
  // What a client that has everything of the service knows.
  std::map<std::string, std::string> Truth(bool only_healthy = false) {
    std::map<std::string, std::string> truth;
    const CatalogService* service = catalog_.Find("default", "web");
    if (service == nullptr) return truth;
    for (const auto& [id, instance] : service->instances) {
      if (!only_healthy || IsHealthy(instance->shown.state())) truth[id] = instance->encoded;
    }
    return truth;
  }

  FakeLoop loop_;
  Catalog catalog_;
  Answerer answerer_{7, 8};
  std::deque<Kernel::ErrorDone> barriers_;
  uint64_t age_ms_ = 0;
  RegistryWatches watches_{{loop_, [this](Kernel::ErrorDone done) { barriers_.push_back(std::move(done)); },
                            [this] { return age_ms_; }},
                           catalog_,
                           answerer_};
  Revision revision_{1};
};

TEST_F(WatchesTest, BeginsWithTheFullStateThenSendsChanges) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_EQ(sink.resets, 0);
  EXPECT_THAT(sink.known, ElementsAre(Key("a")));
  Put("b");
  Delete("a");
  loop_.RunUntilIdle();
  EXPECT_THAT(sink.known, ElementsAre(Key("b")));
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_EQ(sink.revision, revision_.value());
}

TEST_F(WatchesTest, ALargeGroupGetsAFirstChangeAtOnceAndTheNextOnesAfterARest) {
  std::vector<FakeWatchSink> sinks(100);
  std::vector<std::unique_ptr<TableWatch>> watches;
  watches.reserve(sinks.size());
  for (FakeWatchSink& sink : sinks) watches.push_back(Watch(sink));
  loop_.RunUntilIdle();
  for (const char* id : {"a", "b", "c"}) {
    Put(id);
    loop_.RunUntilIdle();
  }
  EXPECT_THAT(sinks.back().known, ElementsAre(Key("a")));

  // A new watch is served at once, and causes no pass over the others.
  FakeWatchSink newcomer;
  watches.push_back(Watch(newcomer));
  loop_.RunUntilIdle();
  EXPECT_EQ(newcomer.known, Truth());
  EXPECT_THAT(sinks.back().known, ElementsAre(Key("a")));

  loop_.Advance(absl::Milliseconds(11));
  loop_.RunUntilIdle();
  for (const FakeWatchSink& sink : sinks) EXPECT_EQ(sink.known, Truth());

  Put("d");
  watches.clear();  // The group ends while it rests.
  loop_.Advance(absl::Seconds(1));
  loop_.RunUntilIdle();
  EXPECT_EQ(watches_.stats().groups, 0U);
}

TEST_F(WatchesTest, AServiceIsWatchedWithSoManyDifferentSelectorsAtMost) {
  FakeWatchSink sink;
  std::vector<std::unique_ptr<TableWatch>> watches;
  cairn::v1::WatchRequest request;
  for (size_t i = 0; i < registry_limits::kSelectors; ++i) {
    request.mutable_selector()->set_zone(std::to_string(i));
    watches.push_back(Watch(sink, request));
  }
  watches.push_back(Watch(sink, request));  // one that is known
  request.set_service("web");
  request.mutable_selector()->set_zone("another");
  EXPECT_TRUE(
      absl::IsResourceExhausted(watches_.Add(request, Caller::Anonymous(), "10.0.0.9:4000", &sink).status()));
  request.set_service("api");
  EXPECT_TRUE(watches_.Add(request, Caller::Anonymous(), "10.0.0.9:4000", &sink).ok());
}

TEST_F(WatchesTest, TheEndOfADegradationThatStoodWhenTheCatalogWasReadIsTold) {
  watches_.OnRebuilding();
  cairn::v1::WatchRequest request;
  request.mutable_selector()->set_zone("elsewhere");
  FakeWatchSink sink;
  const auto watch = Watch(sink, request);
  const std::string record = RecordOf("web", "a", {.held = true});
  revision_ = Revision(5);
  catalog_.BeginAt(revision_);
  catalog_.Load(KeyOf("web", "a"), record, revision_);
  watches_.OnRebuilt();
  loop_.RunUntilIdle();
  EXPECT_TRUE(sink.degraded);
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_FALSE(sink.degraded);
}

TEST_F(WatchesTest, FullStateOfAServiceThatDoesNotExistIsEmptyAndEnds) {
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_THAT(sink.known, IsEmpty());
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_THAT(sink.known, ElementsAre(Key("a")));
}

TEST_F(WatchesTest, LargeFullStateComesInPartsBelowOneMebibyte) {
  Puts puts;
  for (int i = 0; i < 3000; ++i) {
    puts.push_back({"i" + std::to_string(i), RecordFields{.zone = std::string(1000, 'z')}});
  }
  Change("web", puts);
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  EXPECT_GE(sink.responses, 3);  // each below 1 MiB: the sink looks
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_EQ(sink.known, Truth());
}

TEST_F(WatchesTest, ChangesOfOtherServicesWakeNobody) {
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  const int responses = sink.responses;
  for (int i = 0; i < 100; ++i) Change("db", {{"x" + std::to_string(i), RecordFields()}});
  EXPECT_EQ(loop_.pending_posts(), 0u);
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, responses);
}

TEST_F(WatchesTest, SelectorSendsRemovalWhenAnInstanceMatchesNoMore) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, Healthy());
  loop_.RunUntilIdle();
  Put("a", {.state = INSTANCE_STATE_CRITICAL});
  loop_.RunUntilIdle();
  EXPECT_THAT(sink.known, IsEmpty());
  const int responses = sink.responses;
  Put("a", {.state = INSTANCE_STATE_CRITICAL, .zone = "other"});  // not seen before nor after
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, responses);
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_THAT(sink.known, ElementsAre(Key("a")));
}

TEST_F(WatchesTest, AllHearThatAServiceIsDegradedWhateverTheySelect) {
  Change("web", {{"a", RecordFields{.zone = "north"}}, {"b", RecordFields{.zone = "south"}}});
  cairn::v1::WatchRequest north;
  north.mutable_selector()->set_zone("north");
  FakeWatchSink sink;
  const auto watch = Watch(sink, north);
  loop_.RunUntilIdle();
  EXPECT_FALSE(sink.degraded);
  Put("b", {.zone = "south", .held = true});
  loop_.RunUntilIdle();
  EXPECT_TRUE(sink.degraded);
  EXPECT_THAT(sink.known, ElementsAre(Key("a")));
  loop_.Advance(absl::Minutes(2));
  EXPECT_TRUE(sink.degraded) << "progress says so, too";
  const int responses = sink.responses;
  Put("b", {.zone = "south", .weight = 2, .held = true});
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, responses);
  Put("b", {.zone = "south"});
  loop_.RunUntilIdle();
  EXPECT_FALSE(sink.degraded);
}

TEST_F(WatchesTest, WhatSeveralWatchesAreSentIsEncodedOnce) {
  FakeWatchSink first, second, other;
  const auto watch1 = Watch(first);
  const auto watch2 = Watch(second);
  const auto watch3 = Watch(other, Healthy());
  loop_.RunUntilIdle();
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_EQ(first.last, second.last);
  EXPECT_NE(first.last, other.last);
  EXPECT_EQ(watches_.stats().groups, 2u);
}

TEST_F(WatchesTest, ChangesOfOneBatchAreMergedByInstance) {
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  Change(
      "web",
      {{"a", RecordFields()}, {"a", RecordFields{.zone = "z"}}, {"b", RecordFields()}, {"b", std::nullopt}});
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.changes, 1);
  EXPECT_EQ(sink.known, Truth());
}

TEST_F(WatchesTest, SlowSinkGetsNothingUntilItResumesAndThenHasAll) {
  FakeWatchSink sink;
  sink.takes = false;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, 1);
  for (int i = 0; i < 10; ++i) Put("i" + std::to_string(i));
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, 1);
  EXPECT_EQ(watches_.stats().behind, 1u);
  sink.takes = true;
  watch->Resume();
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.known, Truth());
  EXPECT_EQ(sink.full_states, 1);
}

TEST_F(WatchesTest, SinkLongAwayIsSentTheDifferenceInOneResponse) {
  Put("a");
  Put("b");
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  sink.takes = false;
  Delete("a");
  loop_.RunUntilIdle();
  const int responses = sink.responses;
  for (int i = 0; i < 1000; ++i) {
    Put("c", {.zone = std::to_string(i)});
    loop_.RunUntilIdle();
  }
  Delete("b");
  sink.takes = true;
  watch->Resume();
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, responses + 1);
  EXPECT_EQ(sink.known, Truth());
  EXPECT_EQ(sink.full_states, 1);
}

TEST_F(WatchesTest, GoesOnAfterARevisionWithTheDifferenceAlone) {
  Put("a");
  Put("b");
  FakeWatchSink sink;
  {
    const auto watch = Watch(sink);
    loop_.RunUntilIdle();
  }
  Delete("a");
  Put("c");
  const auto watch = Watch(sink, After(sink.revision));
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.known, Truth());
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_EQ(sink.resets, 0);
}

TEST_F(WatchesTest, GoingOnWhereNothingHasChangedIsConfirmedAtOnce) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, After(revision_.value()));
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, 1);
  EXPECT_EQ(sink.changes, 0);
  EXPECT_EQ(sink.revision, revision_.value());
}

TEST_F(WatchesTest, GoingOnFromBeforeWhatIsKnownIsAFullStateMarkedReset) {
  catalog_.BeginAt(Revision(100));
  revision_ = Revision(100);
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, After(50));
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.resets, 1);
  EXPECT_EQ(sink.known, Truth());
}

TEST_F(WatchesTest, WaitsForARevisionThatThisMemberHasNotReached) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, After(revision_.value() + 1));
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, 0);
  Put("b");
  Put("c");
  loop_.RunUntilIdle();
  EXPECT_THAT(sink.known, ElementsAre(Key("c")));
  EXPECT_EQ(sink.resets, 0);
}

TEST_F(WatchesTest, RevisionThatNobodyHasIsAReset) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, After(1000));
  ASSERT_EQ(barriers_.size(), 1u);
  barriers_[0](ClientError::kOk);
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.resets, 1);
  EXPECT_EQ(sink.known, Truth());
}

TEST_F(WatchesTest, WithoutAQuorumItWaitsForAWhileBeforeItResets) {
  Put("a");
  FakeWatchSink sink;
  const auto watch = Watch(sink, After(1000));
  for (size_t asked = 0; sink.responses == 0; ++asked) {
    ASSERT_EQ(barriers_.size(), asked + 1);
    barriers_[asked](ClientError::kNoLeader);
    loop_.RunUntilIdle();
    if (sink.responses == 0) loop_.Advance(absl::Seconds(1));
  }
  EXPECT_EQ(sink.resets, 1);
  EXPECT_GE(loop_.Now(), registry_limits::kWatchAheadTimeLimit);
}

TEST_F(WatchesTest, IdleWatchesGetProgress) {
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  Change("db", {{"x", RecordFields()}});
  loop_.Advance(registry_limits::kProgressInterval);  // it was sent something in this interval
  EXPECT_EQ(sink.responses, 1);
  loop_.Advance(registry_limits::kProgressInterval);
  EXPECT_EQ(sink.responses, 2);
  EXPECT_EQ(sink.changes, 0);
  EXPECT_EQ(sink.revision, revision_.value());
}

TEST_F(WatchesTest, WhatAllWatchesHaveTakenIsForgotten) {
  FakeWatchSink quick, slow;
  const auto watch = Watch(quick);
  const auto other = Watch(slow);
  loop_.RunUntilIdle();
  slow.takes = false;
  Put("a");
  loop_.RunUntilIdle();
  Put("b");  // the slow one has yet to take it
  loop_.RunUntilIdle();
  const std::weak_ptr<const std::string> second = quick.last;
  Put("c");
  loop_.RunUntilIdle();
  loop_.Advance(registry_limits::kProgressInterval);
  EXPECT_FALSE(second.expired());
  slow.takes = true;
  other->Resume();
  loop_.RunUntilIdle();
  EXPECT_EQ(slow.known, Truth());
  EXPECT_EQ(slow.full_states, 1);
  loop_.Advance(registry_limits::kProgressInterval);
  EXPECT_TRUE(second.expired());
}

TEST_F(WatchesTest, AServiceThatChangesAllTheTimeHoldsUpNoOther) {
  std::vector<FakeWatchSink> sinks(100);
  std::vector<std::unique_ptr<TableWatch>> watches;
  for (FakeWatchSink& sink : sinks) watches.push_back(Watch(sink));
  cairn::v1::WatchRequest of_another;
  of_another.set_service("db");
  FakeWatchSink other;
  const auto watch = watches_.Add(of_another, Caller::Anonymous(), "10.0.0.9:4001", &other);
  ASSERT_TRUE(watch.ok()) << watch.status();
  loop_.RunUntilIdle();
  // More than one turn's work each time.
  for (FakeWatchSink& sink : sinks) sink.on_response = [this] { loop_.Advance(absl::Milliseconds(1)); };
  Put("a");
  Change("db", {{"x", RecordFields()}});
  for (int turn = 0; turn < 100 && other.known.empty(); ++turn) {
    loop_.RunTurn();
    Put("a");
  }
  EXPECT_THAT(other.known, ElementsAre(Key("x")));
}

TEST_F(WatchesTest, TheTimeWithoutALeaderIsToldAndTakenBack) {
  Put("a");
  const auto age_of = [](const FakeWatchSink& sink) {
    cairn::v1::WatchResponse response;
    EXPECT_TRUE(response.ParseFromString(*sink.last));
    return response.header().age_ms();
  };
  FakeWatchSink early, late;
  const auto watch = Watch(early);
  loop_.RunUntilIdle();
  EXPECT_EQ(age_of(early), 0u);
  age_ms_ = 2000;
  const auto other = Watch(late);
  loop_.RunUntilIdle();
  EXPECT_EQ(age_of(late), 2000u) << "though the same was sent before";
  loop_.Advance(registry_limits::kProgressInterval * 2);
  EXPECT_EQ(age_of(early), 2000u);
  age_ms_ = 0;
  loop_.Advance(absl::Seconds(5));  // The interval of progress checks.
  EXPECT_EQ(age_of(early), 0u);
  EXPECT_EQ(age_of(late), 0u);
}

TEST_F(WatchesTest, WatchMayEndItselfAndOthersFromWithinItsSink) {
  FakeWatchSink first, second;
  auto watch1 = Watch(first);
  auto watch2 = Watch(second);
  loop_.RunUntilIdle();
  first.on_response = [&] {
    watch1.reset();
    watch2.reset();
  };
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_EQ(first.responses, 2);
  EXPECT_EQ(second.responses, 1);
  EXPECT_EQ(watches_.stats().watches, 0u);
  EXPECT_EQ(watches_.stats().groups, 0u);
}

TEST_F(WatchesTest, EndAllTellsEverySink) {
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  watches_.EndAll(absl::UnavailableError("over"));
  ASSERT_TRUE(sink.end.has_value());
  EXPECT_TRUE(absl::IsUnavailable(*sink.end));
  Put("a");
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.responses, 0);
}

TEST_F(WatchesTest, CatalogReadAnewIsSentAsTheDifference) {
  Put("a");
  Put("b");
  FakeWatchSink sink;
  const auto watch = Watch(sink);
  loop_.RunUntilIdle();
  watches_.OnRebuilding();
  catalog_.BeginAt(Revision(50));
  revision_ = Revision(50);
  catalog_.Load(KeyOf("web", "b"), RecordOf("web", "b", {.zone = "other"}), Revision(40));
  catalog_.Load(KeyOf("web", "c"), RecordOf("web", "c"), Revision(41));
  FakeWatchSink late;
  const auto waiting = Watch(late);
  loop_.RunUntilIdle();
  EXPECT_EQ(late.responses, 0);
  watches_.OnRebuilt();
  loop_.RunUntilIdle();
  EXPECT_EQ(sink.known, Truth());
  EXPECT_EQ(sink.full_states, 1);
  EXPECT_EQ(late.known, Truth());
}

TEST_F(WatchesTest, ListTellsWhoWatchesAndHowFarTheyAre) {
  cairn::v1::WatchRequest request;
  request.set_client_name("billing");
  FakeWatchSink sink;
  const auto watch = Watch(sink, request);
  loop_.RunUntilIdle();
  sink.takes = false;
  Put("a");
  loop_.RunUntilIdle();
  Put("b");
  loop_.Advance(absl::Seconds(3));
  cairn::v1::SubscribersResponse response;
  watches_.List("default", "web", 10, &response);
  ASSERT_EQ(response.subscribers_size(), 1);
  EXPECT_EQ(response.subscribers(0).client_name(), "billing");
  EXPECT_EQ(response.subscribers(0).peer_address(), "10.0.0.9:4000");
  EXPECT_EQ(response.subscribers(0).member_id(), 8u);
  EXPECT_EQ(response.subscribers(0).revision(), 2);
  EXPECT_EQ(response.subscribers(0).watching_ms(), 3000u);
  response.Clear();
  watches_.List("default", "db", 10, &response);
  EXPECT_EQ(response.subscribers_size(), 0);
}

// Any watch that comes, goes, is slow and goes on ends with what there is.
TEST_F(WatchesTest, AnyWatchEndsWithTheTruth) {
  std::mt19937 random(4711);
  const auto below = [&](uint32_t n) { return random() % n; };
  struct Client {
    FakeWatchSink sink;
    bool only_healthy = false;
    std::unique_ptr<TableWatch> watch;
  };
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 12; ++i) {
    clients.push_back(std::make_unique<Client>());
    clients.back()->only_healthy = i % 2 == 1;
  }
  for (int step = 0; step < 6000; ++step) {
    Client& client = *clients[below(clients.size())];
    switch (below(8)) {
      case 0:
        if (client.watch == nullptr) {
          cairn::v1::WatchRequest request = client.only_healthy ? Healthy() : cairn::v1::WatchRequest();
          request.set_after_revision(client.sink.revision);
          client.watch = Watch(client.sink, request);
        } else if (below(4) == 0) {
          client.watch.reset();
        }
        break;
      case 1:
        client.sink.takes = !client.sink.takes;
        if (client.sink.takes && client.watch != nullptr) client.watch->Resume();
        break;
      case 2:
        loop_.RunTurn();
        break;
      default: {
        const std::string id = "i" + std::to_string(below(6));
        if (below(3) == 0) {
          Delete(id);
        } else {
          const auto state = static_cast<cairn::v1::InstanceState>(1 + below(4));
          Put(id, {.state = state, .zone = std::to_string(step)});
        }
      }
    }
  }
  for (const auto& client : clients) {
    client->sink.takes = true;
    if (client->watch == nullptr) {
      cairn::v1::WatchRequest request = client->only_healthy ? Healthy() : cairn::v1::WatchRequest();
      request.set_after_revision(client->sink.revision);
      client->watch = Watch(client->sink, request);
    }
    client->watch->Resume();
  }
  loop_.RunUntilIdle();
  for (const auto& client : clients) EXPECT_EQ(client->sink.known, Truth(client->only_healthy));
}

}  // namespace
}  // namespace cairn::server
