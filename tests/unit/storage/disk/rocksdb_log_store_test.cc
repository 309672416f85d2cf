#include "storage/disk/rocksdb_log_store.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "raft/raft.h"
#include "storage/disk/file_util.h"
#include "storage/disk/log_record.h"
#include "storage/disk/torn_wal.h"
#include "tests/unit/storage/disk/fault_fs.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

using raft::HardState;
using raft::LogIndex;
using raft::NodeId;
using raft::Term;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr size_t kNoLimit = 1 << 30;

class RocksDbLogStoreTest : public testing::Test {
 protected:
  RocksDbLogStoreTest() : fs_(std::make_shared<FaultFs>()), env_(rocksdb::NewCompositeEnv(fs_)) {}

  RocksDbLogStoreOptions Options(bool create) {
    RocksDbLogStoreOptions options;
    options.path = path_;
    options.create = create;
    options.env = env_.get();
    options.post = loop_.post();
    return options;
  }

  absl::Status Open(RocksDbLogStoreOptions options) {
    auto store = RocksDbLogStore::Open(std::move(options));
    if (store.ok()) store_ = *std::move(store);
    return store.status();
  }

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

  // Ends the store as a crash does: nothing more reaches the disk.
  void Crash() {
    fs_->CutPower();
    store_.reset();
    fs_->Crash(/*seed=*/1);
  }

  RocksDbLogStoreOptions ReadOnly() {
    RocksDbLogStoreOptions options = Options(false);
    options.read_only = true;
    return options;
  }

  static void Overwrite(const std::string& path, uint64_t at, const std::string& bytes) {
    std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
    file.seekp(static_cast<std::streamoff>(at));
    file << bytes;
  }

  // Past the store, which must not be open.
  rocksdb::Status PutRecord(LogIndex index, const std::string& record) {
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    rocksdb::DB* db = nullptr;
    rocksdb::ColumnFamilyOptions as_stored;
    as_stored.compression = rocksdb::kNoCompression;
    rocksdb::Status status =
        rocksdb::DB::Open(rocksdb::DBOptions(), path_,
                          {{rocksdb::kDefaultColumnFamilyName, {}}, {"log", as_stored}}, &handles, &db);
    if (!status.ok()) return status;
    const LogKey key = EncodeLogKey(index);
    status = db->Put(rocksdb::WriteOptions(), handles[1], rocksdb::Slice(key.data(), key.size()), record);
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
    delete db;
    return status;
  }

  std::string NewestWal() {
    std::string newest;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      if (entry.path().extension() == ".log" && entry.path().string() > newest)
        newest = entry.path().string();
    }
    return newest;
  }

  TempDir directory_;
  const std::string path_ = directory_.path() + "/raft";
  ManualLoop loop_;
  std::shared_ptr<FaultFs> fs_;
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<RocksDbLogStore> store_;
};

TEST_F(RocksDbLogStoreTest, WritesThatWaitShareOneSync) {
  ASSERT_TRUE(Open(Options(true)).ok());
  const uint64_t before = fs_->file_syncs();
  int done = 0;
  {
    // The first sync is held until all the others wait behind it.
    std::mutex hold;
    std::unique_lock held(hold);
    bool first = true;
    fs_->SetFault([&](FaultFs::Operation operation, const std::string&) {
      if (operation == FaultFs::Operation::kSync && std::exchange(first, false)) std::lock_guard wait(hold);
      return rocksdb::IOStatus::OK();
    });
    for (uint64_t i = 1; i <= 100; ++i) store_->Append(MakeWrite(i, i, 1), [&](absl::Status) { ++done; });
    held.unlock();
    loop_.RunUntil([&] { return done == 100; });
    fs_->SetFault(nullptr);
  }
  // The first one, or the few the thread had taken by then; then all the rest.
  EXPECT_LE(store_->stats().syncs, 2u);
  EXPECT_LE(fs_->file_syncs() - before, 2u);
  EXPECT_EQ(store_->stats().writes, 100u);
  EXPECT_EQ(store_->stats().entries, 100u);
}

TEST_F(RocksDbLogStoreTest, FailedSyncIsNeverRetriedAndEveryLaterWriteFails) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1, 1)).ok());
  bool failed_once = false;
  fs_->SetFault([&](FaultFs::Operation operation, const std::string&) {
    if (operation == FaultFs::Operation::kSync && !std::exchange(failed_once, true)) {
      return rocksdb::IOStatus::IOError("injected");
    }
    return rocksdb::IOStatus::OK();
  });
  const absl::Status first = AppendAndWait(MakeWrite(2, 2, 1));
  EXPECT_THAT(std::string(first.message()), HasSubstr("injected"));
  const uint64_t syncs = fs_->file_syncs();
  EXPECT_EQ(AppendAndWait(MakeWrite(3, 3, 1)), first);
  EXPECT_EQ(fs_->file_syncs(), syncs);
  fs_->SetFault(nullptr);
  EXPECT_EQ(AppendAndWait(MakeWrite(4, 4, 1)), first);
}

TEST_F(RocksDbLogStoreTest, FullDiskIsToldApart) {
  ASSERT_TRUE(Open(Options(true)).ok());
  fs_->SetFault([](FaultFs::Operation operation, const std::string&) {
    return operation == FaultFs::Operation::kAppend ? rocksdb::IOStatus::NoSpace("injected")
                                                    : rocksdb::IOStatus::OK();
  });
  EXPECT_EQ(AppendAndWait(MakeWrite(1, 1, 1)).code(), absl::StatusCode::kResourceExhausted);
  fs_->SetFault(nullptr);
}

