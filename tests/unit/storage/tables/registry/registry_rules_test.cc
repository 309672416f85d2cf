#include "storage/tables/registry/registry_rules.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/registry/instance_record.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::v1::Instance;
using testing::ElementsAre;

class RegistryRulesTest : public testing::Test {
 protected:
  ClientError Do(const RegistryCommand& command) {
    tables_.Begin();
    result_.Clear();
    const ClientError error = ApplyRegistryCommand(command, &tables_, &result_);
    if (error != ClientError::kOk) {
      EXPECT_EQ(tables_.changes, 0) << "a command that failed changed something";
    }
    return error;
  }
  int64_t Register(const std::string& id, uint32_t ttl_s) {
    EXPECT_EQ(Do(RegisterCommand(id, ttl_s)), ClientError::kOk);
    return result_.generation();
  }
  void Expire(int64_t lease) {
    tables_.Begin();
    ExpireInstances(tables_.KeysOf(lease), &tables_);
    EXPECT_TRUE(tables_.KeysOf(lease).empty());
    tables_.leases.erase(lease);
  }
  bool Has(const std::string& id) { return tables_.Get(Space::kSystem, KeyOfInstance(id)).has_value(); }
  internal::InstanceRecord Record(const std::string& id) {
    internal::InstanceRecord record;
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id));
    if (value.has_value()) record.ParseFromString(*value->bytes);
    return record;
  }
  // As everybody is shown it.
  Instance Shown(const std::string& id) {
    Instance instance;
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id));
    EXPECT_TRUE(value.has_value());
    if (value.has_value()) instance.ParseFromString(EncodeInstance(Record(id), value->mod_revision));
    return instance;
  }
  int64_t Lease(const std::string& id) { return Record(id).lease(); }

  FakeTables tables_;
  internal::RegistryResult result_;
};

TEST_F(RegistryRulesTest, ARegistrationIsShownWithWhatItsOwnerSaid) {
  const int64_t generation = Register("1", 10);
  const Instance shown = Shown("1");
  EXPECT_EQ(shown.service(), "web");
  EXPECT_EQ(shown.address(), "10.0.0.1");
  EXPECT_EQ(shown.state(), kPassing);
  EXPECT_EQ(shown.ttl_s(), 10u);
  EXPECT_EQ(shown.remove_after_s(), 30u) << "three times the TTL, when nobody says otherwise";
  EXPECT_EQ(shown.generation(), generation);
  EXPECT_EQ(shown.create_revision(), shown.mod_revision());
  EXPECT_EQ(result_.ttl_s(), 10u);
  EXPECT_EQ(result_.instance(), shown.SerializeAsString());
}

TEST_F(RegistryRulesTest, OneThatBeginsInAnotherStateSaysSo) {
  EXPECT_EQ(Do(RegisterCommand("1", 10, "a", kStarting)), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kStarting);
  EXPECT_EQ(Do(RegisterCommand("1", 10, "a", kDraining)), ClientError::kInstanceInvalid);
  EXPECT_EQ(Do(RegisterCommand("1", 10, "a", static_cast<State>(77))), ClientError::kInstanceInvalid);
}

TEST_F(RegistryRulesTest, RegisteringAgainReplacesAndRaisesTheGeneration) {
  const int64_t first = Register("1", 10);
  const int64_t lease = Lease("1");
  ASSERT_EQ(Do(RegisterCommand("1", 20, "10.0.0.2")), ClientError::kOk);
  EXPECT_GT(result_.generation(), first);
  const Instance shown = Shown("1");
  EXPECT_EQ(shown.address(), "10.0.0.2");
  EXPECT_EQ(shown.ttl_s(), 20u);
  EXPECT_LT(shown.create_revision(), shown.mod_revision());
  EXPECT_NE(Lease("1"), lease);
  EXPECT_THAT(tables_.leases, ElementsAre(testing::Pair(Lease("1"), 20)));
}

TEST_F(RegistryRulesTest, AGenerationIsNeverUsedAgainEvenAfterRemoval) {
  const int64_t first = Register("1", 10);
  ASSERT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
  EXPECT_GT(Register("1", 10), first);
  EXPECT_EQ(Do(ReportCommand("1", kCritical, "", first)), ClientError::kInstanceReplaced);
  EXPECT_EQ(Shown("1").state(), kPassing);
}

TEST_F(RegistryRulesTest, AnOldGenerationChangesNothing) {
  const int64_t old = Register("1", 10);
  Register("1", 10);
  EXPECT_EQ(Do(DeregisterCommand("1", old)), ClientError::kInstanceReplaced);
  EXPECT_EQ(Do(DrainCommand("1", "", old)), ClientError::kInstanceReplaced);
  EXPECT_EQ(Do(StatusCommand("1", kCritical, "", old)), ClientError::kInstanceReplaced);
  EXPECT_EQ(Do(ReportCommand("1", kCritical, "", old)), ClientError::kInstanceReplaced);
  EXPECT_EQ(Shown("1").state(), kPassing);
}

