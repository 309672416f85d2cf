// Watches and what was before them: where they start, how they fall behind and catch up, progress.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/watch/watch_hub_fixture.h"

namespace cairn::server {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;
using storage::Revision;
using testing::ElementsAre;
using testing::IsEmpty;

// --- Where a watch starts ---

// E14: etcd-io/etcd#20221.
TEST_F(WatchHubTest, ShowsAWatchOfTheFutureNothingOlder) {
  Watch("a", "", 4);
  AskProgress();
  Seen();
  Put("a", "2");
  EXPECT_TRUE(sink_.empty());
  Put("a", "3");
  // From here on a notification takes nobody back before revision 4.
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=-1"));
  Put("a", "4");
  EXPECT_THAT(Seen(), ElementsAre("rev=4 id=0: PUT a@4=4"));
}

TEST_F(WatchHubTest, TellsTheCompactRevisionToAWatchThatStartsBelowIt) {
  store_.Put("a", "1");
  store_.Put("a", "2");
  store_.Compact(Revision(3));
  Watch("a", "", 2);
  Watch("a", "", -4);
  loop_.RunUntilIdle();
  // As in etcd 3.7, the cancellation has a header of revision 0, and a negative start is refused at once.
  EXPECT_THAT(
      Seen(),
      ElementsAre("rev=3 id=0 created", "rev=0 id=0 canceled compact=3",
                  "rev=3 id=-1 created canceled (etcdserver: mvcc: required revision has been compacted)"));
  EXPECT_EQ(hub().stats().watchers, 0u);
}

TEST_F(WatchHubTest, RefusesANegativeStartWhenNothingWasEverCompacted) {
  Watch("a", "", -1);
  EXPECT_THAT(
      Seen(),
      ElementsAre("rev=1 id=-1 created canceled (etcdserver: mvcc: required revision has been compacted)"));
}

// E13: etcd-io/etcd#18089, #19179.
TEST_F(WatchHubTest, ShowsTheDeletionAtTheCompactRevision) {
  store_.Put("a", "1");
  store_.Delete("a");
  store_.Compact(Revision(3));
  Watch("a", "", 3);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=0 created", "rev=3 id=0: DEL a@3"));
}

TEST_F(WatchHubTest, NotesOnePlaceForTheProgressOfAStream) {
  for (int i = 0; i < 10; ++i) {
    Watch("a", "", 1000 + i);
    AskProgress();
    Cancel(i);
  }
  EXPECT_LE(hub().stats().progress_waits, 1u);
}

// --- Falling behind ---

// They may come from the disk, and the loop has more to do.
TEST_F(WatchHubTest, ReadsFormerValuesForNoLongerThanASlice) {
  for (int i = 0; i < 100; ++i) store_.Put("a", absl::StrCat(i));
  store_.on_value_read = [this] { loop_.Advance(absl::Milliseconds(1)); };
  WatchCreateRequest request = Request("a", "", 2);
  request.set_prev_kv(true);
  Create(request);
  loop_.RunTurn();
  EXPECT_LE(store_.values_read(), 3);
  loop_.RunUntilIdle();
  EXPECT_EQ(hub().stats().behind, 0u);
}

TEST_F(WatchHubTest, HoldsEventsBackFromAFullStreamAndJoinsThemLater) {
  Watch("a");
  Seen();
  sink_.SetRoom(1);
  Put("a", "1");
  Put("a", "2");
  Put("b", "x");
  Put("a", "3");
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT a@2=1"));
  EXPECT_EQ(hub().stats().behind, 1u);
  Unblock();
  EXPECT_THAT(Seen(), ElementsAre("rev=5 id=0: PUT a@3=2 PUT a@5=3"));
  EXPECT_EQ(hub().stats().behind, 0u);
  EXPECT_EQ(store_.scans(), 0);  // all of it from the ring
  Put("a", "4");
  EXPECT_THAT(Seen(), ElementsAre("rev=6 id=0: PUT a@6=4"));
}

TEST_F(WatchHubTest, DoesNotDelayOthersBehindAFullStream) {
  FakeSink full;
  const WatchStreamId slow = hub().OpenStream(Caller::Anonymous(), &full);
  WatchRequest request;
  request.mutable_create_request()->set_key("a");
  hub().Handle(slow, request);
  full.SetRoom(0);
  Watch("a");
  Seen();
  Put("a", "1");
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT a@2=1"));
  EXPECT_EQ(full.Take().size(), 1u);  // created, no more
  hub().CloseStream(slow);
}

TEST_F(WatchHubTest, TheRingIsLargeOnlyWhileAWatcherIsBehind) {
  const std::string value(100'000, 'v');
  Watch("a");
  for (int i = 0; i < 30; ++i) Put("a", value);
  EXPECT_LE(hub().stats().ring_bytes, 1u << 20);
  sink_.SetRoom(0);
  for (int i = 0; i < 30; ++i) Put("a", value);
  EXPECT_GT(hub().stats().ring_bytes, 30 * value.size());
  Unblock();
  loop_.RunUntilIdle();
  EXPECT_EQ(hub().stats().behind, 0u);
  EXPECT_EQ(store_.scans(), 0);
  Put("a", value);
  EXPECT_LE(hub().stats().ring_bytes, 1u << 20);
}

TEST_F(WatchHubTest, ReadsTheStoreForAWatcherThatFellOutOfTheRing) {
  options_.ring_bytes = 1;
  Watch("a");
  Seen();
  sink_.SetRoom(0);
  for (int i = 0; i < 5; ++i) Put("a", absl::StrCat(i));
  Unblock();
  EXPECT_GT(store_.scans(), 0);
  EXPECT_THAT(Seen(), ElementsAre("rev=6 id=0: PUT a@2=0 PUT a@3=1 PUT a@4=2 PUT a@5=3 PUT a@6=4"));
}

TEST_F(WatchHubTest, WaitsForAColdStore) {
  for (int i = 0; i < 3; ++i) store_.Put("a", absl::StrCat(i));
  store_.MakeScansCold(2);
  Watch("a", "", 2);
  loop_.RunUntilIdle();
  EXPECT_EQ(store_.scans(), 3);
  EXPECT_THAT(Seen(), ElementsAre("rev=4 id=0 created", "rev=4 id=0: PUT a@2=0 PUT a@3=1 PUT a@4=2"));
}

TEST_F(WatchHubTest, ScansTheStoreOnceForWatchersThatStandTogether) {
  for (int i = 0; i < 50; ++i) store_.Put("a", absl::StrCat(i));
  for (int i = 0; i < 20; ++i) Watch("a", "", 2 + i);
  for (int i = 0; i < 20; ++i) Watch(absl::StrCat("other", i), "", 2);
  loop_.RunUntilIdle();
  EXPECT_EQ(hub().stats().behind, 0u);
  EXPECT_EQ(store_.scans(), 1);
}

TEST_F(WatchHubTest, CatchesUpInSlicesWhileNewEventsWait) {
  options_.max_catch_up_revisions = 10;
  for (int i = 0; i < 25; ++i) store_.Put("a", absl::StrCat(i));
  Watch("a", "", 2);
  Seen();
  loop_.RunTurn();
  EXPECT_EQ(sink_.Take().at(0).events_size(), 10);
  Put("a", "new");
  EXPECT_TRUE(sink_.empty());  // in order: the new one has to wait
  loop_.RunUntilIdle();
  const auto rest = sink_.Take();
  ASSERT_EQ(rest.size(), 3u);
  EXPECT_EQ(rest[0].events_size(), 10);
  EXPECT_EQ(rest[1].events_size(), 5);
  EXPECT_EQ(Show(rest[2]), "rev=27 id=0: PUT a@27=new");
}

// cairn snapshot restore --keep-watches
TEST_F(WatchHubTest, CrossesTheRevisionsThatARestoreLeftOutInOneSlice) {
  store_.Put("a", "1");
  store_.GoOnFrom(Revision(22'000'000'000'000));
  Watch("a", "", 2);
  Seen();
  loop_.RunTurn();
  EXPECT_THAT(Seen(), ElementsAre("rev=22000000000000 id=0: PUT a@2=1"));
  EXPECT_EQ(hub().stats().behind, 0u);
  EXPECT_EQ(store_.scans(), 1);
  Put("a", "2");
  EXPECT_THAT(Seen(), ElementsAre("rev=22000000000001 id=0: PUT a@22000000000001=2"));
}

TEST_F(WatchHubTest, BoundsTheBytesOfAResponseAtTheBordersOfRevisions) {
  options_.max_response_bytes = 1000;
  for (int i = 0; i < 3; ++i) {
    store_.Write(
        {{.key = "a", .value = std::string(300, 'x')}, {.key = "b", .value = std::string(300, 'x')}});
  }
  Watch("a", "z", 2);
  sink_.Take();
  loop_.RunUntilIdle();
  const auto responses = sink_.Take();
  ASSERT_EQ(responses.size(), 3u);
  for (const WatchResponse& response : responses) EXPECT_EQ(response.events_size(), 2);
}

TEST_F(WatchHubTest, CancelsAWatcherThatCompactionOvertook) {
  options_.ring_bytes = 1;
  Watch("a");
  Seen();
  sink_.SetRoom(0);
  for (int i = 0; i < 5; ++i) Put("a", absl::StrCat(i));
  Compact(5);
  loop_.RunUntilIdle();
  EXPECT_TRUE(sink_.empty());  // it still takes nothing
  Unblock();
  EXPECT_THAT(Seen(), ElementsAre("rev=0 id=0 canceled compact=5"));
  EXPECT_EQ(hub().stats().watchers, 0u);
}

TEST_F(WatchHubTest, CancelsAWatcherOvertakenInTheMiddleOfItsHistory) {
  options_.max_catch_up_revisions = 2;
  for (int i = 0; i < 6; ++i) store_.Put("a", absl::StrCat(i));
  Watch("a", "", 2);
  loop_.RunTurn();
  EXPECT_THAT(Seen(), ElementsAre("rev=7 id=0 created", "rev=7 id=0: PUT a@2=0 PUT a@3=1"));
  Compact(6);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=0 id=0 canceled compact=6"));
}

TEST_F(WatchHubTest, LetsCompactionPassAWatcherThatTheRingStillServes) {
  Watch("a");
  Seen();
  sink_.SetRoom(0);
  for (int i = 0; i < 3; ++i) Put("a", absl::StrCat(i));
  Compact(4);
  Unblock();
  EXPECT_THAT(Seen(), ElementsAre("rev=4 id=0: PUT a@2=0 PUT a@3=1 PUT a@4=2"));
}

TEST_F(WatchHubTest, KeepsASyncedWatcherThroughCompaction) {
  Watch("a");
  Put("a", "1");
  Put("a", "2");
  Compact(3);
  Seen();
  loop_.RunUntilIdle();
  Put("a", "3");
  EXPECT_THAT(Seen(), ElementsAre("rev=4 id=0: PUT a@4=3"));
}

TEST_F(WatchHubTest, EndsTheStreamWithTheReasonWhenTheStoreCannotBeRead) {
  store_.Put("a", "1");
  store_.FailScans(absl::DataLossError("bad block"));
  Watch("a", "", 2);
  Watch("b", "", 2);
  Seen();
  loop_.RunUntilIdle();
  EXPECT_EQ(hub().stats().streams, 1u) << "whoever comes back at once finds the same";
  loop_.Advance(absl::Seconds(1));
  EXPECT_THAT(Seen(), IsEmpty());
  EXPECT_EQ(sink_.ended_with(),
            "etcdserver: cannot read the events from revision 2 on: bad block; watch at another member");
  EXPECT_EQ(hub().stats().streams, 0u);
  EXPECT_EQ(hub().stats().watchers, 0u);
}

// --- Another state takes the place of this one: E10 (etcd-io/etcd#15271). ---

TEST_F(WatchHubTest, GoesOnFromTheEventsOfTheStoreThatReplacesItsOwn) {
  Put("a", "0");
  Watch("a");
  Watch("a", "", 6);
  Seen();
  FakeStore other = store_;
  for (int i = 3; i <= 6; ++i) other.Put("a", absl::StrCat(i));
  hub().OnStoreReplaced(other);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre("rev=6 id=0: PUT a@3=3 PUT a@4=4 PUT a@5=5 PUT a@6=6",
                                                    "rev=6 id=1: PUT a@6=6"));
  EXPECT_EQ(store_.scans(), 0);
  std::vector<storage::RevisionEvents> next;
  next.push_back(other.Put("a", "7"));
  hub().OnApplied(std::move(next));
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre("rev=7 id=0: PUT a@7=7", "rev=7 id=1: PUT a@7=7"));
}

