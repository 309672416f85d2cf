// What results of checks do to records: generations, epochs, damping, and the floor of a service.
#include "storage/tables/registry/health_rules.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/registry/flap_damping.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/quiet_time.h"
#include "storage/tables/registry/registry_rules.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::v1::Instance;
using testing::ElementsAre;
using testing::IsEmpty;

class HealthRulesTest : public testing::Test {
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
  ClientError Plan(uint64_t epoch, uint32_t floor_percent = 0) {
    return Do(PlanCommand(epoch, floor_percent));
  }
  // With these checks: id, and a fingerprint that stands for what it says.
  int64_t Register(const std::string& id, const std::vector<std::pair<std::string, uint64_t>>& checks,
                   uint32_t ttl_s = 0) {
    RegistryCommand command = RegisterCommand(id, ttl_s);
    for (const auto& [check, fingerprint] : checks) {
      internal::CheckRecord* record = command.mutable_register_()->add_checks();
      record->set_id(check);
      record->set_fingerprint(fingerprint);
    }
    EXPECT_EQ(Do(command), ClientError::kOk);
    return result_.generation();
  }
  // With a check "c" that is critical for so long at most.
  void RegisterRemovable(const std::string& id, uint32_t remove_after_s, State begin = kNone) {
    RegistryCommand command = RegisterCommand(id, 0);
    internal::CheckRecord* check = command.mutable_register_()->add_checks();
    check->set_id("c");
    check->set_fingerprint(1);
    check->set_remove_after_s(remove_after_s);
    check->set_state(begin);
    EXPECT_EQ(Do(command), ClientError::kOk);
  }
  ClientError Result(const std::string& id, const std::string& check, State state, int64_t generation,
                     uint64_t epoch = 1) {
    return Do(ResultCommand(id, check, state, generation, epoch));
  }
  ClientError Result(const std::string& id, State state) {
    return Result(id, "c", state, Record(id).generation());
  }
  // A service of permanent instances "0" … that pass their check.
  void RegisterPassing(int count) {
    for (int i = 0; i < count; ++i) {
      Register(std::to_string(i), {{"c", 1}});
      ASSERT_EQ(Result(std::to_string(i), kPassing), ClientError::kOk);
    }
  }
  void Expire(int64_t lease) {
    tables_.Begin();
    ExpireInstances(tables_.KeysOf(lease), &tables_);
    EXPECT_TRUE(tables_.KeysOf(lease).empty());
    tables_.leases.erase(lease);
  }
  int64_t QuietLease(const std::string& id) {
    const auto value = tables_.Get(Space::kSystem, QuietKeyOf({"default", "web", id}));
    return value.has_value() ? value->lease : 0;
  }
  int64_t FlapLease(const std::string& id, std::string_view check = "c") {
    const auto value = tables_.Get(Space::kSystem, FlapKeyOf(KeyOfInstance(id), check));
    return value.has_value() ? value->lease : 0;
  }
  // Reports `count` changes of check "c" of instance "1", the first of them a failure.
  void Flap(int count) {
    for (int i = 0; i < count; ++i) Result("1", i % 2 == 0 ? kCritical : kPassing);
  }
  int64_t CriticalLease(const std::string& id) {
    const auto value = tables_.Get(Space::kSystem, CriticalKeyOf(KeyOfInstance(id), "c"));
    return value.has_value() ? value->lease : 0;
  }
  bool Has(const std::string& id) { return tables_.Get(Space::kSystem, KeyOfInstance(id)).has_value(); }
  internal::InstanceRecord Record(const std::string& id) {
    internal::InstanceRecord record;
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id));
    if (value.has_value()) record.ParseFromString(*value->bytes);
    return record;
  }
  Instance Shown(const std::string& id) {
    Instance instance;
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id));
    EXPECT_TRUE(value.has_value());
    if (value.has_value()) instance.ParseFromString(EncodeInstance(Record(id), value->mod_revision));
    return instance;
  }
  // The states of "0" … as they are shown.
  std::vector<State> States(int count) {
    std::vector<State> states;
    for (int i = 0; i < count; ++i) states.push_back(Shown(std::to_string(i)).state());
    return states;
  }
  int Held(int count) {
    int held = 0;
    for (int i = 0; i < count; ++i) held += Shown(std::to_string(i)).held() ? 1 : 0;
    return held;
  }

  FakeTables tables_;
  internal::RegistryResult result_;
};

// Levels 1 and 2 damp with quiet times.
class QuietTimeTest : public HealthRulesTest {
 protected:
  QuietTimeTest() { tables_.feature_level = Level::kPromptRemoval; }
};

// --- Results ---

