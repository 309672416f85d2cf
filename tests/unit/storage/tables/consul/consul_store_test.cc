// Consul's keys in the store beside etcd's: one key for both.
#include <string>
#include <tuple>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/shared/table_rules.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/consul/consul_commands.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;
using cairn::internal::ConsulEntry;
using cairn::internal::ConsulResult;
using testing::ElementsAre;
using testing::IsEmpty;

class ConsulStoreTest : public testing::TestWithParam<Form> {
 protected:
  ConsulResult Do(const ConsulCommand& command) {
    ConsulResult result;
    const Result answer = h_.Propose({Replicated(command)}).results.at(0).result;
    EXPECT_EQ(answer.error, ClientError::kOk);
    EXPECT_TRUE(result.ParseFromString(answer.body));
    return result;
  }
  ConsulEntry Key(const std::string& key) {
    const ConsulResult result = Do(TxnOf({Op(internal::CONSUL_VERB_GET_OR_EMPTY, key)}));
    return result.entries_size() == 1 ? result.entries(0) : ConsulEntry();
  }
  int64_t LeaseOf(const std::string& record) {
    const auto value = h_.store().FindSystem(record).value();
    EXPECT_TRUE(value.has_value());
    return value.has_value() ? value->lease : 0;
  }

  StoreHarness h_{{}, GetParam()};
};

TEST_P(ConsulStoreTest, EtcdsPutChangesTheValueAndTheIndexAndNothingElse) {
  Do(CreateSessionCommand("s"));
  ConsulOp lock = LockOp("k", "s", "1");
  lock.set_flags(9);
  Do(TxnOf({lock}));
  const int64_t created = Key("k").create_index();
  h_.Propose({PutCommand("k", "2")});
  const ConsulEntry after = Key("k");
  EXPECT_EQ(after.value(), "2");
  EXPECT_EQ(after.modify_index(), h_.store().revision().value());
  EXPECT_EQ(after.create_index(), created);
  EXPECT_EQ(after.flags(), 9u);
  EXPECT_EQ(after.session(), "s");
  EXPECT_EQ(after.lock_index(), 1u);
}

TEST_P(ConsulStoreTest, AFenceEndsWithTheNextOneOrItsLease) {
  ConsulCommand raise;
  raise.mutable_raise_fence()->set_agent("10.0.0.1:8500");
  const auto put_with = [this](const std::string& fence) {
    Command put = PutCommand("k", fence);
    put.set_fence(fence);
    return h_.Propose({put}).results.at(0).result.error;
  };
  const std::string first = Do(raise).fence(), second = Do(raise).fence();
  EXPECT_EQ(put_with(second), ClientError::kOk);
  EXPECT_EQ(put_with(first), ClientError::kLateWrite);
  EXPECT_EQ(Key("k").value(), second);
  ASSERT_EQ(h_.store().AllLeases().size(), 1u);
  h_.Propose({ExpireCommand(LeaseOf(FenceKeyOf(second)))});
  EXPECT_EQ(put_with(second), ClientError::kLateWrite);
  EXPECT_EQ(h_.store().system_key_count(), 0u);
}

TEST_P(ConsulStoreTest, ASessionWithALeaseOfOneTtlGetsTheSecondAsGrace) {
  for (const uint32_t lease_s : {15u, 30u}) {
    const std::string id = std::to_string(lease_s);
    ConsulCommand command = CreateSessionCommand(id, {.ttl_s = lease_s});
    command.mutable_create_session()->mutable_session()->set_ttl("15.0s");
    Do(command);
    EXPECT_EQ(h_.store().GraceOf(LeaseId(LeaseOf(ConsulSessionKey(id)))), absl::Seconds(30 - lease_s));
  }
}

