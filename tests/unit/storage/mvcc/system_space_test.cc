// The system space beside etcd's: what is common to both, and what one never sees of the other.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/mvcc/state_rewrite.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/v2keys/v2_rules.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;
using cairn::internal::InstanceRecord;
using testing::ElementsAre;
using testing::IsEmpty;

class SystemSpaceTest : public testing::TestWithParam<Form> {
 protected:
  static StoreOptions Options() {
    StoreOptions options;
    options.checkpoint_min_events = 10;
    return options;
  }

  ClientError Do(const RegistryCommand& command) {
    return h_.Propose({Replicated(command)}).results.at(0).result.error;
  }
  InstanceRecord Record(const std::string& id) {
    InstanceRecord record;
    const auto value = h_.store().FindSystem(KeyOfInstance(id)).value();
    EXPECT_TRUE(value.has_value()) << id;
    if (value.has_value()) {
      EXPECT_TRUE(record.ParseFromString(*value->bytes));
    }
    return record;
  }
  bool Has(const std::string& id) { return h_.store().FindSystem(KeyOfInstance(id)).value().has_value(); }
  std::string HashKv() { return h_.Run(h_.store().StartHashKv(Revision(0))).body; }
  etcdserverpb::RangeResponse Everything() {
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_range_end(std::string(1, '\0'));
    etcdserverpb::RangeResponse response;
    response.ParseFromString(h_.Run(h_.store().StartRange(request)).body);
    return response;
  }

  StoreHarness h_{Options(), GetParam()};
};

TEST_P(SystemSpaceTest, ARegistrationIsAnEventOfItsSpaceInTheCommonOrderOfRevisions) {
  const Outcome outcome =
      h_.Propose({PutCommand("a", "1"), Replicated(RegisterCommand("1", 10)), PutCommand("b", "2")});
  ASSERT_EQ(outcome.events.size(), 3u);
  EXPECT_EQ(outcome.events[0].events[0].space, Space::kEtcd);
  EXPECT_EQ(outcome.events[1].events[0].space, Space::kSystem);
  EXPECT_EQ(outcome.events[1].events[0].key, KeyOfInstance("1"));
  EXPECT_EQ(outcome.events[1].revision.value(), 3);
  cairn::internal::RegistryResult result;
  ASSERT_TRUE(result.ParseFromString(outcome.results[1].result.body));
  EXPECT_EQ(result.generation(), 3);
  const std::vector<RevisionEvents> stored = h_.Events(2, 4);
  ASSERT_EQ(stored.size(), 3u);
  EXPECT_EQ(stored[1].events[0].space, Space::kSystem);
  EXPECT_EQ(*stored[1].events[0].wire, *outcome.events[1].events[0].wire);
}

TEST_P(SystemSpaceTest, ARecordThatCannotBeReadIsNoAbsentOneAndIsReported) {
  StoreOptions options;
  options.hot_value_bytes = 0;
  StoreHarness h(options, GetParam());
  int reports = 0;
  h.store().SetOnDamage([&reports] { ++reports; });
  h.Propose({Replicated(RegisterCommand("1", 10))});
  EXPECT_TRUE(h.store().FindSystem(KeyOfInstance("1")).value().has_value());
  EXPECT_EQ(reports, 0);
  h.RotRecord(KeyOfInstance("1"));
  EXPECT_TRUE(absl::IsDataLoss(h.store().FindSystem(KeyOfInstance("1")).status()));
  EXPECT_EQ(reports, 1);
}

TEST_P(SystemSpaceTest, ADirectoryOfV2GoesWithoutItsValuesBeingRead) {
  StoreOptions options;
  options.hot_value_bytes = 0;
  StoreHarness h(options, GetParam());
  for (int i = 0; i < 20; ++i) h.Propose({PutCommand("/jobs/" + std::to_string(i), "v")});
  h.Rot({Revision(12), 0});
  const int reads = h.disk().blocking_reads;
  cairn::internal::V2Command command;
  command.set_kind(cairn::internal::V2Command::DELETE);
  command.set_path("/jobs");
  command.set_recursive(true);
  EXPECT_EQ(h.Propose({CommandOf(command)}).results.at(0).result.error, ClientError::kOk);
  EXPECT_LE(h.disk().blocking_reads, reads + 2) << "the first one tells how old the directory is";
  EXPECT_EQ(h.store().key_count(), 0u);
}