TEST_F(RegistryRulesTest, WhatIsUnknownIsNotFoundAndNeverResurrected) {
  EXPECT_EQ(Do(DeregisterCommand("1")), ClientError::kInstanceNotFound);
  EXPECT_EQ(Do(DrainCommand("1")), ClientError::kInstanceNotFound);
  EXPECT_EQ(Do(StatusCommand("1", kPassing)), ClientError::kInstanceNotFound);
  EXPECT_EQ(Do(ReportCommand("1", kPassing)), ClientError::kInstanceNotFound);
  EXPECT_EQ(tables_.size(), 0u);
}

TEST_F(RegistryRulesTest, NamesThatCouldBeMistakenForOthersAreRefused) {
  EXPECT_EQ(Do(RegisterCommand("", 10)), ClientError::kInstanceInvalid);
  EXPECT_EQ(Do(RegisterCommand(std::string("a\0b", 3), 10)), ClientError::kInstanceInvalid);
}

TEST_F(RegistryRulesTest, ARegistrationMayDependOnWhatItReplaces) {
  const auto register_if = [this](int64_t generation) {
    RegistryCommand command = RegisterCommand("1", 10);
    command.mutable_register_()->mutable_key()->set_generation(generation);
    command.mutable_register_()->set_if_unchanged(true);
    return Do(command);
  };
  EXPECT_EQ(register_if(7), ClientError::kInstanceNotFound);
  EXPECT_EQ(register_if(0), ClientError::kOk);
  const int64_t first = result_.generation();
  EXPECT_EQ(register_if(0), ClientError::kInstanceReplaced) << "somebody else was first";
  EXPECT_EQ(register_if(first), ClientError::kOk);
  EXPECT_EQ(register_if(first), ClientError::kInstanceReplaced);
}

