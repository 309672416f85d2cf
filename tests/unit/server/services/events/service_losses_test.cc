#include "server/services/events/service_losses.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "tests/unit/server/services/registry/registry_fixture.h"

namespace cairn::server {
namespace {

// An instance that a test does not put into the catalog counts as removed.
class ServiceLossesTest : public testing::Test {
 protected:
  void Tell(v1::ServiceEvent::Kind kind, const std::string& id, v1::InstanceState state, bool is_automatic) {
    v1::Event event;
    event.set_automatic(is_automatic);
    event.set_is_failure(state == v1::INSTANCE_STATE_CRITICAL && kind == v1::ServiceEvent::KIND_CHANGED);
    event.set_is_surely_unplanned(is_surely_unplanned_);
    v1::ServiceEvent& change = *event.mutable_service();
    change.set_namespace_("default");
    change.set_service("Web");
    change.set_id(id);
    change.set_kind(kind);
    change.set_state(state);
    change.set_previous_state(std::exchange(states_[id], state));
    change.set_healthy(static_cast<uint32_t>(std::ranges::count_if(
        states_, [](const auto& each) { return each.second == v1::INSTANCE_STATE_PASSING; })));
    event.set_is_taken_out(state == v1::INSTANCE_STATE_DRAINING);
    losses_.OnInstanceEvent(event, now_ms_);
  }
  void Crash(const std::string& id) {
    Tell(v1::ServiceEvent::KIND_CHANGED, id, v1::INSTANCE_STATE_CRITICAL, true);
    Tell(v1::ServiceEvent::KIND_REMOVED, id, v1::INSTANCE_STATE_UNSPECIFIED, true);
  }
  void Start(const std::string& id) {
    Tell(v1::ServiceEvent::KIND_REGISTERED, id, v1::INSTANCE_STATE_PASSING, false);
  }
  void Stop(const std::string& id) {
    Tell(v1::ServiceEvent::KIND_REMOVED, id, v1::INSTANCE_STATE_UNSPECIFIED, false);
  }
  // Returns the losses that count after that time.
  uint32_t LostAfter(int64_t seconds) {
    now_ms_ += 1000 * seconds;
    const auto failing =
        losses_.Judge(catalog_, [this](const ServiceName&) { return is_watched_; }, now_ms_).failing;
    return failing.empty() ? 0 : failing.at(0).lost;
  }