TEST_F(RocksDbLogStoreTest, AWriteThatFindsTheDiskFullWaitsForRoom) {
  RocksDbLogStoreOptions options = Options(true);
  int told = 0;
  options.on_full = [&](const absl::Status& why) { told += absl::IsResourceExhausted(why); };
  ASSERT_TRUE(Open(std::move(options)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1, 1)).ok());
  // Twice: right after the log has recovered nothing is in memory.
  std::atomic<int> left = 2;
  fs_->SetFault([&](FaultFs::Operation operation, const std::string& path) {
    return operation == FaultFs::Operation::kAppend && path.ends_with(".log") && left-- > 0
               ? rocksdb::IOStatus::NoSpace("injected")
               : rocksdb::IOStatus::OK();
  });
  EXPECT_TRUE(AppendAndWait(MakeWrite(2, 2, 1)).ok());
  EXPECT_EQ(told, 1);
  EXPECT_TRUE(AppendAndWait(MakeWrite(3, 3, 1)).ok());
  fs_->SetFault(nullptr);
  Crash();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(3));
}

// Nobody knows what a failed sync has lost, whatever it failed for.
TEST_F(RocksDbLogStoreTest, ASyncThatFindsTheDiskFullIsNotTriedAgain) {
  RocksDbLogStoreOptions options = Options(true);
  options.on_full = [](const absl::Status&) {};
  ASSERT_TRUE(Open(std::move(options)).ok());
  std::atomic<bool> full = true;
  fs_->SetFault([&](FaultFs::Operation operation, const std::string&) {
    return operation == FaultFs::Operation::kSync && full.exchange(false)
               ? rocksdb::IOStatus::NoSpace("injected")
               : rocksdb::IOStatus::OK();
  });
  EXPECT_EQ(AppendAndWait(MakeWrite(1, 1, 1)).code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(AppendAndWait(MakeWrite(2, 2, 1)).code(), absl::StatusCode::kResourceExhausted);
  fs_->SetFault(nullptr);
}

TEST_F(RocksDbLogStoreTest, EndsInOrderWhenTheNextLogFileCannotBeMade) {
  ASSERT_TRUE(Open(Options(true)).ok());
  LogWrite first = MakeWrite(1, 1, 1);
  first.hard_state = HardState{Term(1), NodeId(1), LogIndex(0)};  // both families have something to flush
  ASSERT_TRUE(AppendAndWait(std::move(first)).ok());
  fs_->SetFault([](FaultFs::Operation operation, const std::string& path) {
    return operation == FaultFs::Operation::kCreate && path.ends_with(".log")
               ? rocksdb::IOStatus::NoSpace("injected")
               : rocksdb::IOStatus::OK();
  });
  absl::Status status;
  for (uint64_t i = 2; i <= 64 && status.ok(); ++i)
    status = AppendAndWait(MakeWrite(i, i, 1, std::string(1 << 20, 'x')));
  EXPECT_FALSE(status.ok());
  store_.reset();
  fs_->SetFault(nullptr);
  EXPECT_TRUE(Open(Options(false)).ok());
}

TEST_F(RocksDbLogStoreTest, ALogFileIsNotSyncedAgainWithoutNewBytes) {
  ASSERT_TRUE(Open(Options(true)).ok());
  std::atomic<uint64_t> syncs = 0;
  fs_->SetFault([&syncs](FaultFs::Operation operation, const std::string& path) {
    if (operation == FaultFs::Operation::kSync && path.ends_with(".log")) ++syncs;
    return rocksdb::IOStatus::OK();
  });
  const std::string first = NewestWal();
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(1 << 20, 'x'))).ok());
  store_.reset();
  fs_->SetFault(nullptr);
  ASSERT_NE(NewestWal(), first);
  EXPECT_EQ(syncs, 10u);
}

TEST_F(RocksDbLogStoreTest, AWriteWaitsForRoomForTheNextLogFile) {
  for (const bool room_comes : {true, false}) {
    RocksDbLogStoreOptions options = Options(room_comes);
    bool told = false;
    options.on_full = [&told](const absl::Status& why) { told = absl::IsResourceExhausted(why); };
    ASSERT_TRUE(Open(std::move(options)).ok());
    fs_->SetFault([](FaultFs::Operation operation, const std::string&) {
      return operation == FaultFs::Operation::kCreate ? rocksdb::IOStatus::NoSpace("injected")
                                                      : rocksdb::IOStatus::OK();
    });
    std::optional<absl::Status> result;
    uint64_t index = store_->LastIndex().value();
    while (!told && index < 64) {
      ++index;
      result.reset();
      store_->Append(MakeWrite(index, index, 1, std::string(1 << 20, 'x')),
                     [&result](absl::Status status) { result = std::move(status); });
      loop_.RunUntil([&] { return told || result.has_value(); });
    }
    ASSERT_TRUE(told);
    ASSERT_FALSE(result.has_value());
    if (!room_comes) store_.reset();  // A waiting write must not keep the member from stopping.
    fs_->SetFault(nullptr);
    if (room_comes) {
      loop_.RunUntil([&] { return result.has_value(); });
      EXPECT_EQ(*result, absl::OkStatus());
      Crash();
    }
    ASSERT_TRUE(Open(ReadOnly()).ok());
    EXPECT_EQ(store_->LastIndex(), LogIndex(room_comes ? index : index - 1));
    store_.reset();
  }
}

