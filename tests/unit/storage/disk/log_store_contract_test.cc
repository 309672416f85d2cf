// What both forms of the log store promise, tested on both.
#include <array>
#include <memory>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/disk/rocksdb_log_store.h"
#include "tests/engines/memory_log_store.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

using raft::HardState;
using raft::LogIndex;
using raft::NodeId;
using raft::Term;
using testing::ElementsAre;

constexpr size_t kNoLimit = 1 << 30;

// One form of the store on a disk that stays when the store is opened again.
class Form {
 public:
  virtual ~Form() = default;
  virtual std::unique_ptr<LogStore> Open(PostFn post) = 0;
};

class MemoryForm : public Form {
 public:
  std::unique_ptr<LogStore> Open(PostFn post) override {
    disk_.Crash(0);
    return std::make_unique<MemoryLogStore>(&disk_, MemoryLogStoreOptions{std::move(post), nullptr, nullptr});
  }

 private:
  MemoryLogDisk disk_;
};

class RocksDbForm : public Form {
 public:
  std::unique_ptr<LogStore> Open(PostFn post) override {
    RocksDbLogStoreOptions options;
    options.path = directory_.path();
    options.create = true;
    options.post = std::move(post);
    auto store = RocksDbLogStore::Open(std::move(options));
    EXPECT_TRUE(store.ok()) << store.status();
    return *std::move(store);
  }

 private:
  TempDir directory_;
};

struct FormName {
  const char* name;
  std::unique_ptr<Form> (*make)();
};

class LogStoreContractTest : public testing::TestWithParam<FormName> {
 protected:
  LogStoreContractTest() : form_(GetParam().make()) { Reopen(); }

  void Reopen() {
    store_.reset();
    store_ = form_->Open(loop_.post());
  }

  // Appends and waits until it is durable.
  absl::Status AppendAndWait(LogWrite write) {
    absl::Status result;
    bool done = false;
    store_->Append(std::move(write), [&](absl::Status status) {
      result = std::move(status);
      done = true;
    });
    loop_.RunUntil([&] { return done; });
    return result;
  }

  ManualLoop loop_;
  std::unique_ptr<Form> form_;
  std::unique_ptr<LogStore> store_;
};

TEST_P(LogStoreContractTest, NewLogIsEmptyAndAnswersTermZeroBeforeTheFirstEntry) {
  EXPECT_EQ(store_->FirstIndex(), LogIndex(1));
  EXPECT_EQ(store_->LastIndex(), LogIndex(0));
  EXPECT_EQ(store_->TermAt(LogIndex(0)).value(), Term(0));
  EXPECT_EQ(store_->TermAt(LogIndex(1)).status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(store_->initial_hard_state(), HardState());
}

TEST_P(LogStoreContractTest, EntriesAreVisibleBeforeTheyAreDurable) {
  bool done = false;
  store_->Append(MakeWrite(1, 3, 1), [&](absl::Status) { done = true; });
  EXPECT_FALSE(done);
  EXPECT_EQ(store_->LastIndex(), LogIndex(3));
  EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(1), LogIndex(4), kNoLimit).value()), ElementsAre(1, 2, 3));
  loop_.RunUntil([&] { return done; });
}

TEST_P(LogStoreContractTest, DoneRunsInTheOrderOfSubmission) {
  std::vector<int> order;
  for (int i = 0; i < 20; ++i) {
    store_->Append(MakeWrite(i + 1, i + 1, 1), [&order, i](absl::Status status) {
      EXPECT_TRUE(status.ok()) << status;
      order.push_back(i);
    });
  }
  loop_.RunUntil([&] { return order.size() == 20; });
  EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
}

TEST_P(LogStoreContractTest, ComesBackWithEverythingThatWasDurable) {
  LogWrite write = MakeWrite(1, 3, 1, "payload");
  write.entries[1].data = nullptr;
  write.entries[2].type = raft::EntryType::kConfChange;
  write.hard_state = HardState{Term(4), NodeId(7), LogIndex(2)};
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  Reopen();
  EXPECT_EQ(store_->initial_hard_state(), (HardState{Term(4), NodeId(7), LogIndex(2)}));
  auto entries = store_->Entries(LogIndex(1), LogIndex(4), kNoLimit).value();
  ASSERT_THAT(IndexesOf(entries), ElementsAre(1, 2, 3));
  EXPECT_EQ(*entries[0].data, "payload");
  EXPECT_EQ(entries[1].data, nullptr);
  EXPECT_EQ(entries[2].type, raft::EntryType::kConfChange);
  EXPECT_EQ(entries[2].term, Term(1));
}