TEST_F(HealthRulesTest, AnInstanceWithChecksIsNotHealthyBeforeTheyPass) {
  Plan(1);
  Register("1", {{"a", 1}, {"b", 2}});
  EXPECT_EQ(Shown("1").state(), kStarting);
  const int64_t generation = Shown("1").generation();
  EXPECT_EQ(Result("1", "a", kPassing, generation), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kStarting);
  EXPECT_EQ(Result("1", "b", kWarning, generation), ClientError::kOk);
  EXPECT_EQ(Shown("1").state(), kWarning);
  ASSERT_EQ(Shown("1").check_status_size(), 2);
  EXPECT_EQ(Shown("1").check_status(1).id(), "b");
  EXPECT_EQ(Shown("1").check_status(1).state(), kWarning);
  EXPECT_EQ(Shown("1").check_status(1).note(), "because");
}

TEST_F(HealthRulesTest, TheWorstOfTtlReportsAndChecksIsShown) {
  Plan(1);
  const int64_t generation = Register("1", {{"c", 1}}, /*ttl_s=*/10);
  Result("1", "c", kPassing, generation);
  EXPECT_EQ(Shown("1").state(), kPassing);
  Do(ReportCommand("1", kWarning));
  EXPECT_EQ(Shown("1").state(), kWarning);
  Expire(Record("1").lease());
  EXPECT_EQ(Shown("1").state(), kCritical);
  Do(ReportCommand("1", kPassing));
  EXPECT_EQ(Shown("1").state(), kPassing);
  Result("1", "c", kCritical, generation);
  EXPECT_EQ(Shown("1").state(), kCritical);
  Do(StatusCommand("1", kPassing));
  EXPECT_EQ(Shown("1").state(), kPassing) << "what is set by hand stands above checks";
}

TEST_F(HealthRulesTest, AResultOfAnOlderGenerationChangesNothing) {
  Plan(1);
  const int64_t old = Register("1", {{"c", 1}});
  const int64_t now = Register("1", {{"c", 1}});
  EXPECT_EQ(Result("1", "c", kCritical, old), ClientError::kInstanceReplaced);
  EXPECT_EQ(Result("1", "c", kCritical, 0), ClientError::kInstanceInvalid) << "it has to name one";
  EXPECT_EQ(Result("1", "other", kCritical, now), ClientError::kInstanceNotFound);
  EXPECT_EQ(Result("2", "c", kCritical, now), ClientError::kInstanceNotFound);
  EXPECT_EQ(Result("1", "c", kStarting, now), ClientError::kInstanceInvalid);
  EXPECT_EQ(Shown("1").state(), kStarting);
}

TEST_F(HealthRulesTest, AResultOfAnOlderEpochChangesNothing) {
  const int64_t generation = Register("1", {{"c", 1}});
  EXPECT_EQ(Result("1", "c", kPassing, generation), ClientError::kHealthPlanOutdated)
      << "there is no plan yet";
  Plan(1);
  Plan(2);
  EXPECT_EQ(Result("1", "c", kCritical, generation, 1), ClientError::kHealthPlanOutdated);
  EXPECT_EQ(Shown("1").state(), kStarting);
  EXPECT_EQ(Result("1", "c", kPassing, generation, 2), ClientError::kOk);
}

TEST_F(HealthRulesTest, APlanIsTakenOnlyAfterTheOneThatItFollows) {
  EXPECT_EQ(Plan(2), ClientError::kHealthPlanOutdated);
  EXPECT_EQ(Plan(1), ClientError::kOk);
  EXPECT_EQ(Plan(1), ClientError::kHealthPlanOutdated) << "somebody else was first";
  EXPECT_EQ(Plan(2), ClientError::kOk);
  EXPECT_EQ(CurrentHealthPlan(&tables_)->epoch(), 2u);
}

