// Checks that an instance's owner reports: each lives and runs out for itself.
#include "storage/tables/registry/ttl_checks.h"

#include <iterator>
#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

struct Wanted {
  std::string id;
  State state = kNone;
  uint32_t ttl_s = 10;
  uint32_t remove_after_s = 0;
};

class TtlChecksTest : public testing::Test {
 protected:
  ClientError Do(const RegistryCommand& command) {
    tables_.Begin();
    const ClientError error = ApplyRegistryCommand(command, &tables_, nullptr);
    if (error != ClientError::kOk) {
      EXPECT_EQ(tables_.changes, 0) << "a command that failed changed something";
    }
    return error;
  }
  void Register(const std::string& id, const std::vector<Wanted>& checks) {
    RegistryCommand command = RegisterCommand(id, own_ttl_s_);
    for (const Wanted& wanted : checks) {
      internal::CheckRecord* check = command.mutable_register_()->add_checks();
      check->set_id(wanted.id);
      check->set_fingerprint(wanted.ttl_s == 0 ? 2 : 1);
      check->set_state(wanted.state);
      check->set_ttl_s(wanted.ttl_s);
      check->set_remove_after_s(wanted.remove_after_s);
    }
    EXPECT_EQ(Do(command), ClientError::kOk);
  }
  ClientError Report(const std::string& check, State state, const std::string& note = "") {
    RegistryCommand command = ReportCommand("1", state, note);
    command.mutable_report()->set_check(check);
    return Do(command);
  }
  int64_t LeaseOf(const std::string& key) {
    const auto value = tables_.Get(Space::kSystem, key);
    return value.has_value() ? value->lease : 0;
  }
  int64_t TtlOf(const std::string& check) { return LeaseOf(TtlCheckKeyOf(KeyOfInstance("1"), check)); }
  int64_t QuietTime() { return LeaseOf(QuietKeyOfInstance(KeyOfInstance("1"))); }
  int64_t FlapWindow(const std::string& check) { return LeaseOf(FlapKeyOf(KeyOfInstance("1"), check)); }
  void Expire(int64_t lease) {
    ASSERT_NE(lease, 0);
    tables_.Begin();
    ExpireInstances(tables_.KeysOf(lease), &tables_);
    EXPECT_TRUE(tables_.KeysOf(lease).empty());
    tables_.leases.erase(lease);
  }
  cairn::v1::Instance Shown(const std::string& id = "1") {
    cairn::v1::Instance instance;
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance(id));
    EXPECT_TRUE(value.has_value());
    if (value.has_value()) {
      instance.ParseFromString(EncodeInstance(ParseInstanceRecord(*value), value->mod_revision));
    }
    return instance;
  }
  // Of the checks, in their order, and of the instance.
  std::vector<State> States() {
    const cairn::v1::Instance instance = Shown();
    std::vector<State> states;
    for (const cairn::v1::CheckStatus& check : instance.check_status()) states.push_back(check.state());
    states.push_back(instance.state());
    return states;
  }

  FakeTables tables_;
  uint32_t own_ttl_s_ = 0;  // of what is registered
};

TEST_F(TtlChecksTest, EachHasAStateOfItsOwnAndTheWorstIsTheInstances) {
  Register("1", {{"a"}, {"b", kPassing}});
  EXPECT_EQ(States(), (std::vector{kStarting, kPassing, kStarting}));
  EXPECT_EQ(Report("a", kWarning, "slow"), ClientError::kOk);
  EXPECT_EQ(States(), (std::vector{kWarning, kPassing, kWarning}));
  EXPECT_EQ(Shown().check_status(0).note(), "slow");
  EXPECT_EQ(Report("a", kPassing), ClientError::kOk);
  EXPECT_EQ(Report("b", kCritical), ClientError::kOk);
  EXPECT_EQ(States(), (std::vector{kPassing, kCritical, kCritical}));
}

