// The rules of Consul's keys and sessions, on tables in maps.
#include "storage/tables/consul/consul_rules.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/kv_rules.h"
#include "storage/tables/consul/session_rules.h"
#include "storage/tables/registry/registry_rules.h"
#include "tests/unit/storage/mvcc/fake_tables.h"
#include "tests/unit/storage/tables/consul/consul_commands.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::internal::ConsulEntry;
using cairn::internal::ConsulResult;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

constexpr auto kCas = internal::CONSUL_VERB_CAS;
constexpr auto kGet = internal::CONSUL_VERB_GET;
constexpr auto kDelete = internal::CONSUL_VERB_DELETE;
constexpr auto kDeleteCas = internal::CONSUL_VERB_DELETE_CAS;
constexpr auto kDeleteTree = internal::CONSUL_VERB_DELETE_TREE;
constexpr auto kGetTree = internal::CONSUL_VERB_GET_TREE;

class ConsulRulesTest : public testing::Test {
 protected:
  ConsulResult Do(const ConsulCommand& command) {
    tables_.Begin();
    ConsulResult result = ApplyConsulCommand(command, &tables_);
    if (!result.errors().empty()) {
      EXPECT_EQ(tables_.changes, 0) << "a command that failed changed something";
      EXPECT_TRUE(result.entries().empty());
    }
    return result;
  }
  ConsulResult Run(const std::vector<ConsulOp>& ops) { return Do(TxnOf(ops)); }
  bool Holds(const std::vector<ConsulOp>& ops) { return Run(ops).errors().empty(); }
  std::string What(const ConsulResult& result) {
    return result.errors().empty() ? "nothing is wrong" : result.errors(0).what();
  }
  void Session(const std::string& id, const SessionSpec& spec = {}) {
    EXPECT_TRUE(Do(CreateSessionCommand(id, spec)).errors().empty());
  }
  bool HasSession(const std::string& id) {
    return tables_.Get(Space::kSystem, ConsulSessionKey(id)).has_value();
  }
  std::optional<ConsulEntry> Key(const std::string& key) {
    const ConsulResult result = Run({Op(kGet, key)});
    return result.entries().empty() ? std::nullopt : std::optional(result.entries(0));
  }
  std::string Holder(const std::string& key) {
    const auto entry = Key(key);
    return entry.has_value() ? entry->session() : "no such key";
  }
  // Of the session, or of the lock-delay of the key.
  void ExpireLeaseOf(const std::string& record_key) {
    const auto value = tables_.Get(Space::kSystem, record_key);
    ASSERT_TRUE(value.has_value()) << record_key;
    ASSERT_LT(value->lease, 0);
    tables_.Begin();
    ExpireConsulRecords(tables_.KeysOf(value->lease), &tables_);
    EXPECT_TRUE(tables_.KeysOf(value->lease).empty());
    tables_.leases.erase(value->lease);
  }
  bool Delayed(const std::string& key) {
    return tables_.Get(Space::kSystem, ConsulDelayKey(key)).has_value();
  }
  void Registry(const RegistryCommand& command) {
    tables_.Begin();
    ASSERT_EQ(ApplyRegistryCommand(command, &tables_, nullptr), ClientError::kOk);
    for (const char* id : {"1", "2"}) OnInstanceChanged(KeyOfInstance(id), &tables_);
  }

  FakeTables tables_;
};

// --- Keys ---

TEST_F(ConsulRulesTest, FromLevelSevenASessionRecordsItsCreatorUntilItEnds) {
  const auto has_creator = [this](const std::string& id) {
    return tables_.Get(Space::kSystem, ConsulCreatorKey(id, "ann")).has_value();
  };
  for (const auto& [id, level] : {std::pair("old", Level::kLastResort), std::pair("new", Level::kOwners)}) {
    tables_.feature_level = level;
    tables_.Begin();
    ASSERT_TRUE(ApplyConsulCommand(CreateSessionCommand(id, {}), &tables_, "ann").errors().empty());
  }
  EXPECT_FALSE(has_creator("old"));
  EXPECT_TRUE(has_creator("new"));
  ConsulCommand end;
  end.mutable_end_session()->set_id("new");
  Do(end);
  EXPECT_FALSE(has_creator("new"));
}