TEST_F(HealthRulesTest, AResultThatIsKnownMakesNoChange) {
  Plan(1);
  const int64_t generation = Register("1", {{"c", 1}});
  Result("1", "c", kPassing, generation);
  EXPECT_EQ(Result("1", "c", kPassing, generation), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
}

TEST_F(HealthRulesTest, ANewRegistrationKeepsTheStatesOfChecksThatAreTheSame) {
  Plan(1);
  const int64_t generation = Register("1", {{"a", 1}, {"b", 2}});
  Result("1", "a", kPassing, generation);
  Result("1", "b", kPassing, generation);
  Register("1", {{"b", 2}, {"a", 3}});
  EXPECT_EQ(Shown("1").check_status(0).state(), kPassing);
  EXPECT_EQ(Shown("1").check_status(1).state(), kStarting) << "it asks something else";
  Register("1", {});
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_EQ(Shown("1").check_status_size(), 0);
}

TEST_F(HealthRulesTest, ANewCheckMayBeginInAStateAndAKnownOneGoesOn) {
  Plan(1);
  RegisterRemovable("1", 0, kPassing);
  EXPECT_EQ(Shown("1").state(), kPassing);
  Result("1", kCritical);
  RegisterRemovable("1", 0, kPassing);
  EXPECT_EQ(Shown("1").state(), kCritical) << "what the members know counts";
  RegisterRemovable("2", 0, cairn::v1::INSTANCE_STATE_DRAINING);
  EXPECT_EQ(Shown("2").state(), kStarting);
}

// --- Removal of what stays critical ---

TEST_F(HealthRulesTest, ACheckThatStaysCriticalTakesItsInstanceAlong) {
  Plan(1);
  RegisterRemovable("1", 70);
  Result("1", kPassing);
  EXPECT_EQ(CriticalLease("1"), 0);
  Result("1", kCritical);
  EXPECT_EQ(tables_.leases[CriticalLease("1")], 70);
  Expire(FlapLease("1"));
  Expire(CriticalLease("1"));
  EXPECT_FALSE(Has("1"));
  EXPECT_THAT(tables_.leases, IsEmpty());
  EXPECT_EQ(tables_.size(), 1u) << "only the plan is left";
}

TEST_F(QuietTimeTest, OneThatRecoversStaysAlsoWhenThatIsNotShownYet) {
  Plan(1);
  RegisterRemovable("1", 30);
  Result("1", kPassing);
  Result("1", kCritical);
  Result("1", kPassing);
  EXPECT_EQ(Shown("1").state(), kCritical) << "its quiet time";
  EXPECT_EQ(CriticalLease("1"), 0);
  Result("1", kCritical);
  const int64_t lease = CriticalLease("1");
  EXPECT_NE(lease, 0);
  RegisterRemovable("1", 30);
  EXPECT_NE(CriticalLease("1"), lease) << "a new life has its whole time";
  EXPECT_NE(CriticalLease("1"), 0);
  RegisterRemovable("1", 0);
  EXPECT_EQ(CriticalLease("1"), 0);
  RegisterRemovable("1", 30);
  EXPECT_NE(CriticalLease("1"), 0);
  EXPECT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
  EXPECT_THAT(tables_.leases, IsEmpty());
}

TEST_F(HealthRulesTest, WhileFailuresAreHeldBackNoCheckRemovesAnInstance) {
  Plan(1, 50);
  for (const char* id : {"0", "1", "2", "3"}) {
    RegisterRemovable(id, 60);
    Result(id, kPassing);
  }
  for (const char* id : {"0", "1", "2", "3"}) Result(id, kCritical);
  EXPECT_EQ(Held(4), 2);
  Expire(CriticalLease("0"));
  EXPECT_TRUE(Has("0"));
  EXPECT_EQ(tables_.leases[CriticalLease("0")], 60);
  for (int tries = 0; Has("0"); ++tries) {
    ASSERT_LE(tries, 86'400 / 60) << "for a day at most";
    Expire(CriticalLease("0"));
  }
}

// --- Flapping ---

TEST_F(HealthRulesTest, FourChangesWithinAMinuteAreShownAtOnce) {
  Plan(1);
  Register("1", {{"c", 1}});
  Result("1", kPassing);
  EXPECT_THAT(tables_.leases, IsEmpty()) << "a first result is not a change";
  for (int minute = 0; minute < 3; ++minute) {
    for (const State state : {kCritical, kPassing, kWarning, kPassing}) {
      Result("1", state);
      EXPECT_EQ(Shown("1").state(), state);
    }
    EXPECT_THAT(tables_.leases, ElementsAre(testing::Pair(FlapLease("1"), kFlapWindowSeconds)));
    Expire(FlapLease("1"));
    EXPECT_THAT(tables_.leases, IsEmpty());
  }
}

TEST_F(HealthRulesTest, FromTheFifthChangeOnACheckShowsOneChangeAMinute) {
  tables_.feature_level = Level::kCanaries;
  Plan(1);
  Register("1", {{"c", 1}});
  Result("1", kPassing);
  Flap(4);
  const int64_t shown_at = Shown("1").mod_revision();
  Flap(7);
  EXPECT_EQ(Shown("1").mod_revision(), shown_at) << "a held change wakes no watch";
  Result("1", kCritical);
  EXPECT_EQ(tables_.changes, 0) << "the held result is known";
  Expire(FlapLease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical);
  EXPECT_EQ(Shown("1").check_status(0).note(), "because");
  Flap(6);
  EXPECT_EQ(Shown("1").state(), kCritical) << "it still flaps";
  Expire(FlapLease("1"));
  EXPECT_EQ(Shown("1").state(), kPassing);
  Result("1", kWarning);
  Expire(FlapLease("1"));
  EXPECT_EQ(Shown("1").state(), kWarning);
  EXPECT_THAT(tables_.leases, IsEmpty()) << "a calm minute ends the damping";
  Result("1", kPassing);
  EXPECT_EQ(Shown("1").state(), kPassing);
}

TEST_F(HealthRulesTest, AFlappingCheckFailsAtOnceAndRecoversWhenTheMinuteEnds) {
  Plan(1);
  RegisterPassing(2);
  Flap(5);
  EXPECT_EQ(Shown("1").state(), kCritical);
  const int64_t shown_at = Shown("1").mod_revision();
  Flap(7);
  Expire(FlapLease("1"));
  Flap(6);
  EXPECT_EQ(Shown("1").mod_revision(), shown_at) << "neither a held recovery nor its end wakes a watch";
  Expire(FlapLease("1"));
  EXPECT_EQ(Shown("1").state(), kPassing);
  for (const State state : {kWarning, kCritical}) {
    Result("1", state);
    EXPECT_EQ(Shown("1").state(), state);
  }
}

TEST_F(HealthRulesTest, TheLastInstanceOfAServiceRecoversAtOnce) {
  Plan(1);
  RegisterPassing(2);
  Flap(6);
  EXPECT_THAT(States(2), ElementsAre(kPassing, kCritical));
  Result("0", kCritical);
  EXPECT_THAT(States(2), ElementsAre(kCritical, kPassing));
  for (const State state : {kCritical, kPassing, kWarning, kPassing, kCritical}) {
    Result("1", state);
    EXPECT_EQ(Shown("1").state(), state);
  }
  Expire(FlapLease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical) << "the recovery that was held is gone";
}

TEST_F(HealthRulesTest, AFlappingTtlExpiresAtOnceAndReturnsLateOnlyBesideASibling) {
  Plan(1);
  Register("0", {});
  Register("1", {}, /*ttl_s=*/10);
  for (const State after_return : {kPassing, kPassing, kCritical, kCritical}) {
    Expire(Record("1").lease());
    EXPECT_EQ(Shown("1").state(), kCritical);
    Do(ReportCommand("1", kNone));
    EXPECT_EQ(Shown("1").state(), after_return);
  }
  Do(DrainCommand("0"));
  EXPECT_EQ(Shown("1").state(), kPassing);
  Expire(Record("1").lease());
  EXPECT_EQ(Shown("1").state(), kCritical);
  Do(ReportCommand("1", kNone));
  EXPECT_EQ(Shown("1").state(), kPassing);
}

TEST_F(HealthRulesTest, EachCheckCountsItsOwnChanges) {
  Plan(1);
  const int64_t generation = Register("1", {{"a", 1}, {"b", 2}, {"c", 3}});
  for (const State state : {kPassing, kCritical, kPassing}) {
    for (const char* check : {"a", "b", "c"}) Result("1", check, state, generation);
    EXPECT_EQ(Shown("1").state(), state) << "a restart is not flapping";
  }
  Flap(10);
  Result("1", "a", kCritical, generation);
  EXPECT_EQ(Shown("1").state(), kCritical) << "a flapping check does not hide another's failure";
}

TEST_F(HealthRulesTest, AnInstanceTtlIsDampedFromItsFifthChangeOn) {
  tables_.feature_level = Level::kCanaries;
  Register("1", {}, /*ttl_s=*/10);
  for (int round = 0; round < 2; ++round) {
    Expire(Record("1").lease());
    EXPECT_EQ(Shown("1").state(), kCritical);
    if (round == 0) Do(ReportCommand("1", kNone));
    if (round == 1) Register("1", {}, /*ttl_s=*/10);
    EXPECT_EQ(Shown("1").state(), kPassing);
  }
  Expire(Record("1").lease());
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_TRUE(Shown("1").expired());
  Expire(FlapLease("1", kInstanceTtl));
  EXPECT_EQ(Shown("1").state(), kCritical);
  Do(ReportCommand("1", kNone));
  EXPECT_EQ(Shown("1").state(), kCritical);
  Expire(FlapLease("1", kInstanceTtl));
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_EQ(FlapLease("1", kInstanceTtl), 0);
}

TEST_F(HealthRulesTest, AHeldResultDecidesAboutTheRemoval) {
  tables_.feature_level = Level::kCanaries;
  Plan(1);
  RegisterRemovable("1", 30, kPassing);
  Flap(5);
  EXPECT_NE(CriticalLease("1"), 0);
  RegisterRemovable("1", 30);
  EXPECT_EQ(Shown("1").state(), kPassing) << "registering the same check does not end the damping";
  EXPECT_NE(CriticalLease("1"), 0);
  Result("1", kPassing);
  EXPECT_EQ(CriticalLease("1"), 0);
}

TEST_F(HealthRulesTest, CountsOfChangesAreRemovedWithTheirCheckOrInstance) {
  Plan(1);
  Register("1", {{"c", 1}});
  Result("1", kPassing);
  Flap(5);
  Register("1", {{"c", 2}});
  EXPECT_THAT(tables_.leases, IsEmpty());
  Register("1", {{"c", 2}}, /*ttl_s=*/10);
  Result("1", kPassing);
  Flap(1);
  Expire(Record("1").lease());
  Expire(Record("1").lease());
  EXPECT_THAT(tables_.leases, IsEmpty());
  EXPECT_EQ(tables_.size(), 1u) << "only the plan is left";
}

TEST_F(QuietTimeTest, AQuietTimeFromBeforeTheRiseIsTheLastOne) {
  Plan(1);
  Register("1", {{"c", 1}}, /*ttl_s=*/10);
  Result("1", kPassing);
  Result("1", kCritical);
  Expire(Record("1").lease());
  Do(ReportCommand("1", kNone));
  Expire(Record("1").lease());
  tables_.feature_level = Level::kClientHabits;
  Result("1", kPassing);
  Do(ReportCommand("1", kNone));
  EXPECT_EQ(Shown("1").state(), kCritical);
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kPassing);
  EXPECT_EQ(QuietLease("1"), 0);
  for (const State state : {kCritical, kPassing}) {
    Result("1", state);
    EXPECT_EQ(Shown("1").state(), state);
  }
}

TEST_F(QuietTimeTest, AFlappingInstanceShowsOneChangeAMinute) {
  Plan(1);
  Register("1", {{"c", 1}});
  Result("1", kPassing);
  EXPECT_EQ(QuietLease("1"), 0) << "a first result is no flap";
  Result("1", kCritical);
  EXPECT_EQ(Shown("1").state(), kCritical) << "the first failure is shown at once";
  EXPECT_THAT(tables_.leases, ElementsAre(testing::Pair(QuietLease("1"), kQuietSeconds)));
  const int64_t shown_at = Shown("1").mod_revision();
  for (int flap = 0; flap < 10; ++flap) {
    Result("1", kPassing);
    Result("1", kCritical);
  }
  Result("1", kPassing);
  EXPECT_EQ(Shown("1").mod_revision(), shown_at) << "what nobody is shown wakes nobody who watches";
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kPassing) << "what it has come to, once the minute is over";
  EXPECT_NE(QuietLease("1"), 0) << "which was a change, too";
  Result("1", kCritical);
  EXPECT_EQ(Shown("1").state(), kPassing);
  Result("1", kPassing);
  const int64_t lease = QuietLease("1");
  Expire(lease);
  EXPECT_EQ(QuietLease("1"), 0);
  EXPECT_THAT(tables_.leases, IsEmpty());
  Result("1", kCritical);
  EXPECT_EQ(Shown("1").state(), kCritical) << "after a minute without a difference it is shown at once again";
}