TEST_F(TtlChecksTest, OneThatIsNotReportedInTimeTurnsCriticalAlone) {
  Register("1", {{"a", kPassing, 10}, {"b", kPassing, 20}});
  EXPECT_EQ(tables_.leases[TtlOf("a")], 10);
  EXPECT_EQ(tables_.leases[TtlOf("b")], 20);
  Expire(TtlOf("a"));
  EXPECT_EQ(States(), (std::vector{kCritical, kPassing, kCritical}));
  EXPECT_EQ(Shown().check_status(0).note(), "TTL expired");
  Expire(TtlOf("b"));
  EXPECT_EQ(States(), (std::vector{kCritical, kCritical, kCritical})) << "at once, too";
  EXPECT_EQ(Report("a", kPassing), ClientError::kOk);
  EXPECT_EQ(States(), (std::vector{kPassing, kCritical, kCritical}));
  EXPECT_EQ(tables_.leases[TtlOf("a")], 10) << "it lives again";
}

TEST_F(TtlChecksTest, AReportWithoutAStateOrOfNoSuchCheckChangesNothing) {
  Register("1", {{"a", kPassing}, {"run", kPassing, /*ttl_s=*/0}});
  EXPECT_EQ(Report("a", kNone), ClientError::kInstanceInvalid);
  EXPECT_EQ(Report("b", kPassing), ClientError::kInstanceNotFound);
  EXPECT_EQ(Report("run", kCritical), ClientError::kInstanceNotFound) << "members run it";
  ASSERT_EQ(Do(PlanCommand(1)), ClientError::kOk);
  EXPECT_EQ(Do(ResultCommand("1", "a", kCritical, Shown().generation())), ClientError::kInstanceNotFound)
      << "and not this one";
  EXPECT_EQ(Report("a", kPassing), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0) << "it is known";
}

TEST_F(TtlChecksTest, ANewRegistrationGoesOnFromWhereTheyWereUnlessItSaysOtherwise) {
  Register("1", {{"a"}, {"b", kPassing}, {"c", kPassing}});
  ASSERT_EQ(Report("a", kWarning, "slow"), ClientError::kOk);
  Expire(TtlOf("c"));
  const int64_t before = TtlOf("a");
  Register("1", {{"a"}, {"b", kCritical}, {"c"}});
  EXPECT_EQ(States(), (std::vector{kWarning, kCritical, kCritical, kCritical}));
  EXPECT_EQ(Shown().check_status(0).note(), "slow");
  EXPECT_NE(TtlOf("a"), before) << "its TTL begins anew";
  EXPECT_FALSE(tables_.leases.contains(before));
  EXPECT_EQ(TtlOf("c"), 0) << "what has run out stays so";
  EXPECT_EQ(Shown().check_status(2).note(), "TTL expired");
  Register("1", {{"c", kCritical}});
  EXPECT_EQ(Shown().check_status(0).note(), "") << "its owner says so now";
  Register("1", {{"c", kPassing}});
  EXPECT_EQ(States(), (std::vector{kPassing, kPassing}));
  EXPECT_NE(TtlOf("c"), 0);
  EXPECT_EQ(TtlOf("a"), 0);
  Register("1", {{"c", kPassing, /*ttl_s=*/0}});
  EXPECT_EQ(TtlOf("c"), 0) << "the members run it from now on";
}

TEST_F(TtlChecksTest, NothingIsLeftOfAnInstanceThatGoes) {
  Register("1", {{"a", kCritical, 10, /*remove_after_s=*/60}, {"b", kPassing}});
  ASSERT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
  EXPECT_TRUE(tables_.leases.empty());
  EXPECT_EQ(tables_.size(), 0u);
}

TEST_F(TtlChecksTest, OneThatStaysCriticalTakesItsInstanceAlong) {
  Register("1", {{"a", kPassing, 10, /*remove_after_s=*/60}});
  const std::string key = CriticalKeyOf(KeyOfInstance("1"), "a");
  EXPECT_EQ(LeaseOf(key), 0);
  Expire(TtlOf("a"));
  EXPECT_EQ(tables_.leases[LeaseOf(key)], 60);
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  EXPECT_EQ(LeaseOf(key), 0);
  ASSERT_EQ(Report("a", kCritical), ClientError::kOk);
  Expire(LeaseOf(key));
  EXPECT_FALSE(tables_.Get(Space::kSystem, KeyOfInstance("1")).has_value());
  EXPECT_EQ(TtlOf("a"), 0);
}