TEST_P(ConsulStoreTest, WhenEtcdDeletesAKeyFlagsAndLockGoInTheSameRevision) {
  Do(CreateSessionCommand("s"));
  Do(TxnOf({LockOp("k1", "s", "1"), SetOp("k2", "2", 5), SetOp("k3", "3")}));
  const size_t with_locks = h_.store().system_key_count();
  const Outcome outcome = h_.Propose({DeleteCommand("k", "l")});
  ASSERT_EQ(outcome.events.size(), 1u) << "one revision";
  EXPECT_EQ(outcome.events[0].events.size(), 6u) << "three keys, two marks, one held key";
  EXPECT_EQ(h_.store().system_key_count(), with_locks - 3);
  h_.Propose({PutCommand("k1", "new")});
  EXPECT_EQ(Key("k1").session(), "");
  EXPECT_EQ(Key("k1").lock_index(), 0u);
  Do(EndSessionCommand("s"));
  EXPECT_EQ(h_.store().system_key_count(), 0u);
}

TEST_P(ConsulStoreTest, AKeyThatGoesWithItsEtcdLeaseTakesItsLockAlong) {
  Do(CreateSessionCommand("s"));
  h_.Propose({GrantCommand(50, 10), PutCommand("k", "1", 50)});
  // Consul's put detaches the key from the lease, as etcd's without one does; etcd's attaches it again.
  Do(TxnOf({LockOp("k", "s", "1")}));
  EXPECT_THAT(h_.store().KeysOfLease(LeaseId(50)), IsEmpty());
  h_.Propose({PutCommand("k", "1", 50)});
  EXPECT_EQ(Key("k").session(), "s");
  h_.Propose({ExpireCommand(50)});
  EXPECT_EQ(Key("k").modify_index(), 0) << "gone";
  EXPECT_FALSE(h_.store().FindSystem(ConsulMarkKey("k")).value().has_value());
}

TEST_P(ConsulStoreTest, EtcdsTransactionThatDeletesAndPutsMakesAKeyWithoutALock) {
  Do(CreateSessionCommand("s"));
  Do(TxnOf({LockOp("k", "s", "1")}));
  Command txn;
  *txn.mutable_txn()->add_success()->mutable_request_delete_range() = DeleteCommand("k").delete_range();
  h_.Propose({txn});
  EXPECT_FALSE(h_.store().FindSystem(ConsulHeldKey("s", "k")).value().has_value());
}

TEST_P(ConsulStoreTest, ASessionsLeaseEndsItAndTheLockDelaysLeaseThatOne) {
  Do(CreateSessionCommand("s", {.ttl_s = 10, .lock_delay_s = 5}));
  Do(CreateSessionCommand("t"));
  Do(TxnOf({LockOp("k", "s", "1")}));
  EXPECT_TRUE(h_.store().Leases().empty()) << "no lease of a client";
  const Outcome ended = h_.Propose({ExpireCommand(LeaseOf(ConsulSessionKey("s")))});
  EXPECT_EQ(ended.events.size(), 1u);
  EXPECT_EQ(Key("k").session(), "");
  ASSERT_EQ(h_.store().AllLeases().size(), 1u);
  EXPECT_EQ(h_.store().AllLeases()[0].granted_ttl_s, 5);
  EXPECT_EQ(Do(TxnOf({LockOp("k", "t", "2")})).errors_size(), 1);
  h_.Propose({ExpireCommand(LeaseOf(ConsulDelayKey("k")))});
  EXPECT_EQ(Do(TxnOf({LockOp("k", "t", "2")})).errors_size(), 0);
  EXPECT_TRUE(h_.store().AllLeases().empty());
}

TEST_P(ConsulStoreTest, AnInstanceWhoseTtlRunsOutEndsTheSessionsOfItsCheck) {
  h_.Propose({Replicated(RegisterCommand("1", 10))});
  Do(CreateSessionCommand("s", {.ttl_s = 60, .instance = "1"}));
  Do(TxnOf({LockOp("k", "s", "1")}));
  const Outcome outcome = h_.Propose({ExpireCommand(LeaseOf(KeyOfInstance("1")))});
  EXPECT_EQ(outcome.events.size(), 1u) << "with the instance, in one revision";
  EXPECT_EQ(Key("k").session(), "");
  EXPECT_FALSE(h_.store().FindSystem(ConsulSessionKey("s")).value().has_value());
  EXPECT_EQ(h_.store().AllLeases().size(), 1u) << "the instance's";
}