// Raft §5.3: entries that conflict with the leader's are removed with all that follow them.
TEST_P(LogStoreContractTest, ReplacesEntriesFromTheFirstIndexOfTheWriteOnAlsoOnDisk) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 9, 1, "old")).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(4, 5, 2, "new")).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->LastIndex(), LogIndex(5));
    EXPECT_EQ(store_->TermAt(LogIndex(3)).value(), Term(1));
    EXPECT_EQ(store_->TermAt(LogIndex(4)).value(), Term(2));
    EXPECT_EQ(store_->TermAt(LogIndex(6)).status().code(), absl::StatusCode::kOutOfRange);
    auto entries = store_->Entries(LogIndex(3), LogIndex(6), kNoLimit).value();
    ASSERT_THAT(IndexesOf(entries), ElementsAre(3, 4, 5));
    EXPECT_EQ(*entries[0].data, "old");
    EXPECT_EQ(*entries[1].data, "new");
    Reopen();
  }
}

TEST_P(LogStoreContractTest, ReplacedAndReplacingWritesMayShareOneSync) {
  bool done = false;
  store_->Append(MakeWrite(1, 6, 1), [](absl::Status) {});
  store_->Append(MakeWrite(2, 3, 2), [](absl::Status) {});
  store_->Append(MakeWrite(3, 4, 3), [&](absl::Status) { done = true; });
  loop_.RunUntil([&] { return done; });
  Reopen();
  ASSERT_EQ(store_->LastIndex(), LogIndex(4));
  EXPECT_EQ(store_->TermAt(LogIndex(1)).value(), Term(1));
  EXPECT_EQ(store_->TermAt(LogIndex(2)).value(), Term(2));
  EXPECT_EQ(store_->TermAt(LogIndex(3)).value(), Term(3));
}

TEST_P(LogStoreContractTest, EntriesStopAtTheByteLimitButGiveAtLeastOne) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 9, 1, std::string(100, 'x'))).ok());
  EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(2), LogIndex(10), 0).value()), ElementsAre(2));
  EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(2), LogIndex(10), 250).value()), ElementsAre(2, 3, 4));
  EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(8), LogIndex(10), kNoLimit).value()), ElementsAre(8, 9));
}

TEST_P(LogStoreContractTest, EntriesOutsideTheLogAreOutOfRange) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 3, 1)).ok());
  for (auto [begin, end] : {std::pair(0, 2), std::pair(2, 5), std::pair(4, 5), std::pair(2, 2)}) {
    EXPECT_EQ(store_->Entries(LogIndex(begin), LogIndex(end), kNoLimit).status().code(),
              absl::StatusCode::kOutOfRange)
        << begin << ", " << end;
  }
}

TEST_P(LogStoreContractTest, ChangesOfTheConfigurationAreFoundAgainInOrder) {
  LogWrite write = MakeWrite(1, 6, 1);
  write.entries[1].type = raft::EntryType::kConfChange;
  write.entries[4].type = raft::EntryType::kConfChange;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  EXPECT_TRUE(store_->initial_conf_changes().empty()) << "of what was there at opening";
  Reopen();
  EXPECT_THAT(IndexesOf(store_->initial_conf_changes()), ElementsAre(2, 5));
  EXPECT_EQ(*store_->initial_conf_changes()[0].data, "data");
}