TEST_F(TtlChecksTest, EachExpiryIsShownAtOnce) {
  Register("1", {{"a", kPassing}});
  for (int round = 0; round < 5; ++round) {
    Expire(TtlOf("a"));
    EXPECT_EQ(States(), (std::vector{kCritical, kCritical}));
    Report("a", kPassing);
  }
}

TEST_F(TtlChecksTest, TheThirdExpiryWithinAMinuteIsHeld) {
  tables_.feature_level = Level::kCanaries;
  Register("1", {{"a", kPassing}});
  for (int round = 0; round < 2; ++round) {
    Expire(TtlOf("a"));
    EXPECT_EQ(States(), (std::vector{kCritical, kCritical}));
    if (round == 0) Report("a", kPassing);
    if (round == 1) Register("1", {{"a", kPassing}});
    EXPECT_EQ(States(), (std::vector{kPassing, kPassing}));
  }
  Expire(TtlOf("a"));
  EXPECT_EQ(States(), (std::vector{kPassing, kPassing}));
  Expire(FlapWindow("a"));
  EXPECT_EQ(States(), (std::vector{kCritical, kCritical}));
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  EXPECT_EQ(States(), (std::vector{kPassing, kPassing})) << "the owner's report is never held";
  Expire(FlapWindow("a"));
  EXPECT_EQ(FlapWindow("a"), 0);
}

TEST_F(TtlChecksTest, OneThatRunsOutAgainAndAgainIsShownOnceAMinute) {
  tables_.feature_level = Level::kPromptRemoval;
  Register("1", {{"a", kPassing}});
  Expire(TtlOf("a"));
  EXPECT_EQ(QuietTime(), 0);
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  ASSERT_NE(QuietTime(), 0) << "it begins with the return";
  Expire(TtlOf("a"));
  EXPECT_EQ(States(), (std::vector{kPassing, kPassing}));
  EXPECT_EQ(Report("a", kCritical), ClientError::kOk);
  EXPECT_EQ(States(), (std::vector{kCritical, kCritical})) << "what the owner says is never kept back";
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  Expire(TtlOf("a"));
  Expire(QuietTime());
  EXPECT_EQ(States(), (std::vector{kCritical, kCritical})) << "as it is, when the minute is over";
  Expire(QuietTime());
  EXPECT_EQ(QuietTime(), 0) << "nothing has become of it since";
}

TEST_F(TtlChecksTest, WhatIsKeptBackIsShownWhenTheChecksAreOthers) {
  tables_.feature_level = Level::kPromptRemoval;
  Register("1", {{"a", kPassing}});
  Expire(TtlOf("a"));
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  Expire(TtlOf("a"));
  ASSERT_EQ(States(), (std::vector{kPassing, kPassing})) << "for a minute";
  Register("1", {{"a"}, {"b", kPassing}});
  EXPECT_EQ(QuietTime(), 0);
  EXPECT_EQ(States(), (std::vector{kCritical, kPassing, kCritical})) << "nothing else would ever show it";
  EXPECT_EQ(Shown().check_status(0).note(), "TTL expired");
}

TEST_F(TtlChecksTest, AFailureThatIsHeldBackIsNoneThatTheOwnerReports) {
  ASSERT_EQ(Do(PlanCommand(1, /*floor_percent=*/80)), ClientError::kOk);
  for (const char* id : {"1", "2", "3"}) Register(id, {{"a", kPassing}});
  Expire(TtlOf("a"));
  EXPECT_EQ(Shown().state(), kPassing);
  EXPECT_TRUE(Shown().held());
  ASSERT_EQ(Report("a", kPassing), ClientError::kOk);
  ASSERT_EQ(Report("a", kCritical), ClientError::kOk);
  EXPECT_EQ(Shown().state(), kCritical);
  EXPECT_FALSE(Shown().held());
}