TEST_F(QuietTimeTest, TheFirstResultOfACheckIsShownInAQuietTimeToo) {
  Plan(1);
  Register("1", {{"a", 1}, {"b", 2}});
  const int64_t generation = Record("1").generation();
  Result("1", "a", kPassing, generation);
  Result("1", "a", kWarning, generation);
  EXPECT_NE(QuietLease("1"), 0);
  EXPECT_EQ(Shown("1").state(), kStarting);
  Result("1", "b", kPassing, generation);
  EXPECT_EQ(Shown("1").state(), kWarning);
  Result("1", "b", kCritical, generation);
  EXPECT_EQ(Shown("1").state(), kWarning) << "its second is one more change within the minute";
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical);
}

TEST_F(QuietTimeTest, ATtlThatRunsOutTimeAndAgainShowsOneChangeAMinute) {
  Register("1", {}, /*ttl_s=*/10);
  const auto expire = [this] { Expire(Record("1").lease()); };
  const auto beat = [this] { Do(ReportCommand("1", kNone)); };
  expire();
  EXPECT_EQ(Shown("1").state(), kCritical) << "who has gone is to be seen at once";
  EXPECT_EQ(QuietLease("1"), 0);
  beat();
  EXPECT_EQ(Shown("1").state(), kPassing) << "and so is who is back";
  EXPECT_EQ(tables_.leases[QuietLease("1")], kQuietSeconds);
  for (int flap = 0; flap < 5; ++flap) {
    expire();
    EXPECT_EQ(Shown("1").state(), kPassing);
    EXPECT_TRUE(Shown("1").expired());
    beat();
    EXPECT_EQ(Shown("1").state(), kPassing);
  }
  Expire(QuietLease("1"));
  EXPECT_NE(QuietLease("1"), 0) << "that was no quiet minute";
  expire();
  EXPECT_EQ(Shown("1").state(), kPassing);
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical) << "what it has come to";
  beat();
  EXPECT_EQ(Shown("1").state(), kCritical);
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kPassing);
  Expire(QuietLease("1"));
  EXPECT_EQ(QuietLease("1"), 0);
  expire();
  EXPECT_EQ(Shown("1").state(), kCritical) << "after a quiet minute it is shown at once again";
}