TEST_F(RocksDbLogStoreTest, WritesGoOnAfterATableOrAListOfFilesFoundNoRoom) {
  for (const std::string name : {".sst", "MANIFEST-", ".dbtmp"}) {
    SCOPED_TRACE(name);
    std::filesystem::remove_all(path_);
    RocksDbLogStoreOptions options = Options(true);
    options.most_manifest_bytes = 1;
    options.on_full = [](const absl::Status&) {};
    ASSERT_TRUE(Open(std::move(options)).ok());
    std::atomic<bool> full = true;
    fs_->SetFault([&](FaultFs::Operation operation, const std::string& path) {
      const bool refused = operation == FaultFs::Operation::kCreate && path.find(name) != std::string::npos &&
                           full.exchange(false);
      return refused ? rocksdb::IOStatus::NoSpace("injected") : rocksdb::IOStatus::OK();
    });
    uint64_t index = 0;
    for (int after = 0; after < 6 && index < 100; after += full ? 0 : 1) {
      ++index;
      ASSERT_EQ(AppendAndWait(MakeWrite(index, index, 1, std::string(1 << 20, 'x'))), absl::OkStatus());
    }
    EXPECT_FALSE(full);
    fs_->SetFault(nullptr);
    Crash();
    ASSERT_EQ(Open(Options(false)), absl::OkStatus());
    EXPECT_EQ(store_->LastIndex(), LogIndex(index));
    store_.reset();
  }
}

TEST_F(RocksDbLogStoreTest, TheListOfFilesStaysBoundedAndSurvivesACrash) {
  RocksDbLogStoreOptions options = Options(true);
  options.most_manifest_bytes = 1000;
  options.cut_entries = 1;
  ASSERT_TRUE(Open(std::move(options)).ok());
  std::set<std::string> manifests;
  constexpr uint64_t kEntries = 40;
  for (uint64_t i = 1; i <= kEntries; ++i) {
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(2 << 20, 'x'))).ok());
    if (i > 2) store_->Cut(LogIndex(i - 2));
    manifests.insert(ReadFile(path_ + "/CURRENT").value());
  }
  EXPECT_GE(manifests.size(), 3u);
  Crash();
  EXPECT_LT(ReadManifest(rocksdb::Env::Default(), path_).value().content.size(), 3000u);
  ASSERT_EQ(Open(Options(false)), absl::OkStatus());
  EXPECT_EQ(store_->LastIndex(), LogIndex(kEntries));
}

TEST_F(RocksDbLogStoreTest, TheWriteAheadLogStaysBoundedAlsoWhenOnlyEntriesAreWritten) {
  ASSERT_TRUE(Open(Options(true)).ok());
  LogWrite first = MakeWrite(1, 1, 1);
  first.hard_state = HardState{Term(1), NodeId(1), LogIndex(0)};
  ASSERT_TRUE(AppendAndWait(std::move(first)).ok());
  for (uint64_t i = 2; i <= 160; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(1 << 20, 'x'))).ok());
  store_.reset();
  uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    if (entry.path().extension() == ".log") bytes += entry.file_size();
  }
  EXPECT_LT(bytes, 70u << 20);
}

TEST_F(RocksDbLogStoreTest, TellsOfASlowSync) {
  RocksDbLogStoreOptions options = Options(true);
  options.slow_sync = absl::ZeroDuration();
  std::vector<absl::Duration> slow;
  options.on_slow_sync = [&](absl::Duration took) { slow.push_back(took); };
  ASSERT_TRUE(Open(std::move(options)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1, 1)).ok());
  ASSERT_EQ(slow.size(), 1u);
  EXPECT_EQ(store_->stats().longest_sync, slow[0]);
}

// RocksDB's default recovery (up to the first damage) would open here with the second half of the log gone.
TEST_F(RocksDbLogStoreTest, RefusesALogWithDamageInTheMiddleInsteadOfDroppingWhatFollows) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 100; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(400, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  const auto size = std::filesystem::file_size(wal);
  {
    std::fstream file(wal, std::ios::binary | std::ios::in | std::ios::out);
    file.seekp(static_cast<std::streamoff>(size / 2));
    file << "damage";
  }
  {
    // The control: the default does open.
    const std::string copy = directory_.path() + "/copy";
    std::filesystem::copy(path_, copy);
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(rocksdb::DBOptions(), copy,
                                  {{rocksdb::kDefaultColumnFamilyName, {}}, {"log", {}}}, &handles, &db)
                    .ok());
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
    delete db;
  }
  EXPECT_EQ(Open(Options(false)).code(), absl::StatusCode::kDataLoss);
}

TEST_F(RocksDbLogStoreTest, OpensWithATornLastRecord) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(400, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  std::filesystem::resize_file(wal, std::filesystem::file_size(wal) - 100);
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(9));
}

// Sectors of the last write did not reach the disk; its first part did.
TEST_F(RocksDbLogStoreTest, CutsOffALastRecordWithSectorsOfZeros) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(4000, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  Overwrite(wal, std::filesystem::file_size(wal) / 512 * 512 - 1024, std::string(512, '\0'));
  EXPECT_EQ(Open(ReadOnly()).code(), absl::StatusCode::kFailedPrecondition);
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(9));
  EXPECT_GT(store_->stats().torn_bytes, 4000u);
  ASSERT_TRUE(AppendAndWait(MakeWrite(10, 11, 1)).ok());
  Crash();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(11));
  EXPECT_EQ(store_->stats().torn_bytes, 0u);
}

// ext4 had stored the file's size, but not its last page.
TEST_F(RocksDbLogStoreTest, CutsOffALastRecordThatEndsInAFewZerosBehindAPageBoundary) {
  ASSERT_TRUE(Open(Options(true)).ok());
  const auto wal_bytes = [&] { return std::filesystem::file_size(NewestWal()); };
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1, 1, std::string(1000, 'x'))).ok());
  const uint64_t before = wal_bytes();
  ASSERT_TRUE(AppendAndWait(MakeWrite(2, 2, 1, std::string(1000, 'x'))).ok());
  const uint64_t overhead = wal_bytes() - before - 1000;
  constexpr uint64_t kZeros = 30;
  ASSERT_TRUE(
      AppendAndWait(MakeWrite(3, 3, 1, std::string(4096 + kZeros - wal_bytes() - overhead, 'x'))).ok());
  Crash();
  ASSERT_EQ(wal_bytes(), 4096 + kZeros);
  Overwrite(NewestWal(), 4096, std::string(kZeros, '\0'));
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(2));
}