TEST_F(ConsulRulesTest, AValueStandsUnderEtcdsKeyAndFlagsBesideIt) {
  const ConsulResult put = Run({SetOp("a", "1", 42)});
  EXPECT_EQ(put.entries(0).create_index(), 2);
  EXPECT_EQ(put.entries(0).modify_index(), 2);
  EXPECT_EQ(put.entries(0).value(), "") << "only reads show values";
  EXPECT_EQ(*tables_.Get(Space::kEtcd, "a")->bytes, "1");
  EXPECT_EQ(tables_.Get(Space::kSystem, ConsulMarkKey("a"))->mod_revision, Revision(2)) << "one transaction";
  EXPECT_EQ(Key("a")->flags(), 42u);
  Run({SetOp("a", "2")});
  EXPECT_EQ(Key("a")->flags(), 0u) << "a put without flags clears them";
  EXPECT_EQ(Key("a")->create_index(), 2);
  EXPECT_EQ(Key("a")->modify_index(), 3);
  EXPECT_EQ(tables_.size(), 1u) << "what says nothing does not stand there";
}

TEST_F(ConsulRulesTest, APutThatChangesNothingMovesNoIndex) {
  Run({SetOp("a", "1", 7)});
  const ConsulResult again = Run({SetOp("a", "1", 7)});
  EXPECT_EQ(tables_.changes, 0);
  EXPECT_EQ(again.entries(0).modify_index(), 2);
  Run({SetOp("a", "1", 8)});
  EXPECT_EQ(Key("a")->modify_index(), 3) << "flags are part of the key";
}

TEST_F(ConsulRulesTest, CasSetsAtItsIndexOnly) {
  EXPECT_FALSE(Holds({IndexOp(kCas, "a", 1, "x")})) << "it does not exist";
  EXPECT_TRUE(Holds({IndexOp(kCas, "a", 0, "1")}));
  EXPECT_FALSE(Holds({IndexOp(kCas, "a", 0, "x")})) << "it exists";
  EXPECT_FALSE(Holds({IndexOp(kCas, "a", 1, "x")}));
  EXPECT_TRUE(Holds({IndexOp(kCas, "a", 2, "2")}));
  EXPECT_EQ(Key("a")->value(), "2");
  const ConsulResult stale = Run({IndexOp(kCas, "a", 2, "x")});
  EXPECT_TRUE(stale.errors(0).refused());
  EXPECT_EQ(What(stale), "failed to set key \"a\", index is stale");
}

TEST_F(ConsulRulesTest, DeleteCasDeletesAtItsIndexOnlyAndIsContentWithNoKey) {
  Run({SetOp("a", "1")});
  EXPECT_FALSE(Holds({IndexOp(kDeleteCas, "a", 0)})) << "0 deletes nothing";
  EXPECT_FALSE(Holds({IndexOp(kDeleteCas, "a", 7)}));
  EXPECT_TRUE(Holds({IndexOp(kDeleteCas, "a", 2)}));
  EXPECT_FALSE(Key("a").has_value());
  EXPECT_TRUE(Holds({IndexOp(kDeleteCas, "a", 2)}));
}

TEST_F(ConsulRulesTest, DeletionTakesFlagsAndLockWithIt) {
  Session("s");
  Run({LockOp("a", "s", "1")});
  Run({Op(kDelete, "a")});
  EXPECT_EQ(tables_.size(), 2u) << "the session and its place at its node are left";
  Run({SetOp("a", "2")});
  EXPECT_EQ(Key("a")->lock_index(), 0u);
  EXPECT_EQ(Holder("a"), "");
}

TEST_F(ConsulRulesTest, ATreeIsReadAndDeletedByItsPrefix) {
  Run({SetOp("a/1", "1"), SetOp("a/2", "2", 5), SetOp("b", "3")});
  const ConsulResult tree = Run({Op(kGetTree, "a/")});
  ASSERT_EQ(tree.entries_size(), 2);
  EXPECT_EQ(tree.entries(1).key(), "a/2");
  EXPECT_EQ(tree.entries(1).value(), "2");
  EXPECT_EQ(tree.entries(1).flags(), 5u);
  Run({Op(kDeleteTree, "a/")});
  EXPECT_TRUE(Run({Op(kGetTree, "a/")}).entries().empty());
  EXPECT_EQ(tables_.size(), 1u) << "b is left";
}

TEST_F(ConsulRulesTest, ATreeTooLargeForATransactionIsRefused) {
  tables_.Begin();
  for (size_t i = 0; i <= kMaxConsulTree; ++i) tables_.Put(Space::kEtcd, "a" + std::to_string(i), "", 0);
  EXPECT_THAT(What(Run({Op(kDeleteTree, "a")})), HasSubstr("more than 10000 keys"));
  EXPECT_TRUE(Holds({Op(kGetTree, "a1")}));
}

