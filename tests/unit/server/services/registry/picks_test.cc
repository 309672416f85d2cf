#include "server/services/registry/picks.h"

#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/names/limits.h"
#include "common/names/names.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/services/registry/registry_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::INSTANCE_STATE_CRITICAL;
using cairn::v1::INSTANCE_STATE_WARNING;
using cairn::v1::PICK_POLICY_MAGLEV;
using cairn::v1::PICK_POLICY_RING_HASH;
using cairn::v1::PICK_POLICY_ROUND_ROBIN;
using cairn::v1::PICK_POLICY_WEIGHTED_RANDOM;
using cairn::v1::PickRequest;
using storage::Revision;
using testing::HasSubstr;
using Shares = std::map<std::string, int>;

class PicksTest : public testing::Test {
 protected:
  PicksTest() { catalog_.BeginAt(revision_); }

  void Put(const std::string& id, const RecordFields& fields = {}) {
    const std::string record = RecordOf("web", id, fields);
    const std::string_view view = record;
    InstanceChanged change;
    catalog_.Apply(KeyOf("web", id), &view, ++revision_, &change);
  }
  void Delete(const std::string& id) {
    InstanceChanged change;
    const CatalogService* service = catalog_.Apply(KeyOf("web", id), nullptr, ++revision_, &change);
    if (service != nullptr) picks_.OnRemoved(*service, *change.before);
  }
  // Its id; empty: none.
  std::string Pick(const PickRequest& request = {}) { return PickFrom(picks_, request); }
  std::string PickFrom(InstancePicks& picks, const PickRequest& request) {
    const InstancePicks::Picked picked = picks.Pick(*catalog_.Find("default", "web"), request);
    return picked.instance == nullptr ? "" : picked.instance->shown.id();
  }
  Shares PickOften(const PickRequest& request, int times) {
    Shares shares;
    for (int i = 0; i < times; ++i) ++shares[Pick(request)];
    return shares;
  }
  static PickRequest With(cairn::v1::PickPolicy policy, const std::string& key = "") {
    PickRequest request;
    request.set_service("web");
    request.set_policy(policy);
    request.set_key(key);
    return request;
  }

  Catalog catalog_;
  Revision revision_{1};
  InstancePicks picks_{1};
};

TEST_F(PicksTest, APickerThatNobodyAsksAgainKeepsNoRemovedInstance) {
  Put("a");
  Put("b");
  Pick();
  Pick(With(PICK_POLICY_ROUND_ROBIN));
  const std::weak_ptr<const CatalogInstance> removed = catalog_.Find("default", "web")->instances.at("a");
  Delete("a");
  EXPECT_TRUE(removed.expired());
  EXPECT_EQ(picks_.kept(), 2u);
  EXPECT_EQ(PickOften({}, 10), (Shares{{"b", 10}}));
  Delete("b");
  EXPECT_EQ(picks_.kept(), 0u);
  EXPECT_EQ(picks_.kept_bytes(), 0u);
}

TEST_F(PicksTest, ARemovalLeavesNoCandidateBehindForASelectorThatMatchesNothingMore) {
  Put("a", {.tags = {"blue"}});
  Put("b");
  PickRequest blue;
  blue.mutable_selector()->add_tags("blue");
  EXPECT_EQ(Pick(blue), "a");
  Delete("a");
  EXPECT_EQ(Pick(blue), "");
}

TEST_F(PicksTest, TheEndOfAServiceSparesThePickersOfOneWithALongerName) {
  const std::string record = RecordOf("web2", "a", {});
  const std::string_view view = record;
  InstanceChanged change;
  picks_.Pick(*catalog_.Apply(KeyOf("web2", "a"), &view, ++revision_, &change), {});
  Put("a");
  Pick();
  Delete("a");
  EXPECT_EQ(picks_.kept(), 1u);
}