  std::map<std::string, v1::InstanceState> states_;
  Catalog catalog_;
  ServiceLosses losses_;
  int64_t now_ms_ = 1'800'000'000'000;
  bool is_watched_ = false;
  bool is_surely_unplanned_ = false;
};

TEST_F(ServiceLossesTest, ADeadServiceCountsForAsLongAsItIsWatched) {
  Crash("a");
  Crash("b");
  EXPECT_EQ(LostAfter(1), 0U);
  is_watched_ = true;
  EXPECT_EQ(LostAfter(3600), 2U);
  EXPECT_EQ(LostAfter(int64_t{72} * 3600), 2U);
  is_watched_ = false;
  EXPECT_EQ(LostAfter(10), 2U);
  EXPECT_EQ(LostAfter(30), 0U);
  EXPECT_FALSE(losses_.empty());
  LostAfter(int64_t{24} * 3600);
  EXPECT_TRUE(losses_.empty());
}

TEST_F(ServiceLossesTest, OnlySteadyLookupsShowACaller) {
  Crash("a");
  LostAfter(1);
  const auto lost_after_lookups = [this](int count, int64_t pause_s) {
    uint32_t lost = 0;
    for (int each = 0; each < count; ++each) {
      losses_.OnLookup("default", "web", now_ms_);
      lost = LostAfter(pause_s);
    }
    return lost;
  };
  EXPECT_EQ(lost_after_lookups(3, 6), 0U);
  EXPECT_EQ(LostAfter(600), 0U);
  EXPECT_EQ(lost_after_lookups(20, 30), 1U);
  EXPECT_EQ(LostAfter(90), 0U);
  EXPECT_EQ(LostAfter(600), 0U);
  // A person who looks often is gone before an alert's minute has passed.
  lost_after_lookups(5, 3);
  EXPECT_EQ(LostAfter(45), 0U);
}

TEST_F(ServiceLossesTest, TheCrashOfAClientThatAlwaysDeregistersCountsForAnHour) {
  is_surely_unplanned_ = true;
  Crash("a");
  EXPECT_EQ(LostAfter(3500), 1U);
  EXPECT_EQ(LostAfter(200), 0U);
}

TEST_F(ServiceLossesTest, AStartThatNeverSucceedsCountsLateAndOnlyForCallers) {
  catalog_.BeginAt(storage::Revision(1));
  catalog_.Load(KeyOf("Web", "new"), RecordOf("Web", "new", {.state = v1::INSTANCE_STATE_CRITICAL}),
                storage::Revision(1));
  Tell(v1::ServiceEvent::KIND_REGISTERED, "new", v1::INSTANCE_STATE_CRITICAL, false);
  is_watched_ = true;
  EXPECT_EQ(LostAfter(290), 0U);
  EXPECT_EQ(LostAfter(20), 1U);
  is_watched_ = false;
  EXPECT_EQ(LostAfter(60), 0U);
  is_watched_ = true;
  catalog_.Load(KeyOf("Web", "old"), RecordOf("Web", "old"), storage::Revision(1));
  EXPECT_EQ(LostAfter(1), 0U);
}

TEST_F(ServiceLossesTest, ASuccessorOrADeregistrationEndsALoss) {
  is_watched_ = true;
  for (const char* id : {"a", "b", "c"}) Crash(id);
  Tell(v1::ServiceEvent::KIND_REGISTERED, "new", v1::INSTANCE_STATE_STARTING, false);
  Tell(v1::ServiceEvent::KIND_REMOVED, "new", v1::INSTANCE_STATE_UNSPECIFIED, false);
  EXPECT_EQ(LostAfter(1), 3U);
  Tell(v1::ServiceEvent::KIND_REMOVED, "c", v1::INSTANCE_STATE_UNSPECIFIED, false);
  EXPECT_EQ(LostAfter(1), 2U);
  Tell(v1::ServiceEvent::KIND_REGISTERED, "new", v1::INSTANCE_STATE_PASSING, false);
  EXPECT_EQ(LostAfter(1), 1U);
}

TEST_F(ServiceLossesTest, TheRestartOfASurvivorEndsNoLoss) {
  is_watched_ = true;
  for (const char* id : {"a", "b", "c", "d", "e"}) Start(id);
  for (const char* id : {"a", "b", "c"}) Crash(id);
  Stop("d");
  Start("d2");
  EXPECT_EQ(LostAfter(1), 3U);
  Start("f");
  EXPECT_EQ(LostAfter(1), 2U);
}

TEST_F(ServiceLossesTest, ASuccessorThatLeavesAtOnceEndsNoLoss) {
  is_watched_ = true;
  for (const char* id : {"a", "b"}) Crash(id);
  Start("c");
  Stop("c");
  EXPECT_EQ(LostAfter(1), 2U);
  for (const char* id : {"c", "d"}) Start(id);
  EXPECT_EQ(LostAfter(20), 0U);
  for (const char* id : {"c", "d"}) Stop(id);
  EXPECT_EQ(LostAfter(1), 0U);
}

TEST_F(ServiceLossesTest, AReplayEndsTheLossesThatWereDrainedOrHadGrownOld) {
  is_watched_ = true;
  Tell(v1::ServiceEvent::KIND_CHANGED, "a", v1::INSTANCE_STATE_CRITICAL, true);
  Tell(v1::ServiceEvent::KIND_CHANGED, "a", v1::INSTANCE_STATE_DRAINING, false);
  Tell(v1::ServiceEvent::KIND_REMOVED, "a", v1::INSTANCE_STATE_UNSPECIFIED, true);
  EXPECT_EQ(LostAfter(1), 0U);
  Start("d");
  for (const char* id : {"b", "c"}) Crash(id);
  now_ms_ += 3'600'000;
  Stop("d");
  EXPECT_EQ(LostAfter(1), 0U);
}

TEST_F(ServiceLossesTest, AFloodEndsNoLossThatTheRegistryHasRemoved) {
  is_watched_ = true;
  Start("c");
  for (const char* id : {"a", "b"}) Crash(id);
  Tell(v1::ServiceEvent::KIND_FLOOD, "", v1::INSTANCE_STATE_UNSPECIFIED, true);
  EXPECT_EQ(LostAfter(1), 2U);
}

}  // namespace

}  // namespace cairn::server
