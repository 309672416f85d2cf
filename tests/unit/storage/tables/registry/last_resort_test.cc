// The health floor under a plan with `last_resort`.
#include "storage/tables/registry/last_resort.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "storage/tables/registry/flap_damping.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/registry_rules.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

// The instances have the ids "a", "b" and so on. Each has the check "c", and has passed it.
class LastResortTest : public testing::Test {
 protected:
  LastResortTest() { Plan(/*last_resort=*/true); }

  void Do(const RegistryCommand& command) {
    tables_.Begin();
    ApplyRegistryCommand(command, &tables_, nullptr);
  }
  void Plan(bool last_resort) {
    RegistryCommand command = PlanCommand(++epoch_, /*floor_percent=*/50);
    command.mutable_health_plan()->set_last_resort(last_resort);
    Do(command);
  }
  void Register(std::string_view ids, uint32_t ttl_s = 0) {
    for (const char id : ids) {
      RegistryCommand command = RegisterCommand({id}, ttl_s);
      command.mutable_register_()->add_checks()->set_id("c");
      command.mutable_register_()->mutable_checks(0)->set_state(kPassing);
      Do(command);
    }
  }
  void Check(std::string_view ids, State state, bool port_closed = false) {
    for (const char id : ids) {
      RegistryCommand command = ResultCommand({id}, "c", state, Record(id).generation(), epoch_);
      command.mutable_check_result()->set_port_closed(port_closed);
      Do(command);
    }
  }
  int64_t LeaseOf(const std::string& key) {
    return tables_.Get(Space::kSystem, key).value_or(TableValue()).lease;
  }
  int64_t FailureLease(char id) { return LeaseOf(FailureKeyOf(KeyOfInstance({id}))); }
  int64_t ReleaseLease() { return LeaseOf(ServiceCountKeyOf("default", "web")); }
  void Expire(int64_t lease) {
    if (lease == 0) return;
    tables_.Begin();
    ExpireInstances(tables_.KeysOf(lease), &tables_);
    EXPECT_TRUE(tables_.KeysOf(lease).empty());
    tables_.leases.erase(lease);
  }
  void ExpireTtls(std::string_view ids) {
    for (const char id : ids) Expire(Record(id).lease());
  }
  internal::InstanceRecord Record(char id) {
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance({id}));
    return value.has_value() ? ParseInstanceRecord(*value) : internal::InstanceRecord();
  }
  // The ids that are shown as healthy. Those of held instances are capitals.
  std::string Offered() {
    std::string ids;
    for (char id = 'a'; id <= 'f'; ++id) {
      const internal::InstanceRecord record = Record(id);
      if (IsHealthy(ShownState(record)))
        ids += record.held() == kNone ? id : static_cast<char>(id - 'a' + 'A');
    }
    return ids;
  }

  FakeTables tables_;
  uint64_t epoch_ = 0;
};

TEST_F(LastResortTest, DeadInstancesBesideALiveOneAreNotOfferedAndAreRemovedOnTime) {
  Register("abcd", /*ttl_s=*/10);
  ExpireTtls("bcd");
  EXPECT_EQ(Offered(), "a");
  ExpireTtls("bcd");
  EXPECT_FALSE(tables_.Get(Space::kSystem, KeyOfInstance("d")).has_value());
  EXPECT_EQ(FailureLease('d'), 0);
}