TEST_F(ConsulRulesTest, ATransactionReadsALimitedNumberOfBytes) {
  tables_.Begin();
  const std::string value(1 << 20, 'v');
  for (const char* key : {"a/1", "a/2", "a/3", "b/1", "b/2", "b/3", "c/1", "c/2", "c/3"}) {
    tables_.Put(Space::kEtcd, key, value, 0);
  }
  EXPECT_THAT(What(Run({Op(kGetTree, "")})), HasSubstr("more than 10000 keys or 8 MiB begin with \"\""));
  EXPECT_TRUE(Holds({Op(kGetTree, "a"), Op(kGetTree, "b")}));
  const ConsulResult again = Run(std::vector<ConsulOp>(64, Op(kGetTree, "a")));
  EXPECT_THAT(What(again), HasSubstr("reads more than 8 MiB: split it"));
  EXPECT_EQ(again.errors(0).op(), 2u);
  EXPECT_EQ(again.errors_size(), 62) << "one for each operation that failed";
  EXPECT_TRUE(Holds({Op(kDeleteTree, "")})) << "what is deleted is not read";
  EXPECT_EQ(tables_.size(), 0u);
}

// --- Transactions ---

TEST_F(ConsulRulesTest, OperationsSeeWhatThoseBeforeThemHaveLeft) {
  const ConsulResult result =
      Run({SetOp("a", "1"), Op(kGet, "a"), SetOp("a", "2"), Op(kDelete, "a"),
           Op(internal::CONSUL_VERB_CHECK_NOT_EXISTS, "a"), IndexOp(kCas, "a", 0, "3"), Op(kGetTree, "")});
  ASSERT_EQ(What(result), "nothing is wrong");
  EXPECT_EQ(result.entries(1).value(), "1");
  EXPECT_EQ(result.entries(result.entries_size() - 1).value(), "3");
  EXPECT_EQ(Key("a")->value(), "3");
}

TEST_F(ConsulRulesTest, AKeyDeletedAndSetAgainIsANewOne) {
  Session("s");
  Run({LockOp("a", "s", "1")});
  Run({Op(kDelete, "a"), SetOp("a", "1")});
  EXPECT_EQ(Key("a")->create_index(), Key("a")->modify_index());
  EXPECT_EQ(Holder("a"), "");
  Do(EndSessionCommand("s"));
  EXPECT_EQ(tables_.size(), 1u) << "nothing is left of the session";
}

TEST_F(ConsulRulesTest, OneFailureUndoesAllAndEachIsNamed) {
  Run({SetOp("a", "1")});
  const ConsulResult result = Run({SetOp("b", "2"), IndexOp(kCas, "a", 99, "x"), Op(kDelete, "a"),
                                   Op(kGet, "nothing"), SetOp("", "x"), ConsulOp()});
  ASSERT_EQ(result.errors_size(), 4);
  EXPECT_EQ(result.errors(0).op(), 1u);
  EXPECT_EQ(result.errors(1).op(), 3u);
  EXPECT_EQ(result.errors(1).what(), "key \"nothing\" doesn't exist");
  EXPECT_EQ(result.errors(2).what(), "Must provide key");
  EXPECT_FALSE(result.errors(2).refused());
  EXPECT_EQ(result.errors(3).op(), 5u);
  EXPECT_TRUE(Key("a").has_value());
  EXPECT_FALSE(Key("b").has_value());
}

TEST_F(ConsulRulesTest, ChecksHoldOrSayWhatTheyFound) {
  Session("s");
  Run({LockOp("a", "s", "1")});
  const uint64_t index = static_cast<uint64_t>(Key("a")->modify_index());
  EXPECT_TRUE(
      Holds({IndexOp(internal::CONSUL_VERB_CHECK_INDEX, "a", index),
             SessionOp(internal::CONSUL_VERB_CHECK_SESSION, "a", "s"),
             Op(internal::CONSUL_VERB_CHECK_NOT_EXISTS, "b"), Op(internal::CONSUL_VERB_GET_OR_EMPTY, "b")}));
  EXPECT_THAT(What(Run({IndexOp(internal::CONSUL_VERB_CHECK_INDEX, "a", 9)})),
              HasSubstr("current modify index " + std::to_string(index) + " != 9"));
  EXPECT_THAT(What(Run({SessionOp(internal::CONSUL_VERB_CHECK_SESSION, "a", "t")})),
              HasSubstr("current session \"s\" != \"t\""));
  EXPECT_THAT(What(Run({IndexOp(internal::CONSUL_VERB_CHECK_INDEX, "b", 1)})), HasSubstr("doesn't exist"));
  EXPECT_EQ(What(Run({Op(internal::CONSUL_VERB_CHECK_NOT_EXISTS, "a")})), "key \"a\" exists");
}