// The disk was full, and the power went while the next log file was being begun.
TEST_F(RocksDbLogStoreTest, CutsOffATornRecordBeforeALogFileWithoutAny) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(4000, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  Overwrite(wal, std::filesystem::file_size(wal) / 512 * 512 - 1024, std::string(512, '\0'));
  std::ofstream(path_ + "/900000.log").flush();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(9));
}

TEST_F(RocksDbLogStoreTest, RefusesALastRecordWithoutZerosAndSaysWhatToDo) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(4000, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  Overwrite(wal, std::filesystem::file_size(wal) - 2000, "y");
  const absl::Status status = Open(Options(false));
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(status.message()), HasSubstr("cairn member replace"));
}

TEST_F(RocksDbLogStoreTest, RefusesZerosInTheMiddle) {
  ASSERT_TRUE(Open(Options(true)).ok());
  for (uint64_t i = 1; i <= 10; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(4000, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  Overwrite(wal, std::filesystem::file_size(wal) / 2, std::string(1024, '\0'));
  EXPECT_EQ(Open(Options(false)).code(), absl::StatusCode::kDataLoss);
}

// RocksDB alone opens most of these logs without an error, and drops entries.
class WalDamageTest : public RocksDbLogStoreTest {
 protected:
  // Appends one record for each entry, and returns the offsets at which the records begin.
  std::vector<uint64_t> AppendRecords(uint64_t count, const std::string& data) {
    std::vector<uint64_t> offsets;
    for (uint64_t i = 0; i < count; ++i) {
      offsets.push_back(std::filesystem::file_size(NewestWal()));
      const uint64_t index = store_->LastIndex().value() + 1;
      EXPECT_TRUE(AppendAndWait(MakeWrite(index, index, 1, data)).ok());
    }
    return offsets;
  }

  // Leaves two WALs. The older one still holds the only copy of a vote. Returns that WAL.
  std::string SwitchWal() {
    LogWrite vote;
    vote.hard_state = HardState{Term(1), NodeId(1), LogIndex(0)};
    EXPECT_TRUE(AppendAndWait(std::move(vote)).ok());
    std::string older = NewestWal();
    while (NewestWal() == older) AppendRecords(1, std::string(1 << 20, 'x'));
    AppendRecords(3, "after the switch");
    return older;
  }

  std::string Manifest() {
    const std::string name = ReadFile(path_ + "/CURRENT").value();
    return path_ + "/" + name.substr(0, name.size() - 1);
  }

  void ExpectRefusal(const std::string& text) {
    for (const absl::Status& status : {Open(ReadOnly()), Open(Options(false))}) {
      EXPECT_TRUE(absl::IsDataLoss(status)) << status;
      EXPECT_THAT(std::string(status.message()),
                  testing::AllOf(HasSubstr(text), HasSubstr("cairn member replace")));
    }
    store_.reset();
  }
};

TEST_F(WalDamageTest, AnyFlippedBitInAHeaderIsRefused) {
  ASSERT_TRUE(Open(Options(true)).ok());
  const std::vector<uint64_t> offsets = AppendRecords(10, "data");
  Crash();
  const std::string wal = NewestWal();
  const std::string bytes = ReadFile(wal).value();
  for (const uint64_t header : {offsets[4], offsets[9]}) {
    for (uint64_t bit = 0; bit < 56; ++bit) {
      SCOPED_TRACE(bit);
      const uint64_t at = header + bit / 8;
      Overwrite(wal, at, std::string(1, static_cast<char>(bytes[at] ^ (1 << bit % 8))));
      ExpectRefusal(wal + " is damaged");
      Overwrite(wal, 0, bytes);
    }
  }
  EXPECT_EQ(Open(Options(false)), absl::OkStatus());
}

TEST_F(WalDamageTest, ZerosBeforeTheLastRecordAreRefused) {
  ASSERT_TRUE(Open(Options(true)).ok());
  const std::vector<uint64_t> offsets = AppendRecords(10, std::string(2000, 'x'));
  Crash();
  const std::string wal = NewestWal();
  const std::string bytes = ReadFile(wal).value();
  Overwrite(wal, offsets[4], std::string(512, '\0'));
  ExpectRefusal(wal + " is damaged");
  Overwrite(wal, 0, bytes);
  Overwrite(wal, offsets[8] + 100, std::string(bytes.size() - offsets[8] - 100, '\0'));
  ExpectRefusal(wal + " is damaged");
}

TEST_F(WalDamageTest, APowerCutMayTakeEitherSectorOfTheLastHeader) {
  for (const uint64_t before_boundary : {1, 4, 5, 6, 7, 30}) {
    for (const bool first_sector : {true, false}) {
      if (!first_sector && before_boundary >= 7) continue;
      std::filesystem::remove_all(path_);
      ASSERT_TRUE(Open(Options(true)).ok());
      const std::vector<uint64_t> probes = AppendRecords(2, std::string(200, 'x'));
      const uint64_t record = probes[1] - probes[0];
      const uint64_t header = 2048 - before_boundary;
      AppendRecords(1, std::string(header - (probes[1] + record) - (record - 200), 'x'));
      ASSERT_EQ(AppendRecords(1, "never acknowledged")[0], header);
      Crash();
      const uint64_t lost = first_sector ? before_boundary : std::filesystem::file_size(NewestWal()) - 2048;
      Overwrite(NewestWal(), first_sector ? header : 2048, std::string(lost, '\0'));
      ASSERT_EQ(Open(Options(false)), absl::OkStatus()) << before_boundary << ", " << first_sector;
      EXPECT_EQ(store_->LastIndex(), LogIndex(3));
      EXPECT_GT(store_->stats().torn_bytes, 0u);
      store_.reset();
    }
  }
}

TEST_F(WalDamageTest, AShortLastRecordMayHoldTheRecordsOfAnotherWal) {
  ASSERT_TRUE(Open(Options(true)).ok());
  AppendRecords(5, "data");
  AppendRecords(1, ReadFile(NewestWal()).value());
  Crash();
  std::filesystem::resize_file(NewestWal(), std::filesystem::file_size(NewestWal()) - 3);
  ASSERT_EQ(Open(Options(false)), absl::OkStatus());
  EXPECT_EQ(store_->LastIndex(), LogIndex(5));
}

TEST_F(WalDamageTest, AMissingWalIsRefused) {
  ASSERT_TRUE(Open(Options(true)).ok());
  AppendRecords(3, "data");
  Crash();
  std::filesystem::remove(NewestWal());
  ExpectRefusal("is missing");
}

TEST_F(WalDamageTest, ACutListOfFilesIsRefusedOrLosesNothing) {
  ASSERT_TRUE(Open(Options(true)).ok());
  AppendRecords(3, "data");
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());
  ASSERT_TRUE(store_->BeginStart(1).ok());
  store_.reset();
  const std::string manifest = Manifest();
  for (uint64_t size = std::filesystem::file_size(manifest); size > 0; size -= std::min<uint64_t>(size, 7)) {
    std::filesystem::resize_file(manifest, size);
    const absl::Status status = Open(ReadOnly());
    EXPECT_TRUE(status.ok() ? store_->LastIndex() == LogIndex(3) : absl::IsDataLoss(status))
        << size << ": " << status;
    store_.reset();
  }
}

TEST_F(WalDamageTest, EachOfTwoWalsIsNeededWhole) {
  ASSERT_TRUE(Open(Options(true)).ok());
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());
  std::promise<void> named;
  fs_->SetFault([&named, manifest = Manifest()](FaultFs::Operation operation, const std::string& path) {
    if (operation == FaultFs::Operation::kSync && path == manifest) named.set_value();
    return rocksdb::IOStatus::OK();
  });
  const std::string older = SwitchWal();
  named.get_future().wait();
  store_.reset();
  fs_->SetFault(nullptr);
  const std::string aside = directory_.path() + "/aside";
  for (const std::string& wal : {older, NewestWal()}) {
    std::filesystem::rename(wal, aside);
    ExpectRefusal("is missing");
    std::filesystem::rename(aside, wal);
  }
  ASSERT_EQ(Open(ReadOnly()), absl::OkStatus());
  store_.reset();
  std::filesystem::resize_file(older, 1 << 10);
  ExpectRefusal(older + " has lost its end");
  std::filesystem::resize_file(older, 0);
  ExpectRefusal("was emptied");
}

