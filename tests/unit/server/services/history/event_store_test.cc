#include "server/services/history/event_store.h"

#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/services/history/event_search.h"

namespace cairn::server {
namespace {

v1::ServiceEvent EventAt(int64_t revision, int64_t time_ms, const std::string& id = "a",
                         uint32_t healthy = 1) {
  v1::ServiceEvent event;
  event.set_kind(v1::ServiceEvent::KIND_CHANGED);
  event.set_revision(revision);
  event.set_time_ms(time_ms);
  event.set_id(id);
  event.set_address("10.0.0.7");
  event.set_user("ann");
  event.set_cause("no heartbeat for 10 s");
  event.set_healthy(healthy);
  return event;
}

v1::ServiceHistoryResponse HistoryOf(const EventStore& store, const std::string& service, int64_t now_ms,
                                     v1::ServiceHistoryRequest request = {}) {
  request.set_service(service);
  return SearchEvents(store, Catalog(), Visible(), request, now_ms);
}

TEST(EventStoreTest, AFlappingServicePushesOutOnlyItsOwnEvents) {
  EventStore store(1 << 20);
  int64_t revision = 0;
  for (int i = 0; i < 1000; ++i)
    store.Add({"default", "quiet" + std::to_string(i % 10)}, EventAt(++revision, 5));
  for (int i = 0; i < 100'000; ++i) store.Add({"default", "flaps"}, EventAt(++revision, 10 + i));
  EXPECT_LE(store.bytes(), 1U << 20);
  EXPECT_EQ(HistoryOf(store, "quiet3", 200'000).events_size(), 100);
  EXPECT_EQ(HistoryOf(store, "quiet3", 200'000).complete_since_ms(), 0);
  const StoredEvent& oldest = store.services().at({"default", "flaps"}).events.front();
  EXPECT_EQ(HistoryOf(store, "flaps", 200'000).complete_since_ms(), oldest.time_ms - 1);
  EXPECT_EQ(HistoryOf(store, "", 200'000).complete_since_ms(), oldest.time_ms - 1);
}

TEST(EventStoreTest, OfManySmallServicesTheQuietestAreForgotten) {
  EventStore store(1 << 20);
  for (int64_t i = 1; i <= 5000; ++i) {
    store.Add({"default", "job" + std::to_string(i)}, EventAt(2 * i, i * 60'000));
    if (i % 100 == 0) store.Add({"default", "web"}, EventAt(2 * i + 1, i * 60'000));
  }
  constexpr int64_t kNow = int64_t{5001} * 60'000;
  EXPECT_LE(store.bytes(), 1U << 20);
  EXPECT_EQ(HistoryOf(store, "web", kNow).events_size(), 50);
  EXPECT_EQ(HistoryOf(store, "job4900", kNow).events_size(), 1);
  EXPECT_EQ(HistoryOf(store, "job7", kNow).events_size(), 0);
  EXPECT_GE(HistoryOf(store, "job7", kNow).complete_since_ms(), 7 * 60'000);
}

TEST(EventStoreTest, PagesGoBackFromTheNewestEvent) {
  EventStore store(1 << 20);
  for (int64_t i = 1; i <= 5; ++i) store.Add({"default", i % 2 == 0 ? "a" : "b"}, EventAt(i, i));
  std::vector<int64_t> seen;
  v1::ServiceHistoryRequest request;
  request.set_limit(2);
  for (bool more = true; more; request.set_offset(request.offset() + 2)) {
    const v1::ServiceHistoryResponse page = HistoryOf(store, "", 10, request);
    for (const v1::ServiceEvent& event : page.events()) seen.push_back(event.revision());
    more = page.more();
  }
  EXPECT_EQ(seen, (std::vector<int64_t>{4, 5, 2, 3, 1}));
}

TEST(EventStoreTest, TheChartKeepsAShortDipAmongManyEvents) {
  EventStore store(8 << 20);
  for (int64_t i = 1; i <= 20'000; ++i)
    store.Add({"default", "web"}, EventAt(i, i, "a", i == 12'345 ? 0 : 9));
  const v1::ServiceHistoryResponse history = HistoryOf(store, "web", 20'000);
  EXPECT_LE(history.points_size(), 401);
  EXPECT_TRUE(std::ranges::is_sorted(history.points(), {}, &v1::ServiceHealthPoint::time_ms));
  const auto lowest = std::ranges::min_element(history.points(), {}, &v1::ServiceHealthPoint::healthy);
  EXPECT_EQ(lowest->time_ms(), 12'345);
  EXPECT_EQ(history.points().rbegin()->healthy(), 9U);
}

}  // namespace
}  // namespace cairn::server