TEST_F(RegistryRulesTest, DeregisteringEndsTheLease) {
  const int64_t generation = Register("1", 10);
  EXPECT_EQ(Do(DeregisterCommand("1", generation)), ClientError::kOk);
  EXPECT_EQ(result_.generation(), generation);
  EXPECT_TRUE(result_.instance().empty());
  EXPECT_FALSE(Has("1"));
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(RegistryRulesTest, APermanentOneHasNoLease) {
  Register("1", 0);
  EXPECT_TRUE(tables_.leases.empty());
  EXPECT_EQ(Shown("1").remove_after_s(), 0u);
  EXPECT_EQ(Do(ReportCommand("1", kWarning)), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kWarning);
  EXPECT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
}

TEST_F(RegistryRulesTest, OneThatBecomesPermanentLosesItsLease) {
  Register("1", 10);
  Register("1", 0);
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(RegistryRulesTest, ExpiryTurnsItCriticalFirstAndRemovesItLater) {
  Register("1", 10);
  const int64_t generation = Record("1").generation();
  Expire(Lease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical);
  EXPECT_TRUE(Shown("1").expired());
  EXPECT_EQ(Shown("1").generation(), generation);
  EXPECT_THAT(tables_.leases,
              testing::UnorderedElementsAre(testing::Pair(Lease("1"), 30), testing::Pair(testing::_, 60)))
      << "the time until its removal, and the minute in which its changes are counted";
  Expire(Lease("1"));
  EXPECT_FALSE(Has("1"));
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(RegistryRulesTest, AHeartbeatRevivesWhatIsNotYetRemoved) {
  const int64_t generation = Register("1", 10);
  Expire(Lease("1"));
  EXPECT_EQ(Do(ReportCommand("1", kNone, "", generation)), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_FALSE(Shown("1").expired());
  EXPECT_EQ(tables_.leases[Lease("1")], 10);
}

TEST_F(RegistryRulesTest, AReportThatSaysNothingNewIsNoChange) {
  Register("1", 10);
  EXPECT_EQ(Do(ReportCommand("1", kNone)), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
  EXPECT_EQ(Do(ReportCommand("1", kPassing, "fine")), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
  EXPECT_EQ(Do(ReportCommand("1", kWarning, "disk")), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 1);
  EXPECT_EQ(Shown("1").note(), "disk");
  EXPECT_EQ(Do(ReportCommand("1", kDraining)), ClientError::kInstanceInvalid);
}

TEST_F(RegistryRulesTest, AStateSetByHandStandsAboveTtlAndReportsUntilItIsCleared) {
  Register("1", 10);
  EXPECT_EQ(Do(StatusCommand("1", kWarning, "by hand")), ClientError::kOk);
  Do(ReportCommand("1", kCritical, "checks fail"));
  EXPECT_EQ(Shown("1").state(), kWarning);
  EXPECT_EQ(Shown("1").note(), "by hand");
  Expire(Lease("1"));
  EXPECT_EQ(Shown("1").state(), kWarning);
  EXPECT_TRUE(Shown("1").expired());
  Do(ReportCommand("1", kNone));
  EXPECT_EQ(Do(StatusCommand("1", kNone)), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kCritical);
  EXPECT_EQ(Do(StatusCommand("1", kDraining)), ClientError::kInstanceInvalid);
}

TEST_F(RegistryRulesTest, AStateSetByHandSurvivesReregistration) {
  Register("1", 10);
  Do(StatusCommand("1", kCritical, "by hand"));
  Register("1", 10);
  EXPECT_EQ(Shown("1").state(), kCritical);
  EXPECT_EQ(Shown("1").set_state(), kCritical);
  EXPECT_EQ(Shown("1").note(), "by hand");
}

TEST_F(RegistryRulesTest, AnEditReplacesOnlyTheSpecThatItWasMadeFrom) {
  Register("1", 10);
  const cairn::v1::Instance registered = Shown("1");
  cairn::v1::Instance spec;
  ASSERT_TRUE(spec.ParseFromString(RegisterCommand("1", 10).register_().spec()));
  spec.set_weight(5);
  RegistryCommand edit;
  About(edit.mutable_edit(), "1", 0)->set_spec(spec.SerializeAsString());
  edit.mutable_edit()->set_mod_revision(registered.mod_revision());
  EXPECT_EQ(Do(edit), ClientError::kOk);
  EXPECT_EQ(Shown("1").weight(), 5u);
  EXPECT_EQ(Shown("1").generation(), registered.generation());

  edit.mutable_edit()->set_mod_revision(Shown("1").mod_revision());
  Do(RegisterCommand("1", 10, "10.0.0.2"));
  EXPECT_EQ(Do(edit), ClientError::kInstanceReplaced);
  EXPECT_EQ(Shown("1").address(), "10.0.0.2");
  Do(DeregisterCommand("1"));
  EXPECT_EQ(Do(edit), ClientError::kInstanceNotFound);
}

TEST_F(RegistryRulesTest, DrainingStandsAboveAllAndEndsWithTheLifeThatWasDrained) {
  Register("1", 10);
  Do(StatusCommand("1", kPassing));
  EXPECT_EQ(Do(DrainCommand("1", "rollout")), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kDraining);
  EXPECT_EQ(Shown("1").note(), "rollout");
  EXPECT_EQ(Do(DrainCommand("1", "rollout")), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
  EXPECT_EQ(Do(EndDrainCommand("1")), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_EQ(Do(EndDrainCommand("1")), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
  Do(DrainCommand("1", "rollout"));
  RegistryCommand change = RegisterCommand("1", 10);
  change.mutable_register_()->mutable_key()->set_generation(Shown("1").generation());
  change.mutable_register_()->set_if_unchanged(true);
  EXPECT_EQ(Do(change), ClientError::kOk);
  EXPECT_TRUE(Shown("1").draining()) << "a change of that life, which it names, does not end it";
  EXPECT_EQ(Shown("1").note(), "rollout");
  Register("1", 10);
  EXPECT_FALSE(Shown("1").draining());
}

TEST(InstanceRecordTest, KeysSortByNamespaceThenServiceThenIdAndParse) {
  EXPECT_LT(InstanceKeyOf({"a", "b", "z"}), InstanceKeyOf({"a", "b-", "a"}));
  EXPECT_LT(InstanceKeyOf({"a", "z", "a"}), InstanceKeyOf({"a.", "a", "a"}));
  InstanceName name;
  const std::string key = InstanceKeyOf({"n", "s", "i/1"});
  ASSERT_TRUE(ParseInstanceKey(key, &name));
  EXPECT_EQ(name.name_space, "n");
  EXPECT_EQ(name.service, "s");
  EXPECT_EQ(name.id, "i/1");
  EXPECT_TRUE(key.starts_with(InstancePrefix("n", "s")));
  EXPECT_TRUE(key.starts_with(InstancePrefix("n", "")));
  EXPECT_FALSE(ParseInstanceKey("", &name));
  EXPECT_FALSE(ParseInstanceKey("x", &name));
  EXPECT_FALSE(ParseInstanceKey("in", &name));
  EXPECT_FALSE(ParseInstanceKey(std::string("in\0s", 4), &name));
}

}  // namespace
}  // namespace cairn::storage