// kill -9 keeps every file as it is. The copies show the moments before the new WAL's first record and flush.
TEST_F(WalDamageTest, TheProcessMayDieDuringTheSwitchToANewWal) {
  ASSERT_TRUE(Open(Options(true)).ok());
  std::mutex hold_flush;
  std::unique_lock held(hold_flush);
  const std::string empty = directory_.path() + "/empty";
  const std::string unflushed = directory_.path() + "/unflushed";
  fs_->SetFault([&, older = NewestWal()](FaultFs::Operation operation, const std::string& path) {
    if (path.ends_with(".sst")) {
      const std::lock_guard wait(hold_flush);
    } else if (operation == FaultFs::Operation::kAppend && path.ends_with(".log") && path != older &&
               !std::filesystem::exists(empty)) {
      std::filesystem::copy(path_, empty);
    }
    return rocksdb::IOStatus::OK();
  });
  SwitchWal();
  std::filesystem::copy(path_, unflushed);
  const uint64_t last = store_->LastIndex().value();
  held.unlock();
  store_.reset();
  fs_->SetFault(nullptr);
  for (const auto& [copy, expected] : {std::pair(empty, last - 4), std::pair(unflushed, last)}) {
    RocksDbLogStoreOptions options = Options(false);
    options.path = copy;
    ASSERT_EQ(Open(std::move(options)), absl::OkStatus());
    EXPECT_EQ(store_->LastIndex(), LogIndex(expected));
  }
}

// What was torn may not be what others were told of.
TEST_F(RocksDbLogStoreTest, RefusesATornEndThatTheCommitIndexReachesInto) {
  ASSERT_TRUE(Open(Options(true)).ok());
  LogWrite write = MakeWrite(1, 1, 1);
  write.hard_state = HardState{Term(1), NodeId(1), LogIndex(2)};
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(2, 2, 1, std::string(4000, 'x'))).ok());
  Crash();
  const std::string wal = NewestWal();
  Overwrite(wal, std::filesystem::file_size(wal) / 512 * 512 - 1024, std::string(512, '\0'));
  const absl::Status status = Open(Options(false));
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(status.message()), HasSubstr("ends at entry 1 but entries up to 2"));
}

TEST_F(RocksDbLogStoreTest, RefusesALogThatEndsBeforeItsCommitIndex) {
  ASSERT_TRUE(Open(Options(true)).ok());
  LogWrite write = MakeWrite(1, 3, 1);
  write.hard_state = HardState{Term(1), NodeId(1), LogIndex(5)};
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  store_.reset();
  const absl::Status status = Open(Options(false));
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(status.message()), HasSubstr("ends at entry 3 but entries up to 5"));
}

TEST_F(RocksDbLogStoreTest, RefusesToOpenWhatIsNotThere) { EXPECT_FALSE(Open(Options(false)).ok()); }