// Raft §6: the newest in the log counts, so one that was replaced must not come back.
TEST_P(LogStoreContractTest, ReplacedAndCutChangesOfTheConfigurationAreForgotten) {
  LogWrite write = MakeWrite(1, 6, 1);
  for (raft::Entry& entry : write.entries) entry.type = raft::EntryType::kConfChange;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  write = MakeWrite(4, 5, 2);
  write.entries[1].type = raft::EntryType::kConfChange;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  Reopen();
  EXPECT_THAT(IndexesOf(store_->initial_conf_changes()), ElementsAre(1, 2, 3, 5));
  store_->Cut(LogIndex(2));
  ASSERT_TRUE(AppendAndWait(MakeWrite(6, 6, 2)).ok());
  Reopen();
  EXPECT_THAT(IndexesOf(store_->initial_conf_changes()), ElementsAre(3, 5));
  ASSERT_TRUE(AppendAndWait(MakeReset(9, 3, "state.2")).ok());
  Reopen();
  EXPECT_TRUE(store_->initial_conf_changes().empty());
}

TEST_P(LogStoreContractTest, CutEntriesAreGoneAtOnceAndTheTermBeforeTheFirstStays) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 4, 1)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(5, 9, 2)).ok());
  store_->Cut(LogIndex(6));
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->FirstIndex(), LogIndex(7));
    EXPECT_EQ(store_->TermAt(LogIndex(6)).value(), Term(2));
    EXPECT_EQ(store_->TermAt(LogIndex(5)).status().code(), absl::StatusCode::kOutOfRange);
    EXPECT_EQ(store_->Entries(LogIndex(6), LogIndex(8), kNoLimit).status().code(),
              absl::StatusCode::kOutOfRange);
    const uint64_t last = store_->LastIndex().value();
    EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(7), LogIndex(10), kNoLimit).value()),
                ElementsAre(7, 8, 9));
    ASSERT_TRUE(AppendAndWait(MakeWrite(last + 1, last + 1, 2)).ok());
    Reopen();
  }
}

TEST_P(LogStoreContractTest, CutMayTakeTheWholeLogAndIsNotRepeated) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 5, 3)).ok());
  store_->Cut(LogIndex(5));
  store_->Cut(LogIndex(5));
  store_->Cut(LogIndex(2));
  EXPECT_EQ(store_->FirstIndex(), LogIndex(6));
  EXPECT_EQ(store_->LastIndex(), LogIndex(5));
  EXPECT_EQ(store_->TermAt(LogIndex(5)).value(), Term(3));
  EXPECT_EQ(store_->kept_bytes(), 0u);
  ASSERT_TRUE(AppendAndWait(MakeWrite(6, 7, 4)).ok());
  Reopen();
  EXPECT_EQ(store_->FirstIndex(), LogIndex(6));
  EXPECT_EQ(store_->LastIndex(), LogIndex(7));
  EXPECT_EQ(store_->TermAt(LogIndex(5)).value(), Term(3));
}

TEST_P(LogStoreContractTest, CountsTheBytesItKeeps) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 10, 1, std::string(100, 'x'))).ok());
  EXPECT_EQ(store_->kept_bytes(), 1000u);
  ASSERT_TRUE(AppendAndWait(MakeWrite(9, 9, 2, "0123456789")).ok());
  EXPECT_EQ(store_->kept_bytes(), 810u);
  store_->Cut(LogIndex(5));
  EXPECT_EQ(store_->kept_bytes(), 310u);
  ASSERT_TRUE(AppendAndWait(MakeWrite(10, 10, 2, "0123456789")).ok());
  Reopen();
  EXPECT_EQ(store_->kept_bytes(), 320u);
}

// Raft §7: the follower's log is replaced by the position of the snapshot.
TEST_P(LogStoreContractTest, ResetEmptiesTheLogAndNamesTheStateDirectoryInOneWrite) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 9, 1)).ok());
  LogWrite write = MakeReset(6, 4, "state.2");
  write.hard_state = HardState{Term(5), NodeId(2), LogIndex(6)};
  write.entries = MakeWrite(7, 8, 5, "new").entries;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->FirstIndex(), LogIndex(7));
    EXPECT_EQ(store_->LastIndex(), LogIndex(8));
    EXPECT_EQ(store_->TermAt(LogIndex(6)).value(), Term(4));
    EXPECT_EQ(store_->state_directory(), "state.2");
    EXPECT_EQ(store_->kept_bytes(), 6u);
    EXPECT_EQ(*store_->Entries(LogIndex(7), LogIndex(9), kNoLimit).value()[0].data, "new");
    Reopen();
  }
  EXPECT_EQ(store_->initial_hard_state(), (HardState{Term(5), NodeId(2), LogIndex(6)}));
}

