#include "storage/mvcc/state_rewrite.h"

#include <limits>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

class StateRewriteTest : public testing::TestWithParam<Form> {
 protected:
  void Fill(StoreHarness* h) {
    h->ChangeConfiguration(VotersOf({1, 2, 3}), {FoundingCommand(77, {1, 2, 3})});
    h->Propose({PutCommand("a", "1"), GrantCommand(5, 60), PutCommand("b", "2", 5)});
    cairn::internal::Command checkpoint;
    checkpoint.mutable_lease_checkpoint()->set_term(1);
    auto* remaining = checkpoint.mutable_lease_checkpoint()->add_leases();
    remaining->set_id(5);
    remaining->set_remaining_ttl_s(33);
    h->Propose({checkpoint, CompactCommand(2), AlarmCommand(false, 2, etcdserverpb::NOSPACE)});
  }
  static RestoreChanges Changes() {
    RestoreChanges changes;
    changes.cluster_id = 88;
    changes.configuration = VotersOf({9});
    changes.members.push_back(FoundingCommand(88, {9}).cluster_founding().members(0));
    changes.revision_bump = 1000;
    return changes;
  }
  // Rewrites what the harness's store stands on, and opens it again.
  static void Rewrite(StoreHarness* h, const RestoreChanges& changes) {
    ASSERT_TRUE(RewriteForRestore(changes, &h->engine()).ok());
    h->Flush();
    h->Crash(0);
  }

  StoreHarness h_{{}, GetParam()};
};

TEST_P(StateRewriteTest, AnEmptyStateReadsAsTheBeginning) {
  const auto meta = ReadSnapshotMeta(h_.engine());
  ASSERT_TRUE(meta.ok());
  EXPECT_EQ(meta->index.value(), 0u);
  EXPECT_EQ(meta->revision.value(), 1);
  EXPECT_EQ(meta->compact_revision.value(), 0);
  EXPECT_EQ(meta->cluster_id, 0u);
}

TEST_P(StateRewriteTest, ReadsWhatTheStoreSays) {
  Fill(&h_);
  const auto meta = ReadSnapshotMeta(h_.engine());
  ASSERT_TRUE(meta.ok());
  EXPECT_EQ(meta->index, h_.store().applied_index());
  EXPECT_EQ(meta->term, h_.store().applied_term());
  EXPECT_EQ(meta->configuration, h_.store().configuration());
  EXPECT_EQ(meta->cluster_id, 77u);
  EXPECT_EQ(meta->state_hash, h_.store().state_hash());
  EXPECT_EQ(meta->revision, h_.store().revision());
  EXPECT_EQ(meta->compact_revision.value(), 2);
}

TEST_P(StateRewriteTest, ARestoredClusterHasItsOwnMembersAndNoAlarms) {
  Fill(&h_);
  const raft::LogIndex index = h_.store().applied_index();
  Rewrite(&h_, Changes());
  EXPECT_EQ(h_.store().cluster_id(), 88u);
  EXPECT_EQ(h_.store().configuration(), VotersOf({9}));
  ASSERT_EQ(h_.store().Members().size(), 1u);
  EXPECT_EQ(h_.store().Members()[0].member_id(), 9u);
  EXPECT_TRUE(h_.store().Alarms().empty());
  EXPECT_EQ(h_.store().applied_index(), index);
}

TEST_P(StateRewriteTest, KeysAndTheTimeLeftOfLeasesStay) {
  Fill(&h_);
  Rewrite(&h_, Changes());
  etcdserverpb::RangeRequest request;
  request.set_key("b");
  const Result result = h_.Run(h_.store().StartRange(request));
  etcdserverpb::RangeResponse response;
  ASSERT_TRUE(response.ParseFromString(result.body));
  ASSERT_EQ(response.kvs_size(), 1);
  EXPECT_EQ(response.kvs(0).value(), "2");
  EXPECT_EQ(response.kvs(0).mod_revision(), 3);
  EXPECT_EQ(response.kvs(0).lease(), 5);
  LeaseInfo lease;
  ASSERT_TRUE(h_.store().FindLease(LeaseId(5), &lease));
  EXPECT_EQ(lease.remaining_ttl_s, 33);
}

// C4: watchers rely on a revision that never goes back.
TEST_P(StateRewriteTest, RevisionsGoOnPastTheOldOnesAndOldWatchesAreCancelled) {
  Fill(&h_);
  const int64_t before = h_.store().revision().value();
  Rewrite(&h_, Changes());
  EXPECT_EQ(h_.store().revision().value(), before + 1000);
  EXPECT_EQ(h_.store().compact_revision().value(), before + 1000);
  const auto scan = [&](int64_t from) {
    return h_.store()
        .ScanEvents(
            Revision(from), h_.store().revision(), absl::Milliseconds(1), [](auto&&) { return true; }, [] {})
        .status();
  };
  EXPECT_TRUE(absl::IsOutOfRange(scan(before)));
  EXPECT_TRUE(absl::IsOutOfRange(scan(before + 999)));
  EXPECT_TRUE(h_.Events(before + 1000, before + 1000).empty());  // from there on it may be watched
  h_.Background();
  EXPECT_EQ(h_.store().physically_compacted_revision().value(), before + 1000);
}