TEST_F(RocksDbLogStoreTest, RefusesANewerFormat) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait([] {
                LogWrite write = MakeWrite(1, 1, 1);
                write.hard_state = HardState{Term(1), NodeId(1), LogIndex(0)};
                return write;
              }())
                  .ok());
  store_.reset();
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(rocksdb::DBOptions(), path_,
                                {{rocksdb::kDefaultColumnFamilyName, {}}, {"log", {}}}, &handles, &db)
                  .ok());
  ASSERT_TRUE(db->Put(rocksdb::WriteOptions(), "format", "7").ok());
  for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  delete db;
  const absl::Status status = Open(Options(false));
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("was written by a newer version: format 7, this cairnd reads up to 2"));
}

TEST_F(RocksDbLogStoreTest, LevelStampSurvivesACrashAndCanBeTakenBack) {
  const auto stored_format = [this] {
    rocksdb::DB* db = nullptr;
    EXPECT_TRUE(rocksdb::DB::OpenForReadOnly(rocksdb::Options(), path_, &db).ok());
    std::string format;
    EXPECT_TRUE(std::unique_ptr<rocksdb::DB>(db)->Get(rocksdb::ReadOptions(), "format", &format).ok());
    return format;
  };
  ASSERT_TRUE(Open(Options(true)).ok());
  uint64_t term = 0;
  for (const auto& [level, format] : {std::pair(kNewestLevel, "2"), std::pair(Level::kFirstRelease, "1")}) {
    LogWrite write = MakeWrite(1, 1, ++term);
    write.stamp = LevelStamp{level, "0.1.0+test"};
    ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
    Crash();
    EXPECT_EQ(stored_format(), format) << "the first release opens format 1 only";
    ASSERT_TRUE(Open(Options(false)).ok());
    EXPECT_EQ(store_->initial_level(), level);
  }
}

TEST_F(RocksDbLogStoreTest, RefusesAnUnknownLevelAndNamesTheBuildThatKnowsIt) {
  ASSERT_TRUE(Open(Options(true)).ok());
  LogWrite write = MakeWrite(1, 1, 1);
  write.stamp = LevelStamp{static_cast<Level>(900), "9.0.0+future"};
  ASSERT_TRUE(AppendAndWait(std::move(write)).ok());
  store_.reset();
  const absl::Status status = Open(Options(false));
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()),
              HasSubstr(absl::StrCat("is at feature level 900, and this build knows levels up to ",
                                     NumberOf(kNewestLevel), ": use build 9.0.0+future or a later one")));
}

TEST_F(RocksDbLogStoreTest, KeepsTheNameOfTheStateDirectory) {
  ASSERT_TRUE(Open(Options(true)).ok());
  EXPECT_EQ(store_->state_directory(), "");
  ASSERT_TRUE(store_->SetStateDirectory("state.1").ok());
  Crash();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->state_directory(), "state.1");
}

TEST_F(RocksDbLogStoreTest, OpeningReadsOnlyTheNewestEntriesIntoMemory) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 500, 1, std::string(1000, 'x'))).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(501, 1000, 2, std::string(1000, 'x'))).ok());
  store_.reset();
  RocksDbLogStoreOptions options = Options(false);
  options.tail_bytes = 100'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  EXPECT_EQ(store_->FirstIndex(), LogIndex(1));
  EXPECT_EQ(store_->LastIndex(), LogIndex(1000));
  EXPECT_TRUE(store_->Entries(LogIndex(950), LogIndex(1001), kNoLimit).ok());
  EXPECT_EQ(store_->Entries(LogIndex(1), LogIndex(2), kNoLimit).status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(store_->TermAt(LogIndex(500)).value(), Term(1));
  EXPECT_EQ(store_->TermAt(LogIndex(501)).value(), Term(2));
}

TEST_F(RocksDbLogStoreTest, OldEntriesLeaveTheTailBeforeItIsFull) {
  RocksDbLogStoreOptions options = Options(true);
  options.tail_time = absl::ZeroDuration();
  options.lasting_tail_bytes = 10'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  const auto is_in_memory = [this](uint64_t index) {
    return store_->Entries(LogIndex(index), LogIndex(index + 1), kNoLimit).ok();
  };
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 100, 1, std::string(1000, 'x'))).ok());
  EXPECT_TRUE(is_in_memory(1));
  ASSERT_TRUE(AppendAndWait(MakeWrite(101, 101, 1)).ok());
  EXPECT_TRUE(is_in_memory(95));
  EXPECT_FALSE(is_in_memory(1));
  loop_.RunUntil([&] { return is_in_memory(1); });
}

// Raft §5.3: a deposed leader may have had much that nobody else did.
TEST_F(RocksDbLogStoreTest, OpensWhereMuchBehindTheEndWasReplaced) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1000, 1, std::string(1000, 'x'))).ok());
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());  // the entries are in a table now
  ASSERT_TRUE(AppendAndWait(MakeWrite(20, 20, 2)).ok());
  store_.reset();
  RocksDbLogStoreOptions options = Options(false);
  options.tail_bytes = 10'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  EXPECT_EQ(store_->LastIndex(), LogIndex(20));
  EXPECT_EQ(store_->TermAt(LogIndex(19)).value(), Term(1));
  EXPECT_EQ(store_->TermAt(LogIndex(20)).value(), Term(2));
}

// A deposed leader has many that no other member knows, and may have started since.
TEST_F(RocksDbLogStoreTest, EntriesFromBeforeWhatAStartHasReadMayBeReplaced) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 1000, 1, std::string(1000, 'x'))).ok());
  store_.reset();
  RocksDbLogStoreOptions options = Options(false);
  options.tail_bytes = 10'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  Term term(1);
  for (const uint64_t first : {20, 10, 1}) {  // one after the other, each further back
    const Term before = first == 1 ? Term(0) : Term(1);
    term = term + 1;
    ASSERT_TRUE(AppendAndWait(MakeWrite(first, first, term.value())).ok());
    EXPECT_EQ(store_->LastIndex(), LogIndex(first));
    EXPECT_EQ(store_->TermAt(LogIndex(first - 1)).value(), before);
    EXPECT_EQ(store_->TermAt(LogIndex(first)).value(), term);
  }
  ASSERT_TRUE(AppendAndWait(MakeWrite(2, 3, term.value())).ok());
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_THAT(IndexesOf(store_->Entries(LogIndex(1), LogIndex(4), kNoLimit).value()), ElementsAre(1, 2, 3));
}