TEST_P(ConsulStoreTest, AnInstanceWhoseCheckFailsEndsTheSessionsOfThatCheck) {
  RegistryCommand registration = RegisterCommand("1", 0);
  registration.mutable_register_()->add_checks()->set_id("port");
  h_.Propose({Replicated(registration)});
  const int64_t generation = h_.store().revision().value();
  const auto report = [&](State state) {
    return h_.Propose({Replicated(ResultCommand("1", "port", state, generation))});
  };
  ConsulCommand session = CreateSessionCommand("s", {.instance = "1"});
  session.mutable_create_session()->mutable_session()->mutable_instances(0)->set_check("port");
  const auto has_session = [&] { return h_.store().FindSystem(ConsulSessionKey("s")).value().has_value(); };
  h_.Propose({Replicated(PlanCommand(1))});
  report(kPassing);
  EXPECT_EQ(Do(session).errors_size(), 0);
  EXPECT_EQ(report(kCritical).events.size(), 1u) << "with the instance, in one revision";
  EXPECT_FALSE(has_session());
  // What it comes to in the quiet minute counts when that is over.
  const std::string quiet = QuietKeyOf({"default", "web", "1"});
  report(kPassing);
  EXPECT_EQ(Do(session).errors_size(), 1);
  h_.Propose({ExpireCommand(LeaseOf(quiet))});
  EXPECT_EQ(Do(session).errors_size(), 0);
  report(kCritical);
  EXPECT_TRUE(has_session());
  h_.Propose({ExpireCommand(LeaseOf(quiet))});
  EXPECT_FALSE(has_session());
  const uint64_t hash = h_.store().state_hash();
  h_.CrashAndReplay(1);
  EXPECT_EQ(h_.store().state_hash(), hash);
}

TEST_P(ConsulStoreTest, SessionsOfInstancesThatAreHeldEndWhenTheyAreHeldNoLonger) {
  h_.Propose({Replicated(PlanCommand(1, /*floor_percent=*/50))});
  for (const char* id : {"0", "1", "2", "3"}) h_.Propose({Replicated(RegisterCommand(id, 10))});
  Do(CreateSessionCommand("s", {.instance = "3"}));
  for (const char* id : {"0", "1", "2", "3"}) h_.Propose({ExpireCommand(LeaseOf(KeyOfInstance(id)))});
  EXPECT_TRUE(h_.store().FindSystem(ConsulSessionKey("s")).value().has_value()) << "nobody believes it";
  h_.Propose({Replicated(ReportCommand("0", cairn::v1::INSTANCE_STATE_PASSING))});
  EXPECT_TRUE(h_.store().FindSystem(ConsulSessionKey("s")).value().has_value());
  h_.Propose({Replicated(ReportCommand("1", cairn::v1::INSTANCE_STATE_PASSING))});
  EXPECT_FALSE(h_.store().FindSystem(ConsulSessionKey("s")).value().has_value())
      << "what was reported of another instance showed this one as it is";
}

TEST_P(ConsulStoreTest, AFullDiskStopsWhatAddsAndLetsTheRestPass) {
  Do(CreateSessionCommand("s"));
  Do(TxnOf({LockOp("k", "s", "1")}));
  h_.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  const Outcome outcome = h_.Propose(
      {Replicated(TxnOf({SetOp("k", "2")})), Replicated(CreateSessionCommand("t")),
       Replicated(TxnOf({Op(internal::CONSUL_VERB_DELETE, "k")})), Replicated(EndSessionCommand("s"))});
  EXPECT_EQ(outcome.results[0].result.error, ClientError::kNoSpace);
  EXPECT_EQ(outcome.results[1].result.error, ClientError::kNoSpace);
  EXPECT_EQ(outcome.results[2].result.error, ClientError::kOk);
  EXPECT_EQ(outcome.results[3].result.error, ClientError::kOk);
  EXPECT_EQ(h_.store().system_key_count(), 0u);
}