TEST_F(LastResortTest, ExpectedFailuresAreHeldUntilTheirTimeEndsOrANewInstanceComes) {
  RegistryCommand expect;
  *expect.mutable_expect_failures()->mutable_key() = RegisterCommand("a", 0).register_().key();
  expect.mutable_expect_failures()->set_seconds(10);
  Register("abcde", /*ttl_s=*/10);
  Do(expect);
  const int64_t lease = ReleaseLease();
  ExpireTtls("a");
  Check("b", kCritical, /*port_closed=*/true);
  Do(expect);
  EXPECT_EQ(Offered(), "Acde");
  ASSERT_EQ(ReleaseLease(), lease) << "nothing extends the time";
  Expire(lease);
  ExpireTtls("c");
  EXPECT_EQ(Offered(), "de");

  Do(expect);
  ExpireTtls("d");
  EXPECT_EQ(Offered(), "De");
  Register("f");
  EXPECT_EQ(Offered(), "ef");
  Do(expect);
  for (const char id : std::string("abcdef")) Do(DeregisterCommand({id}));
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(LastResortTest, InstancesThatFailAtOnceKeepTheirStatesUntilOneRecovers) {
  Register("abc");
  Check("a", kWarning);
  Check("abc", kCritical);
  EXPECT_EQ(Offered(), "ABC");
  EXPECT_EQ(ShownState(Record('a')), kWarning);
  Check("b", kPassing);
  EXPECT_EQ(Offered(), "b");
}

TEST_F(LastResortTest, ANewInstanceEndsTheHold) {
  Register("abc", /*ttl_s=*/10);
  ExpireTtls("abc");
  EXPECT_EQ(Offered(), "ABC");
  Register("d");
  EXPECT_EQ(Offered(), "d");
}

TEST_F(LastResortTest, WhenOneReturnsTheOtherSilentOnesStayForOneTtl) {
  Register("abcd", /*ttl_s=*/10);
  Check("d", kCritical);
  ExpireTtls("dabc");
  EXPECT_EQ(Offered(), "ABCD");
  Do(ReportCommand("a", kPassing));
  EXPECT_EQ(Offered(), "aBC") << "a failed check is no silence";
  const int64_t lease = ReleaseLease();
  EXPECT_EQ(tables_.leases.at(lease), 10);
  Register("b", /*ttl_s=*/10);
  ExpireTtls("c");
  EXPECT_EQ(Offered(), "abC");
  EXPECT_EQ(ReleaseLease(), lease) << "later returns do not extend the time";
  Expire(lease);
  EXPECT_EQ(Offered(), "ab");
}

TEST_F(LastResortTest, ASlowReleaseEndsWhenAllAreBackOrAllFailAgain) {
  Register("abc", /*ttl_s=*/600);
  ExpireTtls("abc");
  Do(ReportCommand("a", kPassing));
  const int64_t lease = ReleaseLease();
  EXPECT_EQ(tables_.leases.at(lease), 60);
  ExpireTtls("a");
  EXPECT_EQ(Offered(), "ABC");
  EXPECT_FALSE(tables_.leases.contains(lease));
  Register("abc", /*ttl_s=*/600);
  EXPECT_EQ(Offered(), "abc");
  EXPECT_EQ(ReleaseLease(), 0);
}

TEST_F(LastResortTest, BelowLevel12TheFirstReturnEndsAllHolds) {
  tables_.feature_level = Level::kLimitsAndObservers;
  Register("abc", /*ttl_s=*/10);
  ExpireTtls("abc");
  Do(ReportCommand("a", kPassing));
  EXPECT_EQ(Offered(), "a");
}

TEST_F(LastResortTest, TwoInstancesHaveNoFloor) {
  Register("ab");
  Check("ab", kCritical);
  EXPECT_EQ(Offered(), "");
}

TEST_F(LastResortTest, AFailureThatIsOlderThanAMinuteIsNotHeld) {
  Register("abc");
  Check("a", kCritical);
  EXPECT_EQ(tables_.leases.at(FailureLease('a')), 60);
  Expire(FailureLease('a'));
  Check("bc", kCritical);
  EXPECT_EQ(Offered(), "BC");
}

TEST_F(LastResortTest, AHoldEndsAfter15MinutesAndThenRemovalsGoOn) {
  Register("abc", /*ttl_s=*/10);
  ExpireTtls("abc");
  ExpireTtls("abc");
  EXPECT_EQ(Offered(), "ABC") << "removals wait during the hold";
  for (const char id : {'a', 'b', 'c'}) {
    EXPECT_EQ(tables_.leases.at(FailureLease(id)), 15 * 60);
    Expire(FailureLease(id));
  }
  EXPECT_EQ(Offered(), "");
  ExpireTtls("abc");
  EXPECT_FALSE(tables_.Get(Space::kSystem, ServiceCountKeyOf("default", "web")).has_value());
}

TEST_F(LastResortTest, NeitherARegistrationNorAFlappingNeighbourExtendsAHold) {
  Register("abc");
  Check("abc", kCritical);
  const int64_t lease = FailureLease('a');
  Register("a");
  Check("b", kPassing);
  Check("b", kCritical);
  EXPECT_EQ(Offered(), "ABC");
  EXPECT_EQ(FailureLease('a'), lease);
}

TEST_F(LastResortTest, AnOrderlyExitOfTheLastInstanceBringsNoDeadOneBack) {
  Register("abcd");
  Check("abc", kCritical);
  Do(DrainCommand("d"));
  EXPECT_EQ(Offered(), "");
  Do(EndDrainCommand("d"));
  Do(ReportCommand("d", kCritical));
  EXPECT_EQ(Offered(), "");
  Do(ReportCommand("d", kPassing));
  Do(DeregisterCommand("d"));
  EXPECT_EQ(Offered(), "");
}

TEST_F(LastResortTest, AClosedPortIsNotHeld) {
  Register("abcd");
  Check("a", kCritical, /*port_closed=*/true);
  Check("bc", kCritical);
  Check("d", kCritical, /*port_closed=*/true);
  EXPECT_EQ(Offered(), "BC");
  Check("b", kCritical, /*port_closed=*/true);
  Register("b");
  EXPECT_EQ(Offered(), "C");
  Check("a", kPassing);
  Check("a", kCritical);
  EXPECT_EQ(Offered(), "AC") << "a recovery clears the mark of a closed port";
}

TEST_F(LastResortTest, AClosedPortSurvivesFlapDamping) {
  tables_.feature_level = Level::kCanaries;  // Later levels hold no failure.
  Register("abc");
  for (const State state : {kCritical, kPassing, kCritical, kPassing, kCritical}) Check("a", state);
  Check("a", kCritical, /*port_closed=*/true);
  Check("bc", kCritical);
  EXPECT_EQ(Offered(), "a");
  Expire(LeaseOf(FlapKeyOf(KeyOfInstance("a"), "c")));
  EXPECT_EQ(Offered(), "BC");
}

TEST_F(LastResortTest, TheNewRuleEndsOldHoldsBesideAHealthyInstance) {
  Plan(/*last_resort=*/false);
  Register("abcd");
  Check("abc", kCritical);
  EXPECT_EQ(Offered(), "Cd");
  Plan(/*last_resort=*/true);
  EXPECT_EQ(Offered(), "d");
}

TEST_F(LastResortTest, OnlyTheNewRuleLimitsAHoldTo15Minutes) {
  Plan(/*last_resort=*/false);
  Register("abcd");
  Check("abcd", kCritical);
  Plan(/*last_resort=*/true);
  EXPECT_EQ(Offered(), "CD");
  EXPECT_EQ(tables_.leases.at(FailureLease('c')), 15 * 60);
  Expire(FailureLease('c'));
  Plan(/*last_resort=*/false);
  EXPECT_EQ(Offered(), "D");
  EXPECT_EQ(FailureLease('d'), 0);
}

TEST_F(LastResortTest, RandomCommandsOfferAHeldInstanceBesideAHealthyOneOnlyInASlowRelease) {
  uint64_t random = 29;
  const auto next = [&random](uint64_t below) {
    random = random * 6364136223846793005U + 1442695040888963407U;
    return (random >> 33) % below;
  };
  bool last_resort = true;
  int steps_with_hold = 0;
  int steps_of_release = 0;
  for (int step = 0; step < 20'000; ++step) {
    const char letter = static_cast<char>('a' + next(5));
    const std::string id{letter};
    const uint64_t die = next(40);
    if (die < 6) Register(id, next(2) == 0 ? 0 : 10);
    if (die == 6) Do(DeregisterCommand(id));
    if (die == 7) Do(next(4) == 0 ? DrainCommand(id) : EndDrainCommand(id));
    if (die == 8) Do(StatusCommand(id, next(3) == 0 ? static_cast<State>(next(5)) : kNone));
    if (die == 9) Do(ReportCommand(id, next(3) == 0 ? kCritical : kPassing));
    if (die == 10) Expire(FailureLease(letter));
    if (die == 11 && next(4) == 0) {
      last_resort = next(4) != 0;
      Plan(last_resort);
    }
    if (die == 11) Expire(ReleaseLease());
    if (die >= 12 && die < 15) ExpireTtls(id);
    if (die >= 15 && die < 22) Expire(LeaseOf(FlapKeyOf(KeyOfInstance(id), next(4) == 0 ? "" : "c")));
    if (die >= 22 && die < 26) Check(id, kPassing);
    if (die >= 26) Check(id, kCritical, last_resort && next(10) == 0);

    uint32_t held = 0;
    bool has_healthy = false;
    for (char each = 'a'; each <= 'e'; ++each) {
      const internal::InstanceRecord record = Record(each);
      if (record.generation() == 0 || !last_resort) {
        ASSERT_EQ(FailureLease(each), 0) << "step " << step;
      }
      has_healthy = has_healthy || (record.held() == kNone && IsHealthy(ShownState(record)));
      if (record.held() == kNone) continue;
      ++held;
      if (!last_resort) continue;
      ASSERT_TRUE(ReleaseLease() == 0 || record.expired()) << "step " << step;
      ASSERT_FALSE(record.checks(0).port_closed()) << "step " << step;
      ASSERT_EQ(tables_.leases.at(FailureLease(each)), kLongestHoldSeconds) << "step " << step;
    }
    internal::ServiceCount count;
    if (const auto value = tables_.Get(Space::kSystem, ServiceCountKeyOf("default", "web"))) {
      ASSERT_TRUE(count.ParseFromString(*value->bytes));
    }
    ASSERT_EQ(count.held(), held) << "step " << step;
    if (ReleaseLease() != 0) {
      ASSERT_TRUE(last_resort && held > 0) << "step " << step;
      ++steps_of_release;
      continue;
    }
    if (!last_resort || held == 0) continue;
    ++steps_with_hold;
    ASSERT_FALSE(has_healthy) << "step " << step;
    ASSERT_GE(count.instances(), 3U) << "step " << step;
  }
  EXPECT_GT(steps_with_hold, 1000);
  EXPECT_GT(steps_of_release, 0);
}

}  // namespace
}  // namespace cairn::storage