TEST_F(RocksDbLogStoreTest, EntriesNoLongerInMemoryAreReadAsideAndThenServed) {
  RocksDbLogStoreOptions options = Options(true);
  options.tail_bytes = 50'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  for (uint64_t i = 1; i <= 1000; i += 10) {
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i + 9, 1, std::string(1000, 'x'))).ok());
  }
  int loads = 0;
  store_->SetOnEntriesLoaded([&] { ++loads; });
  std::vector<uint64_t> read;
  for (LogIndex at(1); at <= store_->LastIndex();) {
    auto entries = store_->Entries(at, store_->LastIndex() + 1, 64 << 10);
    if (!entries.ok()) {
      ASSERT_EQ(entries.status().code(), absl::StatusCode::kUnavailable);
      const int before = loads;
      loop_.RunUntil([&] { return loads > before; });
      continue;
    }
    for (const raft::Entry& entry : *entries) read.push_back(entry.index.value());
    at = entries->back().index + 1;
  }
  ASSERT_EQ(read.size(), 1000u);
  for (uint64_t i = 0; i < 1000; ++i) ASSERT_EQ(read[i], i + 1);
  EXPECT_LE(loads, 3) << "reads ahead";
}

// A rebuild on a busy cluster: far more entries follow on the snapshot than are kept in memory.
TEST_F(RocksDbLogStoreTest, ARebuildGoesBackHoweverManyEntriesFollowOnTheSnapshot) {
  RocksDbLogStoreOptions options = Options(true);
  options.tail_bytes = 10'000;
  options.loaded_bytes = 10'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  for (uint64_t i = 1; i <= 1000; i += 10) {
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i + 9, 1, std::string(1000, 'x'))).ok());
  }
  raft::Options core;
  core.self = NodeId(1);
  const raft::Configuration members = {{NodeId(1), NodeId(2)}, {}, {}, {}};
  raft::Raft raft(core, HardState{Term(1), NodeId(2), LogIndex(1000)}, members, LogIndex(1000), store_.get());
  ASSERT_TRUE(raft.RestoreSnapshot({LogIndex(50), Term(1), members}, /*force=*/true));
  const raft::Ready ready = raft.TakeReady();
  ASSERT_EQ(ready.entries.size(), 950u);
  EXPECT_EQ(ready.entries.front().index, LogIndex(51));
  EXPECT_EQ(ready.entries.back().index, LogIndex(1000));
}

TEST_F(RocksDbLogStoreTest, AReadThatFailedIsToldOnceAndThenTriedAgain) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 100, 1, std::string(1000, 'x'))).ok());
  store_.reset();
  RocksDbLogStoreOptions options = Options(false);  // from now on the entries are in a table
  options.tail_bytes = 10'000;
  ASSERT_TRUE(Open(std::move(options)).ok());
  int loads = 0;
  store_->SetOnEntriesLoaded([&] { ++loads; });
  const auto read = [&] {
    const absl::Status first = store_->Entries(LogIndex(1), LogIndex(2), kNoLimit).status();
    if (!absl::IsUnavailable(first)) return first;
    loop_.RunUntil([&, before = loads] { return loads > before; });
    return store_->Entries(LogIndex(1), LogIndex(2), kNoLimit).status();
  };
  fs_->SetReadFault([](const std::string&) { return rocksdb::IOStatus::IOError("injected"); });
  EXPECT_THAT(std::string(read().message()), HasSubstr("injected"));
  fs_->SetReadFault(nullptr);
  EXPECT_TRUE(read().ok());
}

TEST_F(RocksDbLogStoreTest, WhatStandsBeforeADamagedEntryAndBehindItCanBeRead) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 100, 1, std::string(1000, 'x'))).ok());
  store_.reset();
  ASSERT_TRUE(PutRecord(LogIndex(5), "rot").ok());
  RocksDbLogStoreOptions options = Options(false);
  options.tail_bytes = 10'000;
  ASSERT_EQ(Open(std::move(options)), absl::OkStatus());
  const auto read = [&](uint64_t begin) { return store_->Entries(LogIndex(begin), LogIndex(9), SIZE_MAX); };
  EXPECT_THAT(IndexesOf(read(1).value()), ElementsAre(1, 2, 3, 4));
  EXPECT_TRUE(absl::IsDataLoss(read(5).status()));
  EXPECT_THAT(IndexesOf(read(6).value()), ElementsAre(6, 7, 8));
}

// The disk has brought back what was replaced: sound by itself, but not in its place.
TEST_F(RocksDbLogStoreTest, RefusesALogWhoseTermsGoBack) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 3, 2)).ok());
  store_.reset();
  const raft::Entry older = MakeWrite(3, 3, 1).entries.front();
  const LogHeader header = EncodeLogHeader(older);
  ASSERT_TRUE(PutRecord(older.index, std::string(header.data(), header.size()) + *older.data).ok());
  const absl::Status refused = Open(Options(false));
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("entry 3"));
}