TEST_F(PicksTest, TurnsGoOnFromCallToCallAndFollowWeights) {
  Put("a", {.weight = 3});
  Put("b", {.weight = 1});
  Put("c", {.weight = 0});
  EXPECT_EQ(PickOften({}, 400), (Shares{{"a", 300}, {"b", 100}}));
  EXPECT_EQ(PickOften(With(PICK_POLICY_ROUND_ROBIN), 400), (Shares{{"a", 200}, {"b", 200}}));
  const Shares random = PickOften(With(PICK_POLICY_WEIGHTED_RANDOM), 10'000);
  EXPECT_NEAR(random.at("a"), 7500, 300);
  EXPECT_EQ(random.size(), 2u);
  EXPECT_EQ(picks_.kept(), 3u) << "one for each question, however often it is asked";
}

TEST_F(PicksTest, OnlyHealthyInstancesOfTheBestPriorityArePicked) {
  Put("a", {.state = INSTANCE_STATE_CRITICAL});
  Put("b", {.state = INSTANCE_STATE_WARNING});
  Put("c", {.priority = 1});
  EXPECT_EQ(PickOften({}, 10), (Shares{{"b", 10}}));
  Put("b", {.state = INSTANCE_STATE_CRITICAL});
  EXPECT_EQ(PickOften({}, 10), (Shares{{"c", 10}}));
  Delete("c");
  EXPECT_EQ(Pick(), "");
  PickRequest only_healthy;
  only_healthy.mutable_selector()->set_only_healthy(true);
  EXPECT_EQ(picks_.Pick(*catalog_.Find("default", "web"), only_healthy).selected, 2u);
  EXPECT_EQ(picks_.kept(), 1u) << "only_healthy is meant anyway";
}

TEST_F(PicksTest, TheSelectorAndIdsToAvoidNarrowTheChoice) {
  Put("a", {.tags = {"blue"}});
  Put("b", {.tags = {"blue"}});
  Put("c", {.tags = {"green"}});
  PickRequest request;
  request.mutable_selector()->add_tags("blue");
  EXPECT_EQ(PickOften(request, 10), (Shares{{"a", 5}, {"b", 5}}));
  request.add_avoid_ids("b");
  request.add_avoid_ids("unknown");
  request.add_avoid_ids("c");
  EXPECT_EQ(PickOften(request, 10), (Shares{{"a", 10}}));
  request.add_avoid_ids("a");
  EXPECT_EQ(Pick(request), "");
}

TEST_F(PicksTest, EqualKeysGoToTheSameInstanceOnEveryMember) {
  for (int i = 0; i < 10; ++i) Put("i" + std::to_string(i));
  for (const auto policy : {PICK_POLICY_RING_HASH, PICK_POLICY_MAGLEV}) {
    InstancePicks other(2);
    std::set<std::string> used;
    std::map<std::string, std::string> before;
    for (int user = 0; user < 200; ++user) {
      const PickRequest request = With(policy, "user-" + std::to_string(user));
      const std::string picked = Pick(request);
      EXPECT_EQ(PickFrom(other, request), picked);
      EXPECT_EQ(Pick(request), picked);
      before[request.key()] = picked;
      used.insert(picked);
    }
    EXPECT_EQ(used.size(), 10u);
    Put("i3", {.state = INSTANCE_STATE_CRITICAL});
    int moved = 0;
    for (const auto& [key, picked] : before) {
      const std::string now = Pick(With(policy, key));
      EXPECT_NE(now, "i3");
      moved += picked != "i3" && now != picked ? 1 : 0;
    }
    EXPECT_LE(moved, policy == PICK_POLICY_RING_HASH ? 0 : 10);
    Put("i3");
  }
}

TEST_F(PicksTest, TheCallersZoneComesFirstUntilItCannotCarryAll) {
  for (int i = 0; i < 4; ++i) Put("n" + std::to_string(i), {.zone = "north"});
  for (int i = 0; i < 4; ++i) Put("s" + std::to_string(i), {.zone = "south"});
  PickRequest request;
  request.set_from_zone("north");
  const auto in_north = [&] {
    int north = 0;
    for (const auto& [id, times] : PickOften(request, 10'000)) north += id[0] == 'n' ? times : 0;
    return north;
  };
  EXPECT_EQ(in_north(), 10'000);
  Put("n0", {.state = INSTANCE_STATE_CRITICAL, .zone = "north"});
  EXPECT_EQ(in_north(), 10'000) << "three quarters of the zone carry it all";
  Put("n1", {.state = INSTANCE_STATE_CRITICAL, .zone = "north"});
  EXPECT_NEAR(in_north(), 7'000, 300);
  request.set_from_zone("east");
  EXPECT_NEAR(in_north(), 3'333, 100) << "a zone without instances uses all";
}

TEST_F(PicksTest, WhatIsKeptIsLimitedHoweverMuchIsAsked) {
  Put("a");
  PickRequest request = With(PICK_POLICY_MAGLEV, "key");
  for (int zone = 0; zone < 100; ++zone) {
    request.set_from_zone("zone-" + std::to_string(zone));
    EXPECT_EQ(Pick(request), "a");
    EXPECT_LE(picks_.kept_bytes(), registry_limits::kPickersBytes);
  }
  EXPECT_LT(picks_.kept(), 100u);
  request = With(PICK_POLICY_ROUND_ROBIN);
  for (size_t zone = 0; zone < registry_limits::kPickers + 10; ++zone) {
    request.set_from_zone("zone-" + std::to_string(zone));
    EXPECT_EQ(Pick(request), "a");
  }
  EXPECT_EQ(picks_.kept(), registry_limits::kPickers);
  picks_.Clear();
  EXPECT_EQ(picks_.kept_bytes(), 0u);
  EXPECT_EQ(Pick(request), "a");
}

TEST_F(PicksTest, TheRingOfALargeServiceStaysSmall) {
  for (int i = 0; i < 10'000; ++i) Put("i" + std::to_string(i));
  EXPECT_NE(Pick(With(PICK_POLICY_RING_HASH, "key")), "");
  EXPECT_LT(picks_.kept_bytes(), registry_limits::kPickersBytes);
}

TEST(CheckPickTest, RefusesWhatMeansNothing) {
  const auto refused = [](void (*change)(PickRequest*)) {
    PickRequest request;
    request.set_service("web");
    EXPECT_TRUE(CheckPick(request).ok());
    change(&request);
    const absl::Status status = CheckPick(request);
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
    return std::string(status.message());
  };
  EXPECT_THAT(refused([](PickRequest* r) { r->set_service(""); }), HasSubstr("service"));
  EXPECT_THAT(refused([](PickRequest* r) { r->set_namespace_("a b"); }), HasSubstr("a b"));
  EXPECT_THAT(refused([](PickRequest* r) { r->set_policy(static_cast<cairn::v1::PickPolicy>(99)); }),
              HasSubstr("policy 99"));
  EXPECT_THAT(refused([](PickRequest* r) { r->set_policy(PICK_POLICY_MAGLEV); }), HasSubstr("give key"));
  EXPECT_THAT(refused([](PickRequest* r) { r->set_key("k"); }), HasSubstr("leave key away"));
  EXPECT_THAT(refused([](PickRequest* r) {
                r->set_policy(PICK_POLICY_RING_HASH);
                r->set_key(std::string(1025, 'k'));
              }),
              HasSubstr("at most 1024"));
  EXPECT_THAT(refused([](PickRequest* r) { r->set_from_zone(std::string(129, 'z')); }),
              HasSubstr("at most 128"));
  EXPECT_THAT(refused([](PickRequest* r) {
                for (int i = 0; i < 101; ++i) r->add_avoid_ids("a");
              }),
              HasSubstr("at most 100 avoid_ids"));
  EXPECT_THAT(refused([](PickRequest* r) { r->add_avoid_ids(""); }), HasSubstr("id"));
  EXPECT_THAT(refused([](PickRequest* r) { r->mutable_selector()->add_tags(""); }), HasSubstr("tag"));
  EXPECT_THAT(refused([](PickRequest* r) {
                r->set_linearizable(true);
                r->set_max_age_ms(5);
              }),
              HasSubstr("max_age_ms"));
}

}  // namespace
}  // namespace cairn::server