TEST_P(ConsulStoreTest, LocksAndSessionsComeBackAfterACrash) {
  Do(CreateSessionCommand("s", {.ttl_s = 10}));
  Do(TxnOf({LockOp("k", "s", "1"), SetOp("f", "2", 3)}));
  h_.Propose({DeleteCommand("f")});
  const uint64_t hash = h_.store().state_hash();
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    h_.CrashAndReplay(seed);
    EXPECT_EQ(h_.store().state_hash(), hash);
    EXPECT_TRUE(h_.store().FindSystem(ConsulHeldKey("s", "k")).value().has_value());
    EXPECT_FALSE(h_.store().FindSystem(ConsulMarkKey("f")).value().has_value());
  }
}

// --- Scans over both spaces ---

TEST_P(ConsulStoreTest, AScanShowsItsScopesAtOneRevisionAndWhatHasGone) {
  h_.Propose({PutCommand("a", "1")});                       // 2
  Do(TxnOf({SetOp("b", "2", 7)}));                          // 3
  h_.Propose({PutCommand("c", "3"), PutCommand("d", "")});  // 4, 5
  h_.Propose({DeleteCommand("c")});                         // 6
  using Seen = std::tuple<Space, std::string, int64_t>;
  std::vector<Seen> seen;
  std::vector<std::string> values;
  auto run = h_.store().StartScan(
      {{.space = Space::kEtcd, .prefix = ""},
       {.space = Space::kSystem, .prefix = ConsulMarkKey("b"), .single = true},
       {.space = Space::kEtcd, .prefix = "b", .single = true, .values = false}},
      [&](Space space, std::string_view key, const TableValue& value) {
        seen.emplace_back(space, key,
                          value.version == 0 ? -value.mod_revision.value() : value.mod_revision.value());
        values.push_back(value.bytes == nullptr ? "-" : *value.bytes);
        return true;
      });
  h_.Propose({PutCommand("a", "later")});
  EXPECT_EQ(h_.Run(std::move(run), absl::Nanoseconds(1)).revision, Revision(6));
  EXPECT_THAT(seen, testing::UnorderedElementsAre(Seen(Space::kEtcd, "a", 2), Seen(Space::kEtcd, "b", 3),
                                                  Seen(Space::kEtcd, "c", -6), Seen(Space::kEtcd, "d", 5),
                                                  Seen(Space::kSystem, ConsulMarkKey("b"), 3),
                                                  Seen(Space::kEtcd, "b", 3)));
  EXPECT_EQ(values.back(), "-") << "without its value";
  EXPECT_THAT(values, testing::Contains("1"));
}

// Who waits for changes would miss the deletion.
TEST_P(ConsulStoreTest, AScanShowsWhatHadGoneAlsoWhenThatIsCompactedMeanwhile) {
  h_.Propose({PutCommand("a", "1"), PutCommand("b", "1")});  // 2, 3
  h_.Propose({DeleteCommand("b")});                          // 4
  std::vector<std::string> seen;
  auto run = h_.store().StartScan({{.prefix = "", .values = false}},
                                  [&](Space, std::string_view key, const TableValue&) {
                                    seen.emplace_back(key);
                                    return true;
                                  });
  ASSERT_EQ(run->Resume(absl::Nanoseconds(1), [] {}), ReadRun::Step::kYield);
  ASSERT_THAT(seen, ElementsAre("a"));
  h_.Propose({CompactCommand(4)});
  h_.Background();
  EXPECT_EQ(h_.Run(std::move(run)).revision, Revision(4));
  EXPECT_THAT(seen, ElementsAre("a", "b"));
}

TEST_P(ConsulStoreTest, AScanEndsWhenItsVisitorHasEnough) {
  for (const char* key : {"a", "b", "c"}) h_.Propose({PutCommand(key, "1")});
  std::vector<std::string> seen;
  const Result result = h_.Run(h_.store().StartScan({{.prefix = ""}, {.prefix = "c", .single = true}},
                                                    [&](Space, std::string_view key, const TableValue&) {
                                                      seen.emplace_back(key);
                                                      return seen.size() < 2;
                                                    }));
  EXPECT_EQ(result.error, ClientError::kOk);
  EXPECT_THAT(seen, ElementsAre("a", "b"));
}

INSTANTIATE_TEST_SUITE_P(Forms, ConsulStoreTest, testing::Values(Form::kMemory, Form::kRocksDb),
                         [](const auto& info) { return NameOf(info.param); });

}  // namespace
}  // namespace cairn::storage