TEST_F(WatchHubTest, CancelsAWatchWhoseEventsTheNewStoreHasCompacted) {
  Put("a", "0");
  Watch("a");
  Watch("a", "", 9);  // begins behind what is compacted: nothing of it is missing
  Seen();
  FakeStore other = store_;
  for (int i = 3; i <= 6; ++i) other.Put("a", absl::StrCat(i));
  other.Compact(Revision(5));
  hub().OnStoreReplaced(other);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=0 id=0 canceled compact=5"));
}

TEST_F(WatchHubTest, AWatchThatWaitsForTheFormerStoreAsksTheNewOne) {
  for (int i = 2; i <= 4; ++i) store_.Put("a", absl::StrCat(i));
  Watch("a", "", 2);
  store_.MakeScansCold(1);
  loop_.RunTurn();  // the scan has begun; its answer is on its way
  Seen();
  FakeStore other = store_;
  other.Put("a", "5");
  hub().OnStoreReplaced(other);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=5 id=0: PUT a@2=2 PUT a@3=3 PUT a@4=4 PUT a@5=5"));
  EXPECT_EQ(other.scans(), store_.scans() + 1);
}

TEST_F(WatchHubTest, OutOfServiceItEndsStreamsAndNewOnesAfterAMoment) {
  Watch("a");
  Watch("a", "", 9);
  AskProgress();
  Seen();
  hub().SetOutOfService("the state is wrong");
  EXPECT_EQ(sink_.ended_with(), "the state is wrong");
  EXPECT_EQ(hub().stats().streams, 0u);

  FakeSink late;
  stream_ = hub().OpenStream(Caller::Anonymous(), &late);
  Watch("b");
  Put("b", "1");
  loop_.Advance(absl::Milliseconds(99));
  EXPECT_EQ(late.ended_with(), "");
  hub().SetOutOfService("");  // what it asked for has not been heard
  loop_.Advance(absl::Milliseconds(1));
  EXPECT_EQ(late.ended_with(), "the state is wrong");
  EXPECT_TRUE(late.empty());

  stream_ = 0;
  Watch("b", "", 2);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0 created", "rev=2 id=0: PUT b@2=1"));
}

