// What watchers get of a revision with a tail.
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/server/core/watch/watch_hub_fixture.h"

namespace cairn::server {
namespace {

class LargeResponseTest : public WatchHubTest {
 protected:
  // Writes the keys from k10000 to k19999 in revision 2.
  LargeResponseTest() {
    for (int i = 10'000; i < 20'000; ++i) changes_.push_back({absl::StrCat("k", i), false, "old"});
    store_.Write(changes_);
    for (FakeStore::Change& change : changes_) change.is_delete = true;
    options_.max_fragment_bytes = 50'000;
  }
  void DeleteAll() {
    Seen();
    Apply(store_.WriteWithTail(changes_));
    loop_.RunUntilIdle();
  }

  std::vector<FakeStore::Change> changes_;
};

TEST_F(LargeResponseTest, AllEventsComeInOneResponseOrInItsFragments) {
  etcdserverpb::WatchCreateRequest request = Request("k", "l");
  Create(request);
  request.set_fragment(true);
  request.set_prev_kv(true);
  Create(request);
  DeleteAll();
  size_t events[2] = {};
  for (const etcdserverpb::WatchResponse& response : sink_.Take()) {
    const bool has_wishes = response.watch_id() == 1;
    size_t& count = events[response.watch_id()];
    for (const mvccpb::Event& event : response.events()) {
      ASSERT_EQ(event.kv().key(), changes_.at(count++).key);
      ASSERT_EQ(event.prev_kv().value(), has_wishes ? "old" : "");
    }
    EXPECT_EQ(response.fragment(), count < changes_.size());
    EXPECT_EQ(response.ByteSizeLong() <= options_.max_fragment_bytes, has_wishes);
  }
  EXPECT_THAT(events, testing::Each(changes_.size()));
}

TEST_F(LargeResponseTest, AWatcherThatIsBehindGetsTheRevisionsAroundItInOrder) {
  Watch("k15000");
  sink_.SetRoom(0);
  Put("k15000", "before");
  DeleteAll();
  Put("k15000", "after");
  Unblock();
  std::vector<int64_t> revisions;
  for (const etcdserverpb::WatchResponse& response : sink_.Take()) {
    for (const mvccpb::Event& event : response.events()) revisions.push_back(event.kv().mod_revision());
  }
  EXPECT_THAT(revisions, testing::ElementsAre(3, 4, 5));
}

TEST_F(LargeResponseTest, WithoutMemoryOnlyTheLargeWatchIsToldToReadAgain) {
  options_.spare_memory = [] { return uint64_t{0}; };
  Watch("k", "l");
  Watch("k15000");
  DeleteAll();
  EXPECT_THAT(Seen(), testing::ElementsAre("rev=3 id=1: DEL k15000@3",
                                           testing::StartsWith("rev=0 id=0 canceled compact=4 (cairn: ")));
}

}  // namespace
}  // namespace cairn::server
