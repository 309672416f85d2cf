// The decisions of operators in the store: old records, removals, and commands of several steps.
#include "storage/tables/registry/overrides.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/registry/instance_change.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using internal::ORIGIN_CAIRN;
using internal::ORIGIN_CONSUL;
using internal::ORIGIN_EUREKA;

class OverridesTest : public testing::Test {
 protected:
  OverridesTest() {
    for (const char* id : {"1", "sibling"}) Do(RegisterCommand(id, 0));
  }

  // Without an origin, it is a command from below level 15.
  ClientError Do(RegistryCommand command, internal::Origin origin = internal::ORIGIN_UNKNOWN) {
    if (command.has_drain()) command.mutable_drain()->set_origin(origin);
    if (command.has_set_status()) command.mutable_set_status()->set_origin(origin);
    if (command.has_deregister()) command.mutable_deregister()->set_origin(origin);
    tables_.Begin();
    return ApplyRegistryCommand(command, &tables_, nullptr, "ann");
  }
  void Repeat(internal::Origin origin) {
    RegistryCommand command = RegisterCommand("1", 0);
    command.mutable_register_()->set_origin(origin);
    command.mutable_register_()->set_relation(internal::RELATION_REPEATS);
    ASSERT_EQ(Do(command), ClientError::kOk);
  }
  v1::Instance Shown(const std::string& id = "1") {
    v1::Instance instance;
    if (const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id)))
      instance.ParseFromString(EncodeInstance(ParseInstanceRecord(*value), value->mod_revision));
    return instance;
  }
  Holdings HeldByAnn() { return ParseHoldings(tables_.Get(Space::kSystem, HoldingsKey("ann"))); }

  FakeTables tables_;
};

TEST_F(OverridesTest, AnAgentCanLearnWhyItsServiceWasRemoved) {
  const auto register_by_agent = [this] {
    RegistryCommand command = RegisterCommand("1", 30);
    command.mutable_register_()->set_is_of_agent(true);
    internal::CheckRecord& check = *command.mutable_register_()->add_checks();
    check.set_id("page");
    check.set_ttl_s(3600);
    check.set_state(kCritical);
    check.set_remove_after_s(60);
    ASSERT_EQ(Do(command), ClientError::kOk);
  };
  const auto expire = [this](const std::string& key) {
    tables_.Begin();
    ExpireInstances({&key, 1}, &tables_);
  };
  const auto cause = [this] {
    EXPECT_EQ(Shown().id(), "");
    const std::optional<TableValue> value = tables_.Get(Space::kSystem, RemovedKeyOf(KeyOfInstance("1")));
    internal::RemovedInstanceRecord removed;
    EXPECT_TRUE(!value.has_value() || removed.ParseFromString(*value->bytes));
    return removed.cause();
  };
  Do(DeregisterCommand("1"));
  EXPECT_EQ(cause(), internal::REMOVAL_CAUSE_OTHER) << "it had no agent";
  register_by_agent();
  Do(DeregisterCommand("1"));
  EXPECT_EQ(cause(), internal::REMOVAL_CAUSE_OPERATOR);
  register_by_agent();
  Do(DeregisterCommand("1"), ORIGIN_CONSUL);
  EXPECT_EQ(cause(), internal::REMOVAL_CAUSE_OTHER);
  register_by_agent();
  expire(CriticalKeyOf(KeyOfInstance("1"), "page"));
  EXPECT_EQ(cause(), internal::REMOVAL_CAUSE_CRITICAL_CHECK);
  register_by_agent();
  for (int i = 0; i < 2; ++i) expire(KeyOfInstance("1"));
  EXPECT_EQ(cause(), internal::REMOVAL_CAUSE_OTHER) << "its host was silent";
}

TEST_F(OverridesTest, AnOldDrainOutlastsOnlyEurekasRegistration) {
  Do(DrainCommand("1", "moves"));
  Repeat(ORIGIN_EUREKA);
  EXPECT_EQ(Shown().state(), kDraining);
  EXPECT_EQ(Shown().decisions(0).reason(), "moves");
  Repeat(ORIGIN_CONSUL);
  EXPECT_EQ(Shown().state(), kPassing);
  EXPECT_EQ(Shown().note(), "");
}