TEST_P(SystemSpaceTest, RequestsOfEtcdsApiNeitherSeeNorTouchIt) {
  ASSERT_EQ(Do(RegisterCommand("1", 10)), ClientError::kOk);
  h_.Propose({PutCommand(KeyOfInstance("1"), "the same key")});
  EXPECT_EQ(Everything().count(), 1);
  EXPECT_EQ(Everything().kvs(0).version(), 1);
  EXPECT_EQ(h_.store().key_count(), 1u);
  EXPECT_EQ(h_.store().system_key_count(), 1u);
  EXPECT_TRUE(h_.store().Leases().empty());
  EXPECT_EQ(h_.store().lease_count(), 0u);
  EXPECT_EQ(h_.store().AllLeases().size(), 1u);

  Command compare;
  auto* condition = compare.mutable_txn()->add_compare();
  condition->set_key(std::string(1, '\0'));
  condition->set_range_end(std::string(1, '\0'));
  condition->set_target(etcdserverpb::Compare::VERSION);
  condition->set_result(etcdserverpb::Compare::EQUAL);
  condition->set_version(1);
  *compare.mutable_txn()->add_success()->mutable_request_delete_range() =
      DeleteCommand(std::string(1, '\0'), std::string(1, '\0')).delete_range();
  const Outcome outcome = h_.Propose({compare});
  ASSERT_EQ(outcome.events.size(), 1u);
  EXPECT_EQ(outcome.events[0].events.size(), 1u);
  EXPECT_EQ(Everything().count(), 0);
  EXPECT_EQ(Record("1").ttl_s(), 10u);
}

TEST_P(SystemSpaceTest, AClientCanNeitherAttachToNorRevokeALeaseOfTheStoresOwn) {
  Do(RegisterCommand("1", 10));
  const int64_t own = Record("1").lease();
  ASSERT_LT(own, 0);
  Command revoke;
  revoke.mutable_lease_revoke()->set_id(own);
  Command txn;
  *txn.mutable_txn()->add_success()->mutable_request_put() = PutCommand("a", "1", own).put();
  const Outcome outcome = h_.Propose({PutCommand("a", "1", own), txn, revoke, GrantCommand(own, 5)});
  EXPECT_EQ(outcome.results[0].result.error, ClientError::kLeaseNotFound);
  EXPECT_EQ(outcome.results[1].result.error, ClientError::kLeaseNotFound);
  EXPECT_EQ(outcome.results[2].result.error, ClientError::kLeaseNotFound);
  EXPECT_EQ(outcome.results[3].result.error, ClientError::kLeaseIdReserved);
  EXPECT_THAT(h_.store().KeysOfLease(LeaseId(own)), IsEmpty());
  EXPECT_TRUE(Has("1"));
}

TEST_P(SystemSpaceTest, ExpiryHasTwoPhasesAndOnlyTheLeadersOwnTermCounts) {
  Do(RegisterCommand("1", 10));
  const int64_t lease = Record("1").lease();
  EXPECT_THAT(h_.Propose({ExpireCommand(lease, /*term=*/2)}, 1).events, IsEmpty());
  EXPECT_FALSE(Record("1").expired());
  Outcome outcome = h_.Propose({ExpireCommand(lease)});
  ASSERT_EQ(outcome.events.size(), 1u);
  EXPECT_FALSE(outcome.events[0].events[0].is_delete);
  EXPECT_TRUE(Record("1").expired());
  const int64_t second = Record("1").lease();
  EXPECT_NE(second, lease);
  ASSERT_EQ(outcome.leases.size(), 2u);
  EXPECT_EQ(outcome.leases[0].id.value(), second);
  EXPECT_EQ(outcome.leases[0].granted_ttl_s, 30);
  EXPECT_EQ(outcome.leases[1].kind, LeaseChange::Kind::kRemoved);
  EXPECT_THAT(h_.Propose({ExpireCommand(lease)}).events, IsEmpty()) << "it has gone already";
  outcome = h_.Propose({ExpireCommand(second)});
  ASSERT_EQ(outcome.events.size(), 1u);
  EXPECT_TRUE(outcome.events[0].events[0].is_delete);
  EXPECT_FALSE(Has("1"));
  EXPECT_TRUE(h_.store().AllLeases().empty());
}

TEST_P(SystemSpaceTest, TheExpiryOfAnEarlierGenerationDoesNothing) {
  Do(RegisterCommand("1", 10));
  const int64_t lease = Record("1").lease();
  h_.Propose({Replicated(RegisterCommand("1", 10)), ExpireCommand(lease)});
  EXPECT_FALSE(Record("1").expired());
  EXPECT_EQ(h_.store().AllLeases().size(), 1u);
}