TEST_F(QuietTimeTest, AfterAReturnTheFirstFailureOfACheckIsShownAtOnce) {
  Plan(1);
  Register("1", {{"c", 1}}, /*ttl_s=*/10);
  Result("1", kPassing);
  Expire(Record("1").lease());
  Do(ReportCommand("1", kNone));
  const int64_t lease = QuietLease("1");
  EXPECT_NE(lease, 0);
  Result("1", kCritical);
  EXPECT_EQ(Shown("1").state(), kCritical);
  EXPECT_NE(QuietLease("1"), lease) << "a whole minute from here";
  EXPECT_EQ(tables_.leases.size(), 2u);
  Result("1", kPassing);
  EXPECT_EQ(Shown("1").state(), kCritical);
  Expire(Record("1").lease());
  Expire(QuietLease("1"));
  EXPECT_EQ(Shown("1").state(), kCritical) << "the check passes, but now the TTL has run out";
}

TEST_F(QuietTimeTest, RegisteringAgainAfterAnExpiryIsAReturnToo) {
  Register("1", {}, /*ttl_s=*/10);
  Expire(Record("1").lease());
  Register("1", {}, /*ttl_s=*/10);
  EXPECT_EQ(Shown("1").state(), kPassing);
  Expire(Record("1").lease());
  EXPECT_EQ(Shown("1").state(), kPassing) << "one that starts over and over again is quiet";
  Do(ReportCommand("1", kWarning));
  EXPECT_EQ(Shown("1").state(), kWarning) << "what it says of itself is never kept back";
  Expire(Record("1").lease());
  Expire(Record("1").lease());
  EXPECT_FALSE(Has("1")) << "nor is its removal";
  EXPECT_THAT(tables_.leases, IsEmpty());
}