// --- Progress ---

TEST_F(WatchHubTest, AnswersAProgressRequestAtOnceWhenAllIsSent) {
  Watch("a");
  Put("b", "1");
  Seen();
  AskProgress();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=-1"));
}

// E11: etcd-io/etcd#15220.
TEST_F(WatchHubTest, PromisesProgressOnlyAfterTheEvents) {
  store_.Put("a", "1");
  Watch("a", "", 2);
  AskProgress();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0 created"));
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT a@2=1", "rev=2 id=-1"));

  sink_.SetRoom(0);
  Put("a", "2");
  AskProgress();
  AskProgress();
  loop_.RunUntilIdle();
  EXPECT_TRUE(sink_.empty());
  Unblock();
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=0: PUT a@3=2", "rev=3 id=-1"));
}

TEST_F(WatchHubTest, AnswersAWaitingProgressRequestWhenTheLastStragglerIsCancelled) {
  Watch("a", "", 100);
  AskProgress();
  Seen();
  Cancel(0);
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=0 canceled", "rev=1 id=-1"));
}

TEST_F(WatchHubTest, NotifiesPeriodicallyByTheWatchersId) {
  WatchCreateRequest request = Request("a");
  Create(request);
  request.set_progress_notify(true);
  Create(request);
  Seen();
  loop_.Advance(absl::Minutes(10) - absl::Seconds(1));
  EXPECT_TRUE(sink_.empty());
  loop_.Advance(absl::Minutes(1) + absl::Seconds(1));  // the interval and a tenth
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=1"));
  Put("a", "1");
  Seen();
  loop_.Advance(absl::Minutes(11));
  EXPECT_THAT(Seen(), IsEmpty());  // skipped once: events were sent
  loop_.Advance(absl::Minutes(11));
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=1"));
  Cancel(1);
  Seen();
  loop_.Advance(absl::Minutes(60));
  EXPECT_TRUE(sink_.empty());
  EXPECT_EQ(loop_.pending_timers(), 0u);
}

TEST_F(WatchHubTest, DoesNotNotifyAWatcherThatIsBehindOrOfTheFuture) {
  WatchCreateRequest request = Request("a");
  request.set_progress_notify(true);
  Create(request);
  request.set_start_revision(50);
  Create(request);
  Seen();
  sink_.SetRoom(0);
  Put("a", "1");
  loop_.Advance(absl::Minutes(11));
  EXPECT_TRUE(sink_.empty());
  Unblock();
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT a@2=1"));
  loop_.Advance(absl::Minutes(22));
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0"));  // the other begins at revision 50
}

}  // namespace
}  // namespace cairn::server