TEST_F(RocksDbLogStoreTest, DamageIsFoundAtRestAndAStartDoesNotMeetItOnceItIsCut) {
  ASSERT_TRUE(Open(Options(true)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 100, 1, std::string(1000, 'x'))).ok());
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());  // from now on the entries are in a table
  // In its last block of entries, which stands right before what is written next.
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    if (entry.path().extension() == ".sst" && entry.file_size() > 100'000)
      Overwrite(entry.path().string(), 90'000, "rot");
  }
  CheckedEntries found;
  while (found.status.ok() && !found.end) {
    bool done = false;
    store_->CheckEntries(found.next, LogIndex(101), 10'000, [&](CheckedEntries answer) {
      found = std::move(answer);
      done = true;
    });
    loop_.RunUntil([&] { return done; });
  }
  EXPECT_TRUE(absl::IsDataLoss(found.status)) << found.status;
  EXPECT_GT(found.next, LogIndex(1));
  EXPECT_LT(found.next, LogIndex(90));
  store_->Cut(LogIndex(100));
  ASSERT_TRUE(AppendAndWait(MakeWrite(101, 101, 1)).ok());
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->FirstIndex(), LogIndex(101));
  EXPECT_EQ(store_->LastIndex(), LogIndex(101));
}

TEST_F(RocksDbLogStoreTest, AReadUnderWayWhileOldEntriesAreReplacedIsDropped) {
  RocksDbLogStoreOptions options = Options(true);
  options.tail_bytes = 0;
  ASSERT_TRUE(Open(std::move(options)).ok());
  ASSERT_TRUE(AppendAndWait(MakeWrite(1, 20, 1, "old")).ok());
  int loads = 0;
  store_->SetOnEntriesLoaded([&] { ++loads; });
  ASSERT_FALSE(store_->Entries(LogIndex(5), LogIndex(21), kNoLimit).ok());
  bool done = false;
  store_->Append(MakeWrite(8, 12, 2, "new"), [&](absl::Status) { done = true; });
  loop_.RunUntil([&] { return done && loads == 1; });
  absl::StatusOr<std::vector<raft::Entry>> entries;
  while (!(entries = store_->Entries(LogIndex(5), LogIndex(13), kNoLimit)).ok()) {
    ASSERT_EQ(entries.status().code(), absl::StatusCode::kUnavailable);
    loop_.RunOne();
  }
  ASSERT_THAT(IndexesOf(*entries), ElementsAre(5, 6, 7, 8, 9, 10, 11, 12));
  EXPECT_EQ(*entries->at(2).data, "old");
  EXPECT_EQ(*entries->at(3).data, "new");
}

TEST_F(RocksDbLogStoreTest, EntriesAreMovedBetweenLevelsNotRewritten) {
  ASSERT_TRUE(Open(Options(true)).ok());
  // Twelve memtables full.
  for (uint64_t i = 1; i <= 192; ++i)
    ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, std::string(1 << 20, 'x'))).ok());
  store_.reset();
  uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    if (entry.path().extension() == ".sst" || entry.path().extension() == ".log") bytes += entry.file_size();
  }
  EXPECT_LT(bytes, 230u << 20);
  EXPECT_LT(fs_->bytes_appended(), 420u << 20) << "once into the write-ahead log, once into a table";
}

TEST_F(RocksDbLogStoreTest, CutGivesSpaceBackInSteps) {
  RocksDbLogStoreOptions options = Options(true);
  options.tail_bytes = 0;
  options.cut_entries = 50;
  ASSERT_TRUE(Open(std::move(options)).ok());
  const std::string megabyte(1 << 20, 'x');
  for (uint64_t i = 1; i <= 160; ++i) ASSERT_TRUE(AppendAndWait(MakeWrite(i, i, 1, megabyte)).ok());
  const auto tables = [&] {
    uint64_t bytes = 0;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      if (entry.path().extension() != ".sst") continue;
      std::error_code gone;  // RocksDB removes files meanwhile
      const uint64_t size = entry.file_size(gone);
      if (!gone) bytes += size;
    }
    return bytes;
  };
  bool loaded = false;
  store_->SetOnEntriesLoaded([&] { loaded = true; });
  // Behind the removal, on the same thread.
  const auto cut = [&](uint64_t last) {
    store_->Cut(LogIndex(last));
    ASSERT_TRUE(
        AppendAndWait(MakeWrite(store_->LastIndex().value() + 1, store_->LastIndex().value() + 1, 1)).ok());
    loaded = false;
    const LogIndex oldest(last + 1);
    while (!store_->Entries(oldest, oldest + 1, kNoLimit).ok()) loop_.RunUntil([&] { return loaded; });
  };
  const uint64_t before = tables();
  cut(40);
  EXPECT_GE(tables(), before / 2) << "too few for a step";
  // A file can go once RocksDB, in its own time, has moved it to the second level.
  uint64_t last = 150;
  for (cut(last); tables() > before / 2; cut(last)) {
    last += 50;
    LogWrite more = MakeWrite(store_->LastIndex().value() + 1, store_->LastIndex().value() + 50, 1);
    ASSERT_TRUE(AppendAndWait(std::move(more)).ok());
  }
  store_.reset();
  ASSERT_TRUE(Open(Options(false)).ok());
  EXPECT_EQ(store_->FirstIndex(), LogIndex(last + 1));
}

TEST(LogRecordTest, AnyChangedByteIsFound) {
  const raft::Entry entry = MakeEntry(7, 3, "payload");
  const LogKey key = EncodeLogKey(entry.index);
  const LogHeader header = EncodeLogHeader(entry);
  const std::string value = std::string(header.data(), header.size()) + *entry.data;
  const std::string_view key_view(key.data(), key.size());
  ASSERT_EQ(*DecodeLogRecord(key_view, value)->data, "payload");
  for (size_t i = 0; i < value.size(); ++i) {
    std::string damaged = value;
    damaged[i] ^= 0x10;
    EXPECT_EQ(DecodeLogRecord(key_view, damaged).status().code(), absl::StatusCode::kDataLoss) << i;
  }
  const LogKey other = EncodeLogKey(LogIndex(8));
  EXPECT_FALSE(DecodeLogRecord({other.data(), other.size()}, value).ok());
  EXPECT_FALSE(DecodeLogRecord(key_view, value.substr(0, 16)).ok());
}

}  // namespace
}  // namespace cairn::storage