TEST_F(QuietTimeTest, RegisteringAgainDoesNotEndTheQuietTimeOfTheSameChecks) {
  Plan(1);
  Register("1", {{"c", 1}});
  Result("1", kPassing);
  Result("1", kCritical);
  const int64_t lease = QuietLease("1");
  Register("1", {{"c", 1}});
  EXPECT_EQ(QuietLease("1"), lease);
  EXPECT_EQ(Shown("1").state(), kCritical);
  Register("1", {{"c", 2}});
  EXPECT_EQ(QuietLease("1"), 0);
  EXPECT_EQ(Shown("1").state(), kStarting);
  EXPECT_THAT(tables_.leases, IsEmpty());
}

TEST_F(QuietTimeTest, ARemovedInstanceLeavesNoQuietTimeBehind) {
  Plan(1);
  Register("1", {{"c", 1}}, /*ttl_s=*/10);
  Result("1", kPassing);
  Result("1", kCritical);
  EXPECT_EQ(tables_.leases.size(), 2u);
  EXPECT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
  EXPECT_THAT(tables_.leases, IsEmpty());
  EXPECT_EQ(tables_.size(), 1u) << "only the plan is left";
}

// --- The floor ---

TEST_F(HealthRulesTest, HalfOfAServiceMayFailAndIsShown) {
  Plan(1, 50);
  RegisterPassing(4);
  Result("0", kCritical);
  Result("1", kCritical);
  EXPECT_THAT(States(4), ElementsAre(kCritical, kCritical, kPassing, kPassing));
  EXPECT_EQ(Held(4), 0);
}

TEST_F(HealthRulesTest, BelowTheFloorTheLastGoodListIsKeptAndMarked) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2", "3"}) Result(id, kCritical);
  EXPECT_THAT(States(4), ElementsAre(kCritical, kCritical, kPassing, kPassing));
  EXPECT_EQ(Held(4), 2);
  EXPECT_EQ(Shown("3").check_status(0).state(), kCritical) << "what its check says is shown as it is";
}

