// When the store asks the engine for the space of what has been removed.
#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

// Events of etcd's keys that a reader of the whole event log would take for live.
int StoredPuts(StoreHarness& h) {
  int puts = 0;
  const std::unique_ptr<StateIterator> events = h.engine().Scan(Family::kEvents, "", "");
  for (; events->Valid(); events->Next()) {
    EventPosition position;
    EventRecord record;
    EXPECT_TRUE(DecodeEventKey(events->key(), &position).ok());
    EXPECT_TRUE(DecodeEventRecord(position, events->value(), &record).ok());
    if (!record.is_delete && record.space == Space::kEtcd) ++puts;
  }
  return puts;
}

class SpaceReclaimTest : public testing::Test {
 protected:
  void Put(int times = 1) {
    h_.Propose(std::vector<cairn::internal::Command>(static_cast<size_t>(times), PutCommand("k", "v")));
  }
  void CompactAll() {
    h_.Propose({CompactCommand(h_.store().revision().value())});
    h_.Background();
    h_.Drain();
  }
  int reclaims() { return h_.disk().reclaims; }

  StoreHarness h_{{}, Form::kRocksDb};
};

TEST_F(SpaceReclaimTest, AFewRemovalsAreReasonEnoughWhilePutsAreRefusedForWantOfSpace) {
  Put(5);
  CompactAll();
  EXPECT_EQ(reclaims(), 0);
  h_.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  h_.Propose({DeleteCommand("k")});
  CompactAll();
  EXPECT_EQ(reclaims(), 1);
}

TEST_F(SpaceReclaimTest, WhatWasTooLittleIsAskedForOncePutsAreRefused) {
  Put(5);
  CompactAll();
  ASSERT_EQ(reclaims(), 0);
  h_.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  h_.Background();
  EXPECT_EQ(reclaims(), 1);
}

// The process may have ended while the files were written anew, and there is nothing more to compact.
TEST_F(SpaceReclaimTest, AfterARestartSpaceIsAskedForAgainWhilePutsAreRefused) {
  Put(5);
  CompactAll();
  h_.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  h_.Background();
  h_.Flush();
  const int before = reclaims();
  h_.CrashAndReplay(0);
  h_.Background();
  EXPECT_EQ(reclaims(), before + 1);
}

TEST_F(SpaceReclaimTest, TheNextCompactionFreesWhatTheLastProcessLeft) {
  for (int i = 0; i < 100; ++i) {
    h_.Propose({PutCommand("k", std::string(300'000, 'v'))});
    if (i % 20 == 0) h_.Flush();
  }
  Put();
  h_.Flush();
  h_.disk().no_room = true;
  CompactAll();
  h_.disk().no_room = false;
  h_.Flush();
  h_.CrashAndReplay(0);
  ASSERT_GT(h_.store().disk_bytes(), 20'000'000u);
  Put(2);
  CompactAll();
  while (h_.store().FreeSpace()) h_.disk().WaitAndDrain();
  EXPECT_LT(h_.store().disk_bytes(), 1'000'000u);
}

// A deletion is kept while an older index checkpoint has its key. With a small quota that alone may fill it.
TEST(SpaceHeldByCheckpointsTest, DeletionsGiveTheirSpaceBackWhilePutsAreRefused) {
  StoreOptions options;
  options.checkpoint_min_events = 100;
  StoreHarness h(options);
  const auto key = [](int i) { return "k" + std::to_string(i); };
  const auto compact_all = [&h] {
    h.Propose({CompactCommand(h.store().revision().value())});
    h.Background();
  };
  for (int i = 0; i < 100; ++i) h.Propose({PutCommand(key(i), "v")});
  h.Background();
  ASSERT_EQ(h.disk().BlobNames().size(), 1u);
  for (int i = 0; i < 90; ++i) h.Propose({DeleteCommand(key(i))});
  compact_all();
  const uint64_t before = h.store().disk_bytes();
  h.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  h.Background();
  EXPECT_LT(h.store().disk_bytes(), before / 3);
  EXPECT_EQ(h.disk().BlobNames().size(), 1u);
  h.CrashAndReplay(0);
  EXPECT_EQ(h.store().key_count(), 10u);
}

// The index checkpoint that is written while puts are refused names a commit from before the removals: a
// crash that undoes these must not leave them behind for good.
TEST(SpaceHeldByCheckpointsTest, WhatWasRemovedBeforeACheckpointDoesNotComeBack) {
  for (uint64_t kept_writes = 0; kept_writes < 8; ++kept_writes) {
    StoreOptions options;
    options.checkpoint_min_events = 100;
    StoreHarness h(options);
    const auto key = [](int i) { return "k" + std::to_string(i); };
    for (int i = 0; i < 100; ++i) h.Propose({PutCommand(key(i), "v")});
    h.Background();
    h.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
    for (int i = 0; i < 90; ++i) h.Propose({DeleteCommand(key(i))});
    h.Propose({CompactCommand(h.store().revision().value())});
    h.Flush();
    h.Background();
    h.CrashAndReplay(kept_writes);
    h.Propose({AlarmCommand(true, kSelf, etcdserverpb::NOSPACE), PutCommand("last", "v")});
    h.Propose({CompactCommand(h.store().revision().value())});
    h.Background();
    EXPECT_EQ(h.store().key_count(), 11u);
    EXPECT_EQ(StoredPuts(h), 11) << "with " << kept_writes << " writes kept";
  }
}

TEST(SpaceHeldByCheckpointsTest, NoCheckpointIsWrittenThatFreesNothing) {
  StoreOptions options;
  options.checkpoint_min_events = 1000;
  StoreHarness h(options);
  for (int i = 0; i < 10; ++i) h.Propose({PutCommand("k" + std::to_string(i), "v")});
  h.Propose({AlarmCommand(false, kSelf, etcdserverpb::NOSPACE)});
  for (int i = 0; i < 10; ++i) {
    h.Propose({DeleteCommand("k" + std::to_string(i))});
    h.Propose({CompactCommand(h.store().revision().value())});
    h.Background();
  }
  EXPECT_EQ(h.disk().BlobNames().size(), 0u);
}

TEST_F(SpaceReclaimTest, WhatFindsNoRoomIsTriedAgainWithTheNextCompaction) {
  Put(1500);
  h_.disk().no_room = true;
  CompactAll();
  ASSERT_EQ(reclaims(), 1);
  h_.disk().no_room = false;
  Put();
  CompactAll();
  EXPECT_EQ(reclaims(), 2);
}

}  // namespace
}  // namespace cairn::storage