TEST_F(OverridesTest, AnOldStateKeepsItsReasonAndEndsThroughEachApiOrByARemoval) {
  for (const internal::Origin origin : {ORIGIN_CAIRN, ORIGIN_CONSUL, ORIGIN_EUREKA}) {
    Do(StatusCommand("1", kCritical, "wrong data"));
    Do(DrainCommand("1", "moves"), origin);
    Do(EndDrainCommand("1"), origin);
    Repeat(ORIGIN_CONSUL);
    EXPECT_EQ(Shown().state(), kCritical);
    EXPECT_EQ(Shown().note(), "wrong data");
    Do(StatusCommand("1", kNone), origin);
    EXPECT_EQ(Shown().state(), kPassing);
    EXPECT_THAT(Shown().decisions(), testing::IsEmpty());
  }
  Do(StatusCommand("1", kCritical));
  Do(DeregisterCommand("1"));
  EXPECT_THAT(tables_.leases, testing::IsEmpty());
}

TEST_F(OverridesTest, AnOldMaintenanceOfTheHostAndANewOneOfTheServiceEndApart) {
  RegistryCommand end_of_hosts = StatusCommand("1", kNone);
  end_of_hosts.mutable_set_status()->set_of_host(true);
  Do(StatusCommand("1", kCritical, std::string(kNodeMaintenance)));
  Do(StatusCommand("1", kNone), ORIGIN_CONSUL);
  EXPECT_EQ(Shown().state(), kCritical);
  Do(StatusCommand("1", kCritical, "disk"), ORIGIN_CONSUL);
  Do(end_of_hosts, ORIGIN_CONSUL);
  EXPECT_EQ(Shown().note(), "disk");
  Do(StatusCommand("1", kNone), ORIGIN_CONSUL);
  EXPECT_EQ(Shown().state(), kPassing);
}

TEST_F(OverridesTest, ARemovedInstancesStateCountsForItsOwnerAndEndsAfterAWeek) {
  const Holdings with_instance = HeldByAnn();
  Do(DeregisterCommand("1"));
  const Holdings without = HeldByAnn();
  const size_t records = tables_.size();
  Do(RegisterCommand("1", 0));
  Do(StatusCommand("1", kCritical, "wrong data"), ORIGIN_CAIRN);
  Do(DeregisterCommand("1"), ORIGIN_CONSUL);
  Do(RegisterCommand("1", 0));
  EXPECT_EQ(Shown().decisions(0).author(), "ann");
  EXPECT_EQ(HeldByAnn(), with_instance);
  EXPECT_THAT(tables_.leases, testing::IsEmpty());

  Do(DeregisterCommand("1"));
  EXPECT_GT(HeldByAnn().bytes, without.bytes);
  ASSERT_THAT(tables_.leases, testing::ElementsAre(testing::Pair(testing::_, 7 * 24 * 3600)));
  tables_.Begin();
  ExpireInstances(tables_.KeysOf(tables_.leases.begin()->first), &tables_);
  EXPECT_EQ(HeldByAnn(), without);
  EXPECT_EQ(tables_.size(), records);
  Do(RegisterCommand("1", 0));
  EXPECT_EQ(Shown().state(), kPassing);
}

TEST_F(OverridesTest, OnlyADrainThatHasOutlastedARegistrationEndsForAServiceInNeed) {
  Do(DrainCommand("1"), ORIGIN_CAIRN);
  Repeat(ORIGIN_CONSUL);
  Do(DrainCommand("1"), ORIGIN_CAIRN);
  Do(ReportCommand("sibling", kCritical));
  EXPECT_EQ(Shown().state(), kDraining) << "the operator has drained it since";
  Do(ReportCommand("sibling", kPassing));
  Repeat(ORIGIN_CONSUL);
  EXPECT_EQ(Shown().state(), kDraining);
  Do(DeregisterCommand("sibling"));
  EXPECT_EQ(Shown().state(), kPassing);
}

TEST_F(OverridesTest, StepsAreTakenAllOrNone) {
  RegistryCommand command;
  for (const RegistryCommand& step :
       {RegisterCommand("2", 0), DrainCommand("2"), DeregisterCommand("1", Shown().generation() + 1)})
    *command.mutable_steps()->add_steps() = step;
  EXPECT_EQ(Do(command), ClientError::kInstanceReplaced);
  EXPECT_EQ(tables_.changes, 0);
  *command.mutable_steps()->mutable_steps(2) = DeregisterCommand("1", Shown().generation());
  EXPECT_EQ(Do(command), ClientError::kOk);
  EXPECT_EQ(Shown("2").state(), kDraining);
  EXPECT_EQ(Shown("1").id(), "");
}

}  // namespace
}  // namespace cairn::storage