TEST_P(SystemSpaceTest, ManyExpireInOneCommandEachInARevisionOfItsOwn) {
  std::vector<Command> commands;
  for (int i = 0; i < 500; ++i) commands.push_back(Replicated(RegisterCommand(std::to_string(i), 10)));
  h_.Propose(std::move(commands));
  Command expire;
  expire.mutable_lease_expire()->set_term(1);
  for (const LeaseInfo& lease : h_.store().AllLeases())
    expire.mutable_lease_expire()->add_ids(lease.id.value());
  ASSERT_EQ(expire.lease_expire().ids_size(), 500);
  EXPECT_EQ(h_.Propose({expire}).events.size(), 500u);
  EXPECT_EQ(h_.store().AllLeases().size(), 500u);
  EXPECT_TRUE(Record("77").expired());
}

TEST_P(SystemSpaceTest, WithoutSpaceNothingIsRegisteredButWhatIsThereChangesAndGoes) {
  Do(RegisterCommand("1", 10));
  Command alarm;
  alarm.mutable_alarm_change()->set_type(etcdserverpb::NOSPACE);
  h_.Propose({alarm});
  EXPECT_EQ(Do(RegisterCommand("2", 10)), ClientError::kNoSpace);
  EXPECT_EQ(Do(ReportCommand("1", kWarning)), ClientError::kOk);
  EXPECT_EQ(Do(DrainCommand("1")), ClientError::kOk);
  EXPECT_EQ(Do(StatusCommand("1", kPassing)), ClientError::kOk);
  EXPECT_EQ(Do(DeregisterCommand("1")), ClientError::kOk);
  EXPECT_FALSE(Has("1"));
}

TEST_P(SystemSpaceTest, ComesBackFromCheckpointsAndFromEventsAlone) {
  for (bool damage : {false, true}) {
    for (int i = 0; i < 30; ++i) {
      h_.Propose(
          {Replicated(RegisterCommand(std::to_string(i % 7), 10)), PutCommand(std::to_string(i % 5), "v")});
      h_.Background();
    }
    Do(DeregisterCommand("3"));
    const uint64_t hash = h_.store().state_hash();
    const std::string hash_kv = HashKv();
    h_.Flush();
    ASSERT_FALSE(h_.disk().BlobNames().empty());
    if (damage) {
      for (const std::string& name : h_.disk().BlobNames())
        h_.disk().EditBlob(name, [](std::string* bytes) { bytes->clear(); });
    }
    h_.CrashAndReplay(1);
    // The second time with the quiet time of the one that had expired and came back.
    EXPECT_EQ(h_.store().system_key_count(), damage ? 7u : 6u);
    EXPECT_EQ(h_.store().key_count(), 5u);
    EXPECT_EQ(h_.store().state_hash(), hash);
    EXPECT_EQ(HashKv(), hash_kv);
    const int64_t lease = Record("1").lease();
    h_.Propose({ExpireCommand(lease)});
    EXPECT_TRUE(Record("1").expired()) << "the record is attached to its lease again";
  }
}

TEST_P(SystemSpaceTest, CompactionRemovesTheHistoryOfBothSpaces) {
  for (int i = 0; i < 20; ++i) {
    h_.Propose({Replicated(RegisterCommand("1", 10)), PutCommand("a", std::to_string(i))});
  }
  Do(DeregisterCommand("1"));
  Do(RegisterCommand("2", 0));
  const std::string before = HashKv();
  h_.Propose({CompactCommand(h_.store().revision().value())});
  h_.Background();
  EXPECT_EQ(h_.store().physically_compacted_revision(), h_.store().revision());
  EXPECT_NE(HashKv(), before);
  size_t events = 0;
  for (auto rows = h_.engine().Scan(Family::kEvents, {}, {}); rows->Valid(); rows->Next()) ++events;
  EXPECT_LE(events, 3u);  // a, instance 2, and perhaps a tombstone that a checkpoint still needs
  EXPECT_EQ(Everything().kvs(0).value(), "19");
  EXPECT_TRUE(Has("2"));
}

TEST_P(SystemSpaceTest, BothSpacesCountInTheHashAndTheQuota) {
  const std::string before = HashKv();
  const uint64_t bytes = h_.store().live_bytes();
  Do(RegisterCommand("1", 10));
  EXPECT_NE(HashKv(), before);
  EXPECT_GT(h_.store().live_bytes(), bytes);
}

