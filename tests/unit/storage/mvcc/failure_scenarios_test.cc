// What broke others and concerns the store alone, by name and number:
// etcd-io/etcd issues. E13 on the watcher's side is in watch_history_test.cc.
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;

StoreOptions SmallSteps() {
  StoreOptions options;
  options.checkpoint_min_events = 20;
  options.flush_work = 1'000'000;  // the tests say when
  return options;
}

std::string HashKv(StoreHarness* h) { return h->Run(h->store().StartHashKv(Revision(0))).body; }

// E1: etcd-io/etcd#13766. The applied index was stored apart from the data: after a crash it was ahead of it.
TEST(FailureScenarios, E1AfterACrashTheAppliedIndexAndTheDataAreOfOneMoment) {
  constexpr int kEntries = 20;
  for (uint64_t lost = 0; lost <= kEntries; ++lost) {
    StoreHarness h(SmallSteps());
    std::vector<uint64_t> hashes = {0};
    for (int i = 0; i < kEntries; ++i) {
      h.Propose({PutCommand("k" + std::to_string(i), "v")});
      hashes.push_back(h.store().state_hash());
    }
    h.Crash(lost);  // with the memory twin: so many of the writes survive
    const uint64_t applied = h.store().applied_index().value();
    EXPECT_EQ(applied, lost);
    EXPECT_EQ(h.store().revision().value(), 1 + static_cast<int64_t>(applied));
    EXPECT_EQ(h.store().key_count(), applied);
    EXPECT_EQ(h.store().state_hash(), hashes[applied]);
  }
}

// E5: etcd-io/etcd#17780. A crash during compaction made the revision go back.
TEST(FailureScenarios, E5ACrashAnywhereInACompactionLosesNoRevision) {
  const auto prepare = [](StoreHarness* h) {
    for (int i = 0; i < 60; ++i) h->Propose({PutCommand("k" + std::to_string(i % 7), std::to_string(i))});
    h->Propose({DeleteCommand("k6")});
    h->Flush();
    h->Propose({CompactCommand(62)});  // at the delete, the newest revision
  };
  StoreHarness whole(SmallSteps());
  prepare(&whole);
  whole.Background();
  const std::string expected = HashKv(&whole);
  for (int slices = 0; slices < 8; ++slices) {
    for (uint64_t kept = 0; kept < 8; ++kept) {
      StoreHarness h(SmallSteps());
      prepare(&h);
      for (int i = 0; i < slices; ++i) {
        h.store().DoBackgroundWork(absl::Microseconds(20));
        h.Drain();
      }
      h.CrashAndReplay(kept);
      ASSERT_EQ(h.store().revision().value(), 62) << slices << " " << kept;
      ASSERT_EQ(h.store().compact_revision().value(), 62);
      h.Background();
      ASSERT_EQ(h.store().physically_compacted_revision().value(), 62);
      ASSERT_EQ(HashKv(&h), expected) << slices << " " << kept;
      h.Flush();
      h.Crash(0);
      ASSERT_EQ(h.store().revision().value(), 62) << "from the disk alone";
    }
  }
}

// E6: etcd-io/etcd#20659. State was copied while space was given back, and was damaged. Ours is copied by the
// index checkpoint while history is removed and the engine rewritten.
TEST(FailureScenarios, E6ACheckpointTakenWhileHistoryIsRemovedIsWhole) {
  for (uint64_t turn = 0; turn < 12; ++turn) {
    StoreHarness h(SmallSteps(), turn % 4 == 0 ? Form::kRocksDb : Form::kMemory);
    for (int i = 0; i < 300; ++i) h.Propose({PutCommand("k" + std::to_string(i % 50), std::to_string(i))});
    h.Propose({DeleteCommand("k1", "k3")});
    h.Propose({CompactCommand(h.store().revision().value())});
    for (uint64_t slice = 0; slice < turn; ++slice) h.store().DoBackgroundWork(absl::Microseconds(30));
    for (int i = 0; i < 10; ++i) h.Propose({PutCommand("n" + std::to_string(i), "during")});
    h.Background();
    const std::string expected = HashKv(&h);
    h.Flush();
    h.CrashAndReplay(turn);
    h.Background();
    ASSERT_EQ(HashKv(&h), expected) << turn;
  }
}

