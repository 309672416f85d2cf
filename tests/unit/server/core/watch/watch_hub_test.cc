#include "server/core/watch/watch_hub.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/watch/watch_hub_fixture.h"

namespace cairn::server {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using storage::Revision;
using testing::ElementsAre;

// --- Creating and cancelling ---

TEST_F(WatchHubTest, AnswersCreatedBeforeAnyEventWithTheCurrentRevision) {
  store_.Put("a", "1");
  store_.Put("a", "2");
  Watch("a", "", 2);
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=0 created"));
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=0: PUT a@2=1 PUT a@3=2"));
}

TEST_F(WatchHubTest, FillsEveryFieldOfTheHeader) {
  Watch("a");
  const auto created = sink_.Take();
  ASSERT_EQ(created.size(), 1u);
  EXPECT_EQ(created[0].header().cluster_id(), 0xfedcba9876543210);
  EXPECT_EQ(created[0].header().member_id(), 77u);
  EXPECT_EQ(created[0].header().revision(), 1);
  EXPECT_EQ(created[0].header().raft_term(), 3u);
  term_ = raft::Term(9);
  Put("a", "x");
  const auto events = sink_.Take();
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(events[0].header().raft_term(), 9u);
}

TEST_F(WatchHubTest, NumbersWatchesOfAStreamFromZeroAndSkipsIdsInUse) {
  Watch("a");
  WatchCreateRequest chosen = Request("a");
  chosen.set_watch_id(1);
  Create(chosen);
  Watch("a");
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=0 created", "rev=1 id=1 created", "rev=1 id=2 created"));
}

TEST_F(WatchHubTest, RefusesAnIdInUse) {
  WatchCreateRequest chosen = Request("a");
  chosen.set_watch_id(7);
  Create(chosen);
  Create(chosen);
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=7 created",
                                  "rev=1 id=-1 created canceled (mvcc: duplicate watch ID provided on the "
                                  "WatchStream)"));
  Cancel(7);
  Create(chosen);
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=7 canceled", "rev=1 id=7 created"));
}

TEST_F(WatchHubTest, RefusesAnEmptyRange) {
  Watch("b", "b");
  Watch("b", "a");
  const std::string refused = "rev=1 id=-1 created canceled (mvcc: watcher range is empty)";
  EXPECT_THAT(Seen(), ElementsAre(refused, refused));
  EXPECT_EQ(hub().stats().watchers, 0u);
}

TEST_F(WatchHubTest, RefusesWatchersAboveTheLimits) {
  options_.max_watchers_per_stream = 1;
  options_.max_watchers = 2;
  Watch("a");
  Watch("a");
  FakeSink other;
  const WatchStreamId second = hub().OpenStream(Caller::Anonymous(), &other);
  FakeSink third_sink;
  const WatchStreamId third = hub().OpenStream(Caller::Anonymous(), &third_sink);
  WatchRequest request;
  request.mutable_create_request()->set_key("a");
  hub().Handle(second, request);
  hub().Handle(third, request);
  EXPECT_THAT(Seen(),
              ElementsAre("rev=1 id=0 created",
                          "rev=1 id=-1 created canceled (etcdserver: too many watches on one stream (limit "
                          "1): open another stream)"));
  EXPECT_EQ(Show(other.Take().at(0)), "rev=1 id=0 created");
  EXPECT_EQ(Show(third_sink.Take().at(0)),
            "rev=1 id=-1 created canceled (etcdserver: too many watches on this member (limit 2): use "
            "another member)");
  hub().CloseStream(second);
  hub().Handle(third, request);
  EXPECT_EQ(Show(third_sink.Take().at(0)), "rev=1 id=0 created");
  hub().CloseStream(third);
}

TEST_F(WatchHubTest, CancelsOnRequestAndSendsNothingAfterwards) {
  Watch("a");
  Cancel(0);
  Put("a", "1");
  EXPECT_THAT(Seen(), ElementsAre("rev=1 id=0 created", "rev=1 id=0 canceled"));
}

TEST_F(WatchHubTest, LeavesTheCancelOfAnUnknownIdUnanswered) {
  Cancel(5);
  hub().Handle(stream(), WatchRequest());
  EXPECT_TRUE(sink_.empty());
}

TEST_F(WatchHubTest, ForgetsAClosedStreamInEveryState) {
  store_.Put("a", "1");
  Watch("a");         // synced
  Watch("a", "", 2);  // ready
  sink_.SetRoom(0);
  Watch("a", "", 2);  // blocked
  WatchCreateRequest notify = Request("b", "", 99);
  notify.set_progress_notify(true);
  Create(notify);
  AskProgress();
  hub().CloseStream(stream());
  sink_.Take();
  Put("a", "2");
  loop_.Advance(absl::Hours(1));
  EXPECT_TRUE(sink_.empty());
  const WatchHubStats stats = hub().stats();
  EXPECT_EQ(stats.streams + stats.watchers + stats.behind, 0u);
  EXPECT_EQ(loop_.pending_timers(), 0u);
}

// --- What a watcher gets ---

TEST_F(WatchHubTest, MatchesSingleKeysRangesAndOpenRanges) {
  Watch("b");            // 0
  Watch("a", "c");       // 1
  Watch("b", kFromKey);  // 2
  Watch("", kFromKey);   // 3: everything
  Watch("c", "d");       // 4
  Watch("");             // 5: the key "\0" alone
  sink_.Take();
  Put("b", "1");
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT b@2=1", "rev=2 id=3: PUT b@2=1", "rev=2 id=1: PUT b@2=1",
                                  "rev=2 id=2: PUT b@2=1"));
  Put("c", "1");
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=3: PUT c@3=1", "rev=3 id=2: PUT c@3=1", "rev=3 id=4: PUT c@3=1"));
  Put(kFromKey, "1");
  EXPECT_EQ(Seen().size(), 2u);  // 3 and 5
}