TEST_P(LogStoreContractTest, ResetMayLieBehindTheEndOfTheLogAndTheLogGoesOnFromThere) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 3, 1)).ok());
  ASSERT_TRUE(AppendAndWait(MakeReset(100, 7, "state.2")).ok());
  EXPECT_EQ(store_->FirstIndex(), LogIndex(101));
  EXPECT_EQ(store_->LastIndex(), LogIndex(100));
  Reopen();
  EXPECT_EQ(store_->FirstIndex(), LogIndex(101));
  EXPECT_EQ(store_->LastIndex(), LogIndex(100));
  EXPECT_EQ(store_->TermAt(LogIndex(100)).value(), Term(7));
  EXPECT_EQ(store_->TermAt(LogIndex(3)).status().code(), absl::StatusCode::kOutOfRange);
  ASSERT_TRUE(AppendAndWait(MakeWrite(101, 103, 7)).ok());
  store_->Cut(LogIndex(102));
  ASSERT_TRUE(AppendAndWait(MakeWrite(104, 104, 7)).ok());
  Reopen();
  EXPECT_EQ(store_->FirstIndex(), LogIndex(103));
  EXPECT_EQ(store_->LastIndex(), LogIndex(104));
}

TEST_P(LogStoreContractTest, RemembersThatTheStateWasCopiedUntilItIsConfirmed) {
  EXPECT_EQ(store_->copied_at(), LogIndex(0));
  LogWrite write = MakeReset(6, 4, "state.2");
  write.reset->copied = true;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->copied_at(), LogIndex(6));
    Reopen();
  }
  write = MakeWrite(7, 8, 4);
  write.copy_confirmed = true;
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->copied_at(), LogIndex(0));
    Reopen();
  }
}

TEST_P(LogStoreContractTest, WritesCutsAndResetsMayShareOneSync) {
  bool done = false;
  store_->Append(MakeWrite(1, 9, 1), [](absl::Status) {});
  store_->Cut(LogIndex(3));
  store_->Append(MakeReset(6, 2, "state.2"), [](absl::Status) {});
  store_->Append(MakeWrite(7, 12, 2), [](absl::Status) {});
  store_->Cut(LogIndex(8));
  store_->Append(MakeWrite(11, 11, 3), [&](absl::Status) { done = true; });
  loop_.RunUntil([&] { return done; });
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(store_->FirstIndex(), LogIndex(9));
    EXPECT_EQ(store_->LastIndex(), LogIndex(11));
    EXPECT_EQ(store_->TermAt(LogIndex(8)).value(), Term(2));
    EXPECT_EQ(store_->TermAt(LogIndex(11)).value(), Term(3));
    Reopen();
  }
}

TEST_P(LogStoreContractTest, ChecksWhatItHasInPartsAndMissesNothingThatWasCut) {
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 12, 1, std::string(100, 'x'))).ok());
  store_->Cut(LogIndex(2));
  CheckedEntries all;
  int parts = 0;
  for (; !all.end; ++parts) {
    bool done = false;
    store_->CheckEntries(all.next, LogIndex(11), 300, [&](const CheckedEntries& found) {
      ASSERT_TRUE(found.status.ok()) << found.status;
      all.next = found.next;
      all.end = found.end;
      all.entries += found.entries;
      done = true;
    });
    EXPECT_FALSE(done);
    loop_.RunUntil([&] { return done; });
  }
  EXPECT_EQ(all.next, LogIndex(11));
  EXPECT_EQ(all.entries, 8u);
  EXPECT_EQ(parts, 3);
}

TEST_P(LogStoreContractTest, NothingIsCalledBackAfterTheEnd) {
  store_->Append(MakeWrite(1, 1, 1), [](absl::Status) { ADD_FAILURE(); });
  store_.reset();
  while (loop_.waiting() > 0) loop_.RunOne();
}

TEST_P(LogStoreContractTest, DoneMayEndTheStore) {
  bool ended = false;
  store_->Append(MakeWrite(1, 1, 1), [&](absl::Status) {
    store_.reset();
    ended = true;
  });
  loop_.RunUntil([&] { return ended; });
}