// --- Locks ---

TEST_F(ConsulRulesTest, ALockIsOneSessionsAtATime) {
  Session("s");
  Session("t");
  EXPECT_TRUE(Holds({LockOp("a", "s", "1")}));
  EXPECT_EQ(Key("a")->lock_index(), 1u);
  EXPECT_EQ(What(Run({LockOp("a", "t", "2")})), "failed to lock key \"a\", lock is already held");
  EXPECT_TRUE(Holds({LockOp("a", "s", "3")})) << "the holder locks again";
  EXPECT_EQ(Key("a")->lock_index(), 1u) << "and is the same holder";
  EXPECT_EQ(Key("a")->value(), "3");
  EXPECT_FALSE(Holds({UnlockOp("a", "t")}));
  EXPECT_TRUE(Holds({UnlockOp("a", "s", "4")}));
  EXPECT_EQ(Key("a")->value(), "4");
  EXPECT_EQ(Holder("a"), "");
  EXPECT_TRUE(Holds({LockOp("a", "t", "5")})) << "a release has no delay";
  EXPECT_EQ(Key("a")->lock_index(), 2u);
}

TEST_F(ConsulRulesTest, ALockNeedsASessionThatLives) {
  EXPECT_EQ(What(Run({LockOp("a", "nobody")})), "invalid session \"nobody\"");
  EXPECT_EQ(What(Run({LockOp("a", "")})), "missing session");
  EXPECT_FALSE(Run({LockOp("a", "nobody")}).errors(0).refused());
  EXPECT_FALSE(Holds({UnlockOp("a", "nobody")})) << "there is no key";
}

TEST_F(ConsulRulesTest, APutLeavesTheLockWithItsHolder) {
  Session("s");
  Run({LockOp("a", "s", "1")});
  Run({SetOp("a", "2")});
  EXPECT_EQ(Holder("a"), "s");
  EXPECT_EQ(Key("a")->lock_index(), 1u);
}

// --- The end of a session ---

TEST_F(ConsulRulesTest, ASessionThatIsDestroyedReleasesItsKeys) {
  Session("s");
  Session("t");
  Run({LockOp("a", "s", "1"), LockOp("b", "s", "2"), LockOp("c", "t", "3")});
  const int64_t before = Key("a")->modify_index();
  Do(EndSessionCommand("s"));
  EXPECT_FALSE(HasSession("s"));
  EXPECT_EQ(Holder("a"), "");
  EXPECT_EQ(Holder("b"), "");
  EXPECT_EQ(Holder("c"), "t");
  EXPECT_EQ(Key("a")->value(), "1");
  EXPECT_GT(Key("a")->modify_index(), before) << "who waits for the lock sees it";
  EXPECT_EQ(tables_.Get(Space::kEtcd, "a")->mod_revision, Revision(before)) << "etcd's clients see no change";
  EXPECT_TRUE(Holds({LockOp("a", "t", "")}));
  Do(EndSessionCommand("s"));
  EXPECT_EQ(tables_.changes, 0) << "it has ended";
}

TEST_F(ConsulRulesTest, ASessionThatDeletesItsKeysDoes) {
  Session("s", {.delete_keys = true});
  Run({LockOp("a", "s", "1"), SetOp("b", "2")});
  Do(EndSessionCommand("s"));
  EXPECT_FALSE(Key("a").has_value());
  EXPECT_TRUE(Key("b").has_value());
  EXPECT_EQ(tables_.size(), 1u) << "nothing is left of session and lock";
}

TEST_F(ConsulRulesTest, ASessionEndsWithItsTtl) {
  Session("s", {.ttl_s = 12});
  Run({LockOp("a", "s", "1")});
  EXPECT_THAT(tables_.leases, ElementsAre(Pair(-1, 12)));
  ExpireLeaseOf(ConsulSessionKey("s"));
  EXPECT_FALSE(HasSession("s"));
  EXPECT_EQ(Holder("a"), "");
}