TEST_F(HealthRulesTest, ExpiriesCountTowardsTheFloorAndHeldOnesAreNotRemoved) {
  Plan(1, 50);
  for (int i = 0; i < 4; ++i) Register(std::to_string(i), {}, /*ttl_s=*/10);
  for (int i = 0; i < 4; ++i) Expire(Record(std::to_string(i)).lease());
  EXPECT_THAT(States(4), ElementsAre(kCritical, kCritical, kPassing, kPassing));
  Expire(Record("3").lease());
  EXPECT_EQ(Shown("3").state(), kPassing);
  EXPECT_TRUE(Shown("3").expired());
  EXPECT_EQ(tables_.leases[Record("3").lease()], 30)
      << "removed when the next lease ends, if it is not held then";
  Expire(Record("0").lease());
  EXPECT_EQ(Shown("0").state(), kCritical)
      << "who fell first stays too: three are the fewest that have a floor";
  EXPECT_EQ(Shown("3").state(), kPassing);
  while (tables_.Get(Space::kSystem, KeyOfInstance("3")).has_value()) {
    ASSERT_LE(Record("3").put_off_s(), 86'400u);
    Expire(Record("3").lease());
  }
}

TEST_F(HealthRulesTest, WhoStaysForTheFloorIsSeldomWritten) {
  tables_.feature_level = Level::kFirstRelease;
  Plan(1, 50);
  for (int i = 0; i < 4; ++i) Register(std::to_string(i), {}, /*ttl_s=*/2);
  for (int i = 0; i < 4; ++i) Expire(Record(std::to_string(i)).lease());
  int64_t longest_s = 0;
  for (int written = 0; Has("0"); ++written) {
    ASSERT_LE(written, 160) << "each is an event for all who watch";
    longest_s = std::max(longest_s, tables_.leases[Record("0").lease()]);
    Expire(Record("0").lease());
  }
  EXPECT_EQ(longest_s, 600) << "so soon it goes once the floor is reached again";
}

TEST_F(HealthRulesTest, FromLevelTwoAPostponedRemovalIsReconsideredEveryMinute) {
  tables_.feature_level = Level::kPromptRemoval;
  Plan(1, 50);
  for (int i = 0; i < 4; ++i) Register(std::to_string(i), {}, /*ttl_s=*/2);
  for (int i = 0; i < 4; ++i) Expire(Record(std::to_string(i)).lease());
  int64_t longest_s = 0;
  for (int written = 0; Has("0"); ++written) {
    ASSERT_LE(written, 24 * 60 + 10) << "watchers get about one event a minute, as from flap damping";
    longest_s = std::max(longest_s, tables_.leases[Record("0").lease()]);
    Expire(Record("0").lease());
  }
  EXPECT_EQ(longest_s, 60);
}

TEST_F(HealthRulesTest, OneThatIsStartingNeitherCountsNorFails) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"4", "5", "6", "7", "8"}) Register(id, {{"c", 1}});
  Result("0", kCritical);
  EXPECT_EQ(Held(9), 0) << "three of four are healthy";
  for (const char* id : {"1", "2", "3"}) Register(id, {{"c", 2}});
  EXPECT_THAT(States(4), ElementsAre(kCritical, kStarting, kStarting, kStarting));
}

TEST_F(HealthRulesTest, WhenTheFloorIsReachedAgainAllIsShownAsItIs) {
  Plan(1, 50);
  for (int i = 0; i < 4; ++i) Register(std::to_string(i), {}, /*ttl_s=*/10);
  for (int i = 0; i < 4; ++i) Expire(Record(std::to_string(i)).lease());
  Do(ReportCommand("0", kPassing));
  EXPECT_THAT(States(4), ElementsAre(kPassing, kCritical, kPassing, kPassing));
  Do(ReportCommand("1", kPassing));
  EXPECT_THAT(States(4), ElementsAre(kPassing, kPassing, kCritical, kCritical));
  EXPECT_EQ(Held(4), 0);
}

TEST_F(HealthRulesTest, AGracefulDeregistrationIsNeverHidden) {
  Plan(1, 50);
  RegisterPassing(4);
  Result("0", kCritical);
  Result("1", kCritical);
  EXPECT_EQ(Do(DeregisterCommand("2")), ClientError::kOk);
  EXPECT_FALSE(tables_.Get(Space::kSystem, KeyOfInstance("2")).has_value());
  EXPECT_EQ(Do(DrainCommand("3")), ClientError::kOk);
  EXPECT_EQ(Shown("3").state(), cairn::v1::INSTANCE_STATE_DRAINING);
}

TEST_F(HealthRulesTest, WhatAnInstanceSaysOfItselfIsNeverHidden) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2", "3"}) Do(ReportCommand(id, kCritical));
  EXPECT_THAT(States(4), ElementsAre(kCritical, kCritical, kCritical, kCritical));
}

TEST_F(HealthRulesTest, WhatWasSetByHandIsNotKeptWhenItIsCleared) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2", "3"}) Result(id, kCritical);
  Do(StatusCommand("0", kPassing));
  EXPECT_EQ(Shown("0").state(), kPassing);
  Do(StatusCommand("0", cairn::v1::INSTANCE_STATE_UNSPECIFIED));
  EXPECT_EQ(Shown("0").state(), kCritical) << "it has failed, and no check has ever said otherwise since";
  EXPECT_FALSE(Shown("0").held());
}

TEST_F(HealthRulesTest, RemovalsThatBringTheFloorBackReleaseWhatIsHeld) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2"}) Result(id, kCritical);
  EXPECT_EQ(Held(4), 1);
  Do(DeregisterCommand("0"));
  Do(DeregisterCommand("1"));
  EXPECT_EQ(Shown("2").state(), kCritical) << "one of two";
}

TEST_F(HealthRulesTest, OneOrTwoInstancesHaveNoFloor) {
  Plan(1, 50);
  RegisterPassing(2);
  Result("0", kCritical);
  Result("1", kCritical);
  EXPECT_THAT(States(2), ElementsAre(kCritical, kCritical));
}