// As far as the time of a restore can bring them.
TEST_P(StateRewriteTest, LeasesOfInstancesAreNeverThoseOfClientsHoweverHighRevisionsAre) {
  Fill(&h_);
  for (const int64_t bump : {int64_t{1} << 43, int64_t{1} << 44, int64_t{1} << 53}) {
    RestoreChanges changes = Changes();
    changes.revision_bump = bump;
    Rewrite(&h_, changes);
    for (const std::string id : {"a", "b"}) {
      h_.Propose({CommandOf(RegisterCommand(id, /*ttl_s=*/10))});
    }
    for (const LeaseInfo& lease : h_.store().AllLeases()) {
      EXPECT_TRUE(lease.id == LeaseId(5) || lease.id < LeaseId(0)) << lease.id.value();
    }
    EXPECT_EQ(h_.store().Leases().size(), 1u);
  }
}

TEST_P(StateRewriteTest, HistoryMayBeKeptOnRequest) {
  Fill(&h_);
  const int64_t before = h_.store().revision().value();
  RestoreChanges changes = Changes();
  changes.mark_compacted = false;
  Rewrite(&h_, changes);
  EXPECT_EQ(h_.store().revision().value(), before + 1000);
  EXPECT_EQ(h_.store().compact_revision().value(), 2);
  EXPECT_EQ(h_.Events(2, before + 1000).size(), 2u);  // over the gap
}

TEST_P(StateRewriteTest, EveryMemberThatRestoresTheCopyHasTheSameState) {
  StoreHarness other({}, GetParam());
  Fill(&h_);
  Fill(&other);
  Rewrite(&h_, Changes());
  Rewrite(&other, Changes());
  EXPECT_EQ(h_.store().state_hash(), other.store().state_hash());
  RestoreChanges changes = Changes();
  changes.revision_bump = 1001;
  StoreHarness third({}, GetParam());
  Fill(&third);
  Rewrite(&third, changes);
  EXPECT_NE(third.store().state_hash(), h_.store().state_hash());
}

TEST_P(StateRewriteTest, RevisionsGoOnFromTheLeastUnlessTheyAreThereAlready) {
  Fill(&h_);
  const int64_t before = h_.store().revision().value();
  RestoreChanges changes = Changes();
  changes.least_revision = before + 5000;
  Rewrite(&h_, changes);
  EXPECT_EQ(h_.store().revision().value(), before + 5000);
  Rewrite(&h_, changes);
  EXPECT_EQ(h_.store().revision().value(), before + 6000);
}

TEST_P(StateRewriteTest, RefusesAClusterOfNobodyAndRevisionsThatGoBack) {
  Fill(&h_);
  RestoreChanges nobody = Changes();
  nobody.configuration = {};
  EXPECT_TRUE(absl::IsInvalidArgument(RewriteForRestore(nobody, &h_.engine())));
  RestoreChanges back = Changes();
  back.revision_bump = -1;
  EXPECT_TRUE(absl::IsInvalidArgument(RewriteForRestore(back, &h_.engine())));
  back.revision_bump = std::numeric_limits<int64_t>::max();
  EXPECT_TRUE(absl::IsInvalidArgument(RewriteForRestore(back, &h_.engine())));
  EXPECT_EQ(ReadSnapshotMeta(h_.engine())->cluster_id, 77u);
}

TEST_P(StateRewriteTest, DamageIsNoticed) {
  Fill(&h_);
  for (const char* key : {"configuration", "cluster_id"}) {
    std::string value;
    ASSERT_TRUE(h_.engine().Get(Family::kMeta, key, ReadTier::kAll, &value).ok());
    const std::string whole = value;
    value.back() = static_cast<char>(value.back() ^ 4);
    const auto put = [&](const std::string& bytes) {
      auto batch = h_.engine().NewBatch();
      batch->Put(Family::kMeta, key, bytes);
      ASSERT_TRUE(h_.engine().Write(*batch).ok());
    };
    put(value);
    EXPECT_TRUE(absl::IsDataLoss(ReadSnapshotMeta(h_.engine()).status())) << key;
    put(whole);
  }
  EXPECT_TRUE(ReadSnapshotMeta(h_.engine()).ok());
}

INSTANTIATE_TEST_SUITE_P(Forms, StateRewriteTest, testing::Values(Form::kMemory, Form::kRocksDb),
                         [](const auto& info) { return NameOf(info.param); });

}  // namespace
}  // namespace cairn::storage