TEST_F(ConsulRulesTest, ADestroyedSessionLeavesNoLease) {
  Session("s", {.ttl_s = 12});
  Do(EndSessionCommand("s"));
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(ConsulRulesTest, NoneLocksWhileTheLockDelayLasts) {
  Session("s", {.lock_delay_s = 15});
  Session("t");
  Run({LockOp("a", "s", "1"), LockOp("b", "s", "2")});
  Do(EndSessionCommand("s"));
  EXPECT_THAT(tables_.leases, ElementsAre(Pair(-1, 15))) << "one for all its keys";
  EXPECT_EQ(What(Run({LockOp("a", "t", "x")})), "failed to lock key \"a\" due to lock delay");
  EXPECT_TRUE(Holds({SetOp("a", "3")})) << "the delay is the lock's, not the key's";
  EXPECT_TRUE(Holds({LockOp("c", "t", "x")}));
  ExpireLeaseOf(ConsulDelayKey("a"));
  EXPECT_FALSE(Delayed("b"));
  EXPECT_TRUE(Holds({LockOp("a", "t", "x")}));
}

TEST_F(ConsulRulesTest, TheLockDelayHoldsForKeysThatTheSessionDeleted) {
  Session("s", {.lock_delay_s = 1, .delete_keys = true});
  Session("t");
  Run({LockOp("a", "s", "1")});
  Do(EndSessionCommand("s"));
  EXPECT_FALSE(Holds({LockOp("a", "t", "x")}));
}

TEST_F(ConsulRulesTest, TheLockDelayIsAMinuteAtMostAndOfWholeSeconds) {
  Session("s", {.lock_delay_s = 3600});
  Run({LockOp("a", "s")});
  Do(EndSessionCommand("s"));
  ConsulCommand fraction = CreateSessionCommand("t");
  fraction.mutable_create_session()->mutable_session()->set_lock_delay_ns(1);
  Do(fraction);
  Run({LockOp("b", "t")});
  Do(EndSessionCommand("t"));
  EXPECT_THAT(tables_.leases, ElementsAre(Pair(-2, 1), Pair(-1, 60)));
}

TEST_F(ConsulRulesTest, AReleaseBeforeTheEndLeavesNoLockDelay) {
  Session("s", {.lock_delay_s = 15});
  Run({LockOp("a", "s", "1")});
  Run({UnlockOp("a", "s", "1")});
  Do(EndSessionCommand("s"));
  EXPECT_FALSE(Delayed("a"));
}

// --- Checks ---

TEST_F(ConsulRulesTest, ASessionEndsWhenItsCheckTurnsCritical) {
  Registry(RegisterCommand("1", 10));
  Registry(RegisterCommand("2", 10));
  Session("s", {.instance = "1"});
  Session("t", {.instance = "2"});
  Run({LockOp("a", "s", "1")});
  Registry(StatusCommand("1", cairn::v1::INSTANCE_STATE_WARNING));
  EXPECT_TRUE(HasSession("s")) << "a warning is no end";
  Registry(RegisterCommand("1", 10, "10.0.0.2"));
  EXPECT_TRUE(HasSession("s")) << "nor is another registration";
  Registry(StatusCommand("1", cairn::v1::INSTANCE_STATE_CRITICAL));
  EXPECT_FALSE(HasSession("s"));
  EXPECT_TRUE(HasSession("t"));
  EXPECT_EQ(Holder("a"), "");
}

TEST_F(ConsulRulesTest, ASessionDependsOnItsOwnCheckAlone) {
  const auto on_port = [](const std::string& id) {
    ConsulCommand command = CreateSessionCommand(id, {.instance = "1"});
    command.mutable_create_session()->mutable_session()->mutable_instances(0)->set_check("port");
    return command;
  };
  Registry(PlanCommand(1));
  Registry(RegisterCommand("1", 10));
  Session("ttl", {.instance = "1"});
  Run({LockOp("a", "ttl", "1")});
  RegistryCommand both = RegisterCommand("1", 10);
  both.mutable_register_()->add_checks()->set_id("port");
  Registry(both);
  const int64_t generation = tables_.revision().value();
  EXPECT_EQ(Holder("a"), "ttl") << "a check that has not run yet says nothing of another";
  EXPECT_EQ(What(Do(on_port("port"))), "Check 'port' is in critical state");
  Registry(ResultCommand("1", "port", cairn::v1::INSTANCE_STATE_CRITICAL, generation));
  EXPECT_EQ(Holder("a"), "ttl");
  Session("another", {.instance = "1"});
  // The quiet time is over with another registration.
  both.mutable_register_()->mutable_checks(0)->set_fingerprint(7);
  both.mutable_register_()->mutable_checks(0)->set_state(cairn::v1::INSTANCE_STATE_PASSING);
  Registry(both);
  EXPECT_TRUE(Do(on_port("port")).errors().empty());
  Registry(ReportCommand("1", cairn::v1::INSTANCE_STATE_CRITICAL));
  EXPECT_TRUE(HasSession("port"));
  EXPECT_FALSE(HasSession("ttl") || HasSession("another"));
}

TEST_F(ConsulRulesTest, ASessionEndsWhenTheTtlOfItsInstanceRunsOut) {
  Registry(RegisterCommand("1", 10));
  Session("s", {.instance = "1"});
  const int64_t lease = tables_.Get(Space::kSystem, KeyOfInstance("1"))->lease;
  tables_.Begin();
  ExpireInstances(tables_.KeysOf(lease), &tables_);
  OnInstanceChanged(KeyOfInstance("1"), &tables_);
  EXPECT_FALSE(HasSession("s"));
}

TEST_F(ConsulRulesTest, ASessionEndsWhenItsInstanceDrainsOrGoes) {
  for (const char* id : {"1", "2"}) Registry(RegisterCommand(id, 10));
  Session("s", {.ttl_s = 20, .instance = "1"});
  Session("t", {.instance = "2"});
  Registry(DrainCommand("1"));
  EXPECT_FALSE(HasSession("s"));
  Registry(DeregisterCommand("2"));
  EXPECT_FALSE(HasSession("t"));
  EXPECT_EQ(tables_.leases.size(), 1u) << "that of the instance that drains";
}

TEST_F(ConsulRulesTest, ASessionEndsWhenItsCheckIsTakenAway) {
  RegistryCommand both = RegisterCommand("1", 10);
  both.mutable_register_()->add_checks()->set_id("port");
  Registry(both);
  const int64_t generation = tables_.revision().value();
  Registry(PlanCommand(1));
  Registry(ResultCommand("1", "port", cairn::v1::INSTANCE_STATE_PASSING, generation));
  Session("ttl", {.instance = "1"});
  ConsulCommand on_port = CreateSessionCommand("port", {.instance = "1"});
  on_port.mutable_create_session()->mutable_session()->mutable_instances(0)->set_check("port");
  EXPECT_TRUE(Do(on_port).errors().empty());
  Registry(both);
  EXPECT_TRUE(HasSession("ttl") && HasSession("port")) << "nothing of it has changed";
  Registry(RegisterCommand("1", 10));
  EXPECT_FALSE(HasSession("port"));
  EXPECT_TRUE(HasSession("ttl"));
  Registry(RegisterCommand("1", 0));
  EXPECT_FALSE(HasSession("ttl"));
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(ConsulRulesTest, ASessionCannotBeginWithACheckThatIsCriticalOrMissing) {
  EXPECT_EQ(What(Do(CreateSessionCommand("s", {.ttl_s = 10, .instance = "1"}))),
            "Missing check 'service:1' registration");
  Registry(RegisterCommand("1", 0));
  EXPECT_EQ(What(Do(CreateSessionCommand("s", {.ttl_s = 10, .instance = "1"}))),
            "Missing check 'service:1' registration")
      << "an instance that stays has no check of its TTL";
  Registry(RegisterCommand("1", 10, "10.0.0.1", cairn::v1::INSTANCE_STATE_CRITICAL));
  EXPECT_EQ(What(Do(CreateSessionCommand("s", {.ttl_s = 10, .instance = "1"}))),
            "Check 'service:1' is in critical state");
  EXPECT_FALSE(HasSession("s"));
  EXPECT_EQ(tables_.leases.size(), 1u) << "that of the instance";
}

TEST_F(ConsulRulesTest, OnlyWhatAddsTakesSpace) {
  EXPECT_TRUE(TakesSpace(TxnOf({Op(kGet, "a"), SetOp("a", "1")})));
  EXPECT_TRUE(TakesSpace(TxnOf({LockOp("a", "s")})));
  EXPECT_TRUE(TakesSpace(CreateSessionCommand("s")));
  EXPECT_FALSE(TakesSpace(EndSessionCommand("s")));
  EXPECT_FALSE(TakesSpace(TxnOf({Op(kDelete, "a"), UnlockOp("a", "s"), Op(kGet, "a")})));
}

}  // namespace
}  // namespace cairn::storage