TEST_F(HealthRulesTest, WithAFloorOfZeroNothingIsHeld) {
  Plan(1, 0);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2", "3"}) Result(id, kCritical);
  EXPECT_EQ(Held(4), 0);
}

TEST_F(HealthRulesTest, AnotherFloorCountsAtOnce) {
  Plan(1, 50);
  RegisterPassing(4);
  for (const char* id : {"0", "1", "2", "3"}) Result(id, kCritical);
  EXPECT_EQ(Held(4), 2);
  Plan(2, 50);
  EXPECT_EQ(Held(4), 2);
  Plan(3, 0);
  EXPECT_THAT(States(4), ElementsAre(kCritical, kCritical, kCritical, kCritical));
  EXPECT_EQ(Held(4), 0);
}

TEST_F(HealthRulesTest, InstancesThatWereThereBeforeTheFirstPlanCount) {
  for (int i = 0; i < 4; ++i) Register(std::to_string(i), {}, /*ttl_s=*/10);
  Plan(1, 50);
  for (int i = 0; i < 4; ++i) Expire(Record(std::to_string(i)).lease());
  EXPECT_EQ(Held(4), 2);
}

TEST_F(HealthRulesTest, AChangeCostsTheSameHoweverManyInstancesThereAre) {
  Plan(1, 50);
  for (int i = 0; i < 100; ++i) Register(std::to_string(i), {{"c", 1}});
  for (int i = 0; i < 100; ++i) Result(std::to_string(i), kPassing);
  for (int i = 0; i < 40; ++i) Result(std::to_string(i), kCritical);
  for (int i = 0; i < 100; ++i) Do(DrainCommand(std::to_string(i)));
  for (int i = 0; i < 100; ++i) Do(DeregisterCommand(std::to_string(i)));
  EXPECT_LE(tables_.visited, 300) << "counted once, and looked whether there is another when one goes";
  EXPECT_EQ(tables_.size(), 1u) << "only the plan is left";
}

TEST_F(HealthRulesTest, CountsAgreeWithTheRecordsWhateverHappens) {
  Plan(1, 50);
  uint64_t random = 12345;
  const auto next = [&random](uint64_t below) {
    random = random * 6364136223846793005u + 1442695040888963407u;
    return (random >> 33) % below;
  };
  for (int step = 0; step < 5'000; ++step) {
    tables_.feature_level = step < 2'500 ? Level::kPromptRemoval : kNewestLevel;
    const std::string id = std::to_string(next(8));
    const bool there = tables_.Get(Space::kSystem, KeyOfInstance(id)).has_value();
    switch (next(9)) {
      case 0:
        Register(id, {{"c", 1 + next(2)}}, next(2) == 0 ? 0 : 10);
        break;
      case 1:
        Do(DeregisterCommand(id));
        break;
      case 2:
        Do(next(2) == 0 ? DrainCommand(id) : EndDrainCommand(id));
        break;
      case 3:
        Do(StatusCommand(id, static_cast<State>(next(5))));
        break;
      case 4:
        Do(ReportCommand(id, static_cast<State>(1 + next(4))));
        break;
      case 5:
        if (there && Record(id).lease() != 0) Expire(Record(id).lease());
        break;
      case 6:
        if (QuietLease(id) != 0) Expire(QuietLease(id));
        if (FlapLease(id) != 0) Expire(FlapLease(id));
        break;
      default:
        if (there) Result(id, next(2) == 0 ? kPassing : kCritical);
    }
    internal::ServiceCount expected;
    for (int i = 0; i < 8; ++i) {
      if (!tables_.Get(Space::kSystem, KeyOfInstance(std::to_string(i))).has_value()) continue;
      const internal::InstanceRecord record = Record(std::to_string(i));
      const bool by_hand = record.set_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
      const State truly = by_hand ? record.set_state() : TrueState(record);
      const bool is_held = record.held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
      if (is_held) {
        ASSERT_FALSE(IsHealthy(truly)) << "step " << step;
      }
      expected.set_held(expected.held() + (is_held ? 1 : 0));
      if (record.draining() || (by_hand ? !IsHealthy(truly) : truly == kStarting)) continue;
      expected.set_instances(expected.instances() + 1);
      expected.set_healthy(expected.healthy() + (IsHealthy(truly) ? 1 : 0));
    }
    internal::ServiceCount counted;
    if (const auto value = tables_.Get(Space::kSystem, ServiceCountKeyOf("default", "web"))) {
      ASSERT_TRUE(counted.ParseFromString(*value->bytes));
    }
    ASSERT_EQ(counted.SerializeAsString(), expected.SerializeAsString()) << "step " << step;
    const bool below = expected.instances() >= 3 && 2 * expected.healthy() < expected.instances();
    ASSERT_TRUE(below || expected.held() == 0) << "step " << step << ": held although the floor is reached";
  }
}

}  // namespace
}  // namespace cairn::storage