// E7: etcd-io/etcd#18055. Two snapshots in a short time ended the member.
TEST(FailureScenarios, E7ACheckpointThatIsDueWhileOneIsWrittenComesAfterIt) {
  StoreHarness h(SmallSteps());
  for (int round = 0; round < 5; ++round) {
    for (int i = 0; i < 25; ++i) h.Propose({PutCommand("k" + std::to_string(i), std::to_string(round))});
    h.store().DoBackgroundWork(absl::Nanoseconds(1));  // begins one, and is far from its end
  }
  h.Background();
  h.Flush();
  h.Crash(0);
  EXPECT_EQ(h.store().key_count(), 25u);
  EXPECT_LE(h.disk().BlobNames().size(), 2u);
  EXPECT_GE(h.disk().BlobNames().size(), 1u);
}

// E13: etcd-io/etcd#18089. A compaction at the revision of a deletion took the event away.
TEST(FailureScenarios, E13TheDeletionAtTheCompactRevisionIsStillToBeSeen) {
  StoreHarness h(SmallSteps());
  h.Propose({PutCommand("a", "1")});
  h.Propose({DeleteCommand("a")});
  h.Propose({PutCommand("b", "1")});
  h.Propose({CompactCommand(3)});
  h.Background();
  for (int restart = 0; restart < 2; ++restart) {
    const auto events = h.Events(3, 4);
    ASSERT_EQ(events.size(), 2u);
    ASSERT_EQ(events[0].events.size(), 1u);
    EXPECT_TRUE(events[0].events[0].is_delete);
    EXPECT_EQ(events[0].events[0].key, "a");
    h.Flush();
    h.Crash(0);
  }
}

// E19: etcd-io/etcd#14239. A negative lease id made members differ. Here they are the store's own: clients
// are refused them, everywhere alike.
TEST(FailureScenarios, E19NegativeLeaseIdsAreTheSameEverywhere) {
  StoreHarness memory(SmallSteps()), rocks(SmallSteps(), Form::kRocksDb);
  for (StoreHarness* h : {&memory, &rocks}) {
    for (int64_t id : {int64_t{-1}, INT64_MIN}) {
      const Outcome outcome =
          h->Propose({GrantCommand(id, 60), PutCommand("a", "1", id), PutCommand("b", "1")});
      EXPECT_EQ(outcome.results[0].result.error, ClientError::kLeaseIdReserved);
      EXPECT_EQ(outcome.results[1].result.error, ClientError::kLeaseNotFound);
    }
    Command expire;
    expire.mutable_lease_expire()->set_term(1);
    for (int64_t id : {int64_t{-1}, INT64_MIN}) expire.mutable_lease_expire()->add_ids(id);
    h->Propose({expire});
    h->Flush();
    h->Crash(0);
    EXPECT_TRUE(h->store().AllLeases().empty());
    EXPECT_EQ(h->store().key_count(), 1u);
  }
  EXPECT_EQ(memory.store().state_hash(), rocks.store().state_hash());
  EXPECT_EQ(HashKv(&memory), HashKv(&rocks));
}

// E21: etcd-io/etcd#18667. A transaction that read a compacted revision was aborted on some members only:
// on those that had not removed the history yet it went through.
TEST(FailureScenarios, E21AReadOfACompactedRevisionInATxnFailsWhateverIsRemoved) {
  StoreHarness removed(SmallSteps()), kept(SmallSteps());
  for (StoreHarness* h : {&removed, &kept}) {
    for (int i = 0; i < 5; ++i) h->Propose({PutCommand("a", std::to_string(i))});
    h->Propose({CompactCommand(5)});
    if (h == &removed) h->Background();
    Command txn;
    txn.mutable_txn()->add_success()->mutable_request_put()->set_key("b");
    auto* read = txn.mutable_txn()->add_success()->mutable_request_range();
    read->set_key("a");
    read->set_revision(3);
    EXPECT_EQ(h->Propose({txn}).results.at(0).result.error, ClientError::kCompacted);
    EXPECT_EQ(h->store().revision().value(), 6);
  }
  EXPECT_EQ(removed.store().state_hash(), kept.store().state_hash());
}

}  // namespace
}  // namespace cairn::storage