TEST_P(SystemSpaceTest, TheHashChainTellsTheSpacesApart) {
  // The same bytes put in one space or the other are another state.
  StoreHarness other(Options(), GetParam());
  Do(RegisterCommand("1", 0));
  const auto value = h_.store().FindSystem(KeyOfInstance("1")).value();
  ASSERT_TRUE(value.has_value());
  other.Propose({PutCommand(KeyOfInstance("1"), *value->bytes)});
  EXPECT_EQ(h_.store().revision(), other.store().revision());
  EXPECT_NE(h_.store().state_hash(), other.store().state_hash());
  EXPECT_NE(HashKv(), other.Run(other.store().StartHashKv(Revision(0))).body);
}

template <typename Visit>
std::unique_ptr<ReadRun> ScanPrefix(Store& store, std::string prefix, Visit visit) {
  return store.StartScan({{.space = Space::kSystem, .prefix = std::move(prefix)}},
                         [visit](Space, std::string_view key, const TableValue& value) {
                           if (value.version != 0) visit(key, value);
                           return true;
                         });
}

TEST_P(SystemSpaceTest, AScanShowsTheRevisionItBeganAtInOrder) {
  for (int i = 0; i < 600; ++i) h_.Propose({Replicated(RegisterCommand(std::to_string(1000 + i), 0))});
  const Revision began = h_.store().revision();
  std::vector<std::string> ids;
  h_.set_cold(true);
  auto run = ScanPrefix(h_.store(), InstancePrefix("default", "web"),
                        [&](std::string_view key, const TableValue& value) {
                          InstanceName name;
                          ASSERT_TRUE(ParseInstanceKey(key, &name));
                          EXPECT_LE(value.mod_revision, began);
                          ids.emplace_back(name.id);
                        });
  bool waits = false;
  (void)run->Resume(absl::Microseconds(20), [&] { waits = false; });
  h_.Propose({Replicated(RegisterCommand("0", 0)), Replicated(DeregisterCommand("1599"))});
  h_.Propose({CompactCommand(h_.store().revision().value())});
  h_.Background();
  const Result result = h_.Run(std::move(run), absl::Microseconds(20));
  EXPECT_EQ(result.error, ClientError::kOk);
  EXPECT_EQ(result.revision, began);
  ASSERT_EQ(ids.size(), 600u);
  EXPECT_TRUE(std::is_sorted(ids.begin(), ids.end()));
  EXPECT_EQ(ids.front(), "1000");
  EXPECT_EQ(ids.back(), "1599");
}

TEST_P(SystemSpaceTest, AScanKeepsToItsPrefix) {
  Do(RegisterCommand("1", 0));
  int visited = 0;
  const auto count = [&](std::string_view, const TableValue&) { ++visited; };
  h_.Run(ScanPrefix(h_.store(), InstancePrefix("default", "we"), count));
  EXPECT_EQ(visited, 0);
  h_.Run(ScanPrefix(h_.store(), "\xff", count));
  EXPECT_EQ(visited, 0);
  h_.Run(ScanPrefix(h_.store(), "", count));
  EXPECT_EQ(visited, 1);
}

TEST_P(SystemSpaceTest, ARestoredClusterKeepsInstancesAndTheirLeases) {
  h_.ChangeConfiguration(VotersOf({7}));
  Do(RegisterCommand("1", 10));
  RestoreChanges changes;
  changes.cluster_id = 88;
  changes.configuration = VotersOf({9});
  changes.revision_bump = 1000;
  h_.Flush();
  ASSERT_TRUE(RewriteForRestore(changes, &h_.engine()).ok());
  h_.Flush();
  h_.Crash(0);
  const int64_t lease = Record("1").lease();
  LeaseInfo info;
  ASSERT_TRUE(h_.store().FindLease(LeaseId(lease), &info));
  EXPECT_EQ(info.granted_ttl_s, 10);
  ASSERT_EQ(Do(RegisterCommand("2", 10)), ClientError::kOk);
  EXPECT_GT(Record("2").generation(), 1000);
}

INSTANTIATE_TEST_SUITE_P(Forms, SystemSpaceTest, testing::Values(Form::kMemory, Form::kRocksDb),
                         [](const auto& info) { return NameOf(info.param); });

}  // namespace
}  // namespace cairn::storage