INSTANTIATE_TEST_SUITE_P(
    Forms, LogStoreContractTest,
    testing::Values(FormName{"Memory", [] { return std::unique_ptr<Form>(new MemoryForm); }},
                    FormName{"RocksDb", [] { return std::unique_ptr<Form>(new RocksDbForm); }}),
    [](const auto& info) { return std::string(info.param.name); });

TEST(MemoryLogStoreTest, CrashKeepsAPrefixOfWhatWasUnderWay) {
  ManualLoop loop;
  MemoryLogDisk disk;
  {
    MemoryLogStore store(&disk, {loop.post(), nullptr, nullptr});
    store.Append(MakeWrite(1, 2, 1), [](absl::Status) {});
    loop.RunOne();
    for (uint64_t i = 3; i <= 6; ++i) store.Append(MakeWrite(i, i, 1), [](absl::Status) { ADD_FAILURE(); });
  }
  EXPECT_EQ(disk.pending_writes(), 4u);
  disk.Crash(2);
  EXPECT_EQ(disk.durable_index(), LogIndex(4));
  EXPECT_EQ(MemoryLogStore(&disk, {loop.post(), nullptr, nullptr}).LastIndex(), LogIndex(4));
  while (loop.waiting() > 0) loop.RunOne();
}

TEST(MemoryLogStoreTest, CrashKeepsAPrefixAlsoOfResetsAndCuts) {
  for (size_t keep = 0; keep <= 4; ++keep) {
    ManualLoop loop;
    MemoryLogDisk disk;
    {
      MemoryLogStore store(&disk, {loop.post(), nullptr, nullptr});
      store.Append(MakeWrite(1, 9, 1), [](absl::Status) {});
      store.Append(MakeReset(20, 3, "state.2"), [](absl::Status) {});
      store.Append(MakeWrite(21, 25, 3), [](absl::Status) {});
      store.Cut(LogIndex(22));
    }
    disk.Crash(keep);
    const MemoryLogStore store(&disk, {loop.post(), nullptr, nullptr});
    EXPECT_EQ(store.FirstIndex(), LogIndex(keep < 2 ? 1 : keep < 4 ? 21 : 23));
    EXPECT_EQ(store.LastIndex(), LogIndex(std::array{0, 9, 20, 25, 25}[keep]));
    EXPECT_EQ(store.state_directory(), keep < 2 ? "" : "state.2");
    EXPECT_EQ(disk.durable_state_directory(), store.state_directory());
  }
}

TEST(MemoryLogStoreTest, FailedSyncIsNeverRetried) {
  ManualLoop loop;
  MemoryLogDisk disk;
  int faults = 0;
  MemoryLogStore store(
      &disk,
      {loop.post(), [&] { return ++faults == 1 ? absl::InternalError("EIO") : absl::OkStatus(); }, nullptr});
  std::vector<bool> ok;
  store.Append(MakeWrite(1, 1, 1), [&](absl::Status status) { ok.push_back(status.ok()); });
  store.Append(MakeWrite(2, 2, 1), [&](absl::Status status) { ok.push_back(status.ok()); });
  loop.RunUntil([&] { return ok.size() == 2; });
  EXPECT_THAT(ok, ElementsAre(false, false));
  EXPECT_EQ(disk.durable_index(), LogIndex(0));
}

TEST(MemoryLogStoreTest, ColdReadAnswersUnavailableAndTellsWhenToAskAgain) {
  ManualLoop loop;
  MemoryLogDisk disk;
  bool cold = true;
  MemoryLogStore store(&disk, {loop.post(), nullptr, [&](LogIndex) { return cold; }});
  store.Append(MakeWrite(1, 1, 1), [](absl::Status) {});
  bool loaded = false;
  store.SetOnEntriesLoaded([&] { loaded = true; });
  EXPECT_EQ(store.Entries(LogIndex(1), LogIndex(2), kNoLimit).status().code(),
            absl::StatusCode::kUnavailable);
  loop.RunUntil([&] { return loaded; });
  cold = false;
  EXPECT_TRUE(store.Entries(LogIndex(1), LogIndex(2), kNoLimit).ok());
}

}  // namespace
}  // namespace cairn::storage