// Whatever happens to an instance, in whichever order.
class TtlChecksByChanceTest : public TtlChecksTest {
 protected:
  uint32_t Below(uint32_t limit) { return static_cast<uint32_t>(random_() % limit); }

  void DoSomething() {
    const State states[] = {kPassing, kWarning, kCritical, kNone};
    const std::string ids[] = {"a", "b", "run"};
    switch (Below(9)) {
      case 0: {
        std::vector<Wanted> checks;
        for (const std::string& id : ids) {
          const uint32_t ttl_s = id == "run" ? 0 : 10;
          if (Below(4) != 0) checks.push_back({id, states[Below(4)], ttl_s, Below(2) * 60});
        }
        own_ttl_s_ = Below(2) * 10;
        return Register("1", checks);
      }
      case 1:
        if (Below(8) == 0) Do(DeregisterCommand("1"));
        return;
      case 2:
        if (const auto value = tables_.Get(Space::kSystem, KeyOfInstance("1"))) {
          Do(ResultCommand("1", "run", states[Below(3)], ParseInstanceRecord(*value).generation()));
        }
        return;
      case 3:
        Do(ReportCommand("1", states[Below(4)]));
        return;
      case 4:
      case 5:
      case 6:
        Report(ids[Below(2)], states[Below(3)]);
        return;
      default:
        if (tables_.leases.empty()) return;
        return Expire(std::next(tables_.leases.begin(), Below(tables_.leases.size()))->first);
    }
  }

  void CheckAll() {
    for (const auto& [lease, ttl_s] : tables_.leases) {
      ASSERT_FALSE(tables_.KeysOf(lease).empty()) << "a lease is left behind";
    }
    const auto value = tables_.Get(Space::kSystem, KeyOfInstance("1"));
    if (!value.has_value()) {
      ASSERT_TRUE(tables_.leases.empty());
      return;
    }
    const internal::InstanceRecord record = ParseInstanceRecord(*value);
    internal::QuietRecord quiet;
    if (const auto found = tables_.Get(Space::kSystem, QuietKeyOfInstance(KeyOfInstance("1")))) {
      ASSERT_TRUE(quiet.ParseFromString(*found->bytes));
      ASSERT_EQ(quiet.pending_size(), record.checks_size());
    }
    ASSERT_TRUE(!record.expiry_kept_back() || quiet.expiry_changed() || FlapWindow("") != 0);
    for (const internal::CheckRecord& check : record.checks()) {
      ASSERT_EQ(TtlOf(check.id()), check.lease()) << check.id();
      if (check.ttl_s() == 0) continue;
      const State state = StateOfTtlCheck(check);
      const bool counts = LeaseOf(CriticalKeyOf(KeyOfInstance("1"), check.id())) != 0;
      ASSERT_EQ(counts, check.remove_after_s() != 0 && state == kCritical) << check.id();
      if (check.state() != state) {
        ASSERT_TRUE(quiet.expiry_changed() || FlapWindow(check.id()) != 0)
            << check.id() << " would never be shown as it is";
      }
    }
  }

  std::mt19937 random_;
};

TEST_F(TtlChecksByChanceTest, NothingIsLeftBehindOrKeptBackForEver) {
  ASSERT_EQ(Do(PlanCommand(1)), ClientError::kOk);
  for (uint32_t seed = 0; seed < 300 && !HasFatalFailure(); ++seed) {
    random_.seed(seed);
    Do(DeregisterCommand("1"));  // The level never falls during the life of an instance.
    for (int step = 0; step < 100; ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step));
      // The seeds take turns: the old rule, a rise in the middle, the new rule.
      const bool has_risen = step >= 100 - 50 * static_cast<int>(seed % 3);
      tables_.feature_level = has_risen ? Level::kClientHabits : Level::kPromptRemoval;
      DoSomething();
      CheckAll();
      if (HasFatalFailure()) return;
    }
  }
}

}  // namespace
}  // namespace cairn::storage