TEST_F(WatchHubTest, KeepsTheEventsOfARevisionTogether) {
  Watch("a", "z");
  Seen();
  Apply(store_.Write({{.key = "x", .value = "1"}, {.key = "a", .value = "2"}, {.key = "zz", .value = "3"}}));
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=0: PUT x@2=1 PUT a@2=2"));
}

TEST_F(WatchHubTest, FiltersPutsAndDeletesAndSendsNothingWhenAllIsFiltered) {
  WatchCreateRequest request = Request("a");
  request.add_filters(WatchCreateRequest::NOPUT);
  Create(request);  // 0
  request.set_filters(0, WatchCreateRequest::NODELETE);
  Create(request);  // 1
  request.add_filters(WatchCreateRequest::NOPUT);
  Create(request);  // 2
  Seen();
  Put("a", "1");
  EXPECT_THAT(Seen(), ElementsAre("rev=2 id=1: PUT a@2=1"));
  Delete("a");
  EXPECT_THAT(Seen(), ElementsAre("rev=3 id=0: DEL a@3"));
}

TEST_F(WatchHubTest, SendsThePreviousValueWhereAskedAndReadsItOnce) {
  Put("a", "1");
  WatchCreateRequest request = Request("a");
  request.set_prev_kv(true);
  Create(request);
  Create(request);
  request.set_range_end("b");
  Create(request);
  Watch("a");
  Seen();
  Put("a", "2");
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre("rev=3 id=0: PUT a@3=2<1", "rev=3 id=1: PUT a@3=2<1",
                                                    "rev=3 id=2: PUT a@3=2<1", "rev=3 id=3: PUT a@3=2"));
  EXPECT_EQ(store_.values_read(), 1);
  Delete("a");
  EXPECT_THAT(Seen(), testing::Contains("rev=4 id=0: DEL a@4<2"));
  Put("a", "3");
  EXPECT_THAT(Seen(), testing::Contains("rev=5 id=0: PUT a@5=3"));  // a fresh key has none
}

TEST_F(WatchHubTest, LeavesOutAPreviousValueThatIsCompacted) {
  store_.Put("a", "1");
  store_.Put("a", "2");
  store_.Put("a", "3");
  store_.Compact(Revision(3));
  WatchCreateRequest request = Request("a", "", 3);
  request.set_prev_kv(true);
  Create(request);
  loop_.RunUntilIdle();
  EXPECT_THAT(Seen(), ElementsAre("rev=4 id=0 created", "rev=4 id=0: PUT a@3=2 PUT a@4=3<2"));
}

TEST_F(WatchHubTest, SharesTheBytesAmongWatchersOfTheSameRange) {
  FakeSink other;
  const WatchStreamId second = hub().OpenStream(Caller::Anonymous(), &other);
  WatchRequest request;
  request.mutable_create_request()->set_key("a");
  hub().Handle(second, request);
  Watch("a");
  Watch("a");
  Seen();
  other.Take();
  Put("a", "1");
  ASSERT_EQ(sink_.tails().size(), 2u);
  ASSERT_EQ(other.tails().size(), 1u);
  EXPECT_EQ(sink_.tails()[0], sink_.tails()[1]);
  EXPECT_EQ(sink_.tails()[0], other.tails()[0]);
  hub().CloseStream(second);
}

TEST_F(WatchHubTest, SplitsALargeRevisionOnlyWhereFragmentsWereAsked) {
  options_.max_fragment_bytes = 1000;
  WatchCreateRequest request = Request("a", "z");
  Create(request);
  request.set_fragment(true);
  Create(request);
  Seen();
  const std::string value(400, 'x');
  std::vector<FakeStore::Change> changes;
  for (const char* key : {"a", "b", "c", "d", "e"}) changes.push_back({.key = key, .value = value});
  // Also when the stream is full after the first part: the parts of a response stay together.
  sink_.SetRoom(2);
  Apply(store_.Write(changes));
  EXPECT_THAT(
      Seen(),
      ElementsAre("rev=2 id=0: PUT a@2=xxxxxxxx PUT b@2=xxxxxxxx PUT c@2=xxxxxxxx PUT d@2=xxxxxxxx "
                  "PUT e@2=xxxxxxxx",
                  "rev=2 id=1 fragment: PUT a@2=xxxxxxxx PUT b@2=xxxxxxxx",
                  "rev=2 id=1 fragment: PUT c@2=xxxxxxxx PUT d@2=xxxxxxxx", "rev=2 id=1: PUT e@2=xxxxxxxx"));
}

TEST_F(WatchHubTest, LongKeysAreLimitedInAll) {
  options_.max_long_bytes = 10'000;
  Watch(std::string(8'000, 'a'));
  Watch(std::string(8'000, 'b'));
  Cancel(0);
  Watch(std::string(8'000, 'b'));
  const std::vector<std::string> seen = Seen();
  ASSERT_EQ(seen.size(), 4u);
  EXPECT_NE(seen[1].find("too many bytes"), std::string::npos);
  EXPECT_EQ(seen[3], "rev=1 id=1 created");
}

}  // namespace
}  // namespace cairn::server
