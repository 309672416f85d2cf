// The log store on real files with a reserve. A copy of the open store's directory is what kill -9 leaves.
#include "storage/disk/wal_reserve.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "gtest/gtest.h"
#include "storage/disk/file_util.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/torn_wal.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

class WalReserveTest : public testing::Test {
 protected:
  struct Found {
    uint64_t entries = 0;
    uint64_t torn_bytes = 0;
  };

  void SetUp() override {
    store_ = RocksDbLogStore::Open(OptionsOf(live_, /*create=*/true)).value();
    wal_ = std::filesystem::path(ListWals(rocksdb::Env::Default(), live_)->rbegin()->second).filename();
    for (int i = 0; i < 20; ++i) Append("small");
    ASSERT_GT(Wal().size(), End());
  }

  RocksDbLogStoreOptions OptionsOf(const std::string& path, bool create = false) {
    RocksDbLogStoreOptions options;
    options.path = path;
    options.create = create;
    options.post = loop_.post();
    return options;
  }
  void Append(const std::string& data) {
    bool done = false;
    ++entries_;
    store_->Append(MakeWrite(entries_, entries_, 1, data), [&](const absl::Status& status) {
      EXPECT_EQ(status, absl::OkStatus());
      done = true;
    });
    loop_.RunUntil([&] { return done; });
  }
  // The next record ends `offset` bytes after a multiple of `unit`.
  void AppendUpTo(uint64_t unit, uint64_t offset) {
    for (;;) {
      const uint64_t before = End();
      Append(std::string(200, 'x'));
      const uint64_t end = End();
      const uint64_t more = (offset + unit - (2 * end - before) % unit) % unit;
      Append(std::string(200 + std::min<uint64_t>(more, 4000), 'x'));
      if (End() % unit == offset) return;
    }
  }
  std::string Wal() const { return ReadFile(live_ + "/" + wal_).value(); }
  uint64_t End() const {
    return VisitWholeRecords(Wal(), [](std::string_view) {});
  }

  absl::StatusOr<Found> OpenCopyWith(const std::string& wal, bool read_only = false) {
    std::filesystem::remove_all(copy_);
    std::filesystem::copy(live_, copy_);
    std::ofstream(copy_ + "/" + wal_, std::ios::binary) << wal;
    RocksDbLogStoreOptions options = OptionsOf(copy_);
    options.read_only = read_only;
    const auto store = RocksDbLogStore::Open(std::move(options));
    if (!store.ok()) return store.status();
    return Found{(*store)->LastIndex().value(), (*store)->stats().torn_bytes};
  }

  // Appends, and opens what power cuts during that write could leave.
  void AppendWithPowerCuts(const std::string& data) {
    const std::string before = Wal();
    const uint64_t end_before = End();
    Append(data);
    std::string after = Wal();
    // Where the reserve is used up, the record has a sync of its own before the reserve grows.
    if (const uint64_t end = End(); before.size() <= EndOfPadding(end))
      after.resize(std::max(end, before.size()));
    for (const double lost : {0.1, 0.5, 0.9}) {
      std::string old = before;
      old.resize(after.size());
      std::string torn = after;
      for (uint64_t at = 0; at < torn.size(); at += kSectorBytes) {
        if (std::bernoulli_distribution(lost)(random_)) torn.replace(at, kSectorBytes, old, at, kSectorBytes);
      }
      if (random_() % 3 == 0) torn.resize(before.size());
      const absl::StatusOr<Found> found = OpenCopyWith(torn);
      ASSERT_EQ(found.status(), absl::OkStatus()) << data.size() << " bytes at " << end_before;
      const bool is_whole = torn.starts_with(after.substr(0, End()));
      ASSERT_EQ(found->entries, is_whole ? entries_ : entries_ - 1)
          << data.size() << " bytes at " << end_before;
    }
  }

  // A write whose record ends `offset` bytes into a sector, and begins in the same block.
  struct Write {
    std::string before, after;  // the file
    uint64_t previous = 0;      // where the record before it begins
    uint64_t begin = 0, end = 0;
  };
  enum class Value : uint8_t { kText, kEndsInZeros, kZeros };
  Write AppendEndingAt(uint64_t offset, Value kind) {
    constexpr uint64_t kBlock = 32 << 10;
    while (End() % kBlock > kBlock - 2000) Append(std::string(700, 'x'));
    Write write;
    write.previous = End();
    const uint64_t size = 200 + random_() % 512;
    Append(std::string(size, 'x'));
    write.before = Wal();
    write.begin = End();
    const uint64_t overhead = write.begin - write.previous - size;
    const uint64_t more =
        (offset + kSectorBytes - (write.begin + overhead + 200) % kSectorBytes) % kSectorBytes;
    std::string value(200 + more, kind == Value::kZeros ? '\0' : 'x');
    if (kind == Value::kEndsInZeros)
      std::fill(value.end() - 1 - static_cast<int>(random_() % 40), value.end(), '\0');
    Append(value);
    write.after = Wal();
    write.end = End();
    EXPECT_EQ(write.end % kSectorBytes, offset);
    return write;
  }

  // The exception of docs/formats.md: all bytes of the record in one sector are zeros.
  static bool HasSectorOfZeros(std::string_view wal, uint64_t begin, uint64_t end) {
    for (uint64_t at = begin; at < end;) {
      const uint64_t next = std::min(end, (at / kSectorBytes + 1) * kSectorBytes);
      if (wal.substr(at, next - at).find_first_not_of('\0') == std::string_view::npos) return true;
      at = next;
    }
    return false;
  }

  // Writes `bytes` at `at`, in the record at `record`. The WAL must be refused with its reserve and without
  // it.
  static void ExpectRefused(Write& write, uint64_t record, uint64_t at, const std::string& bytes) {
    std::string& wal = write.after;
    const std::string old = wal.substr(at, bytes.size());
    if (old == bytes) return;
    wal.replace(at, bytes.size(), bytes);
    const bool may_look_torn = record == write.begin && HasSectorOfZeros(wal, write.begin, write.end);
    const bool header_looks_torn =
        record == write.begin &&
        HasSectorOfZeros(wal, write.begin, (write.begin + 6) / kSectorBytes * kSectorBytes + kSectorBytes);
    EXPECT_TRUE(header_looks_torn || JudgeWalEnd(wal, record).damaged)
        << "with the reserve: " << testing::PrintToString(bytes) << " at byte " << at - record
        << " of record " << record << ", the last one is " << write.begin << "-" << write.end;
    EXPECT_TRUE(may_look_torn || JudgeWalEnd(std::string_view(wal).substr(0, write.end), record).damaged)
        << "without the reserve: " << testing::PrintToString(bytes) << " at byte " << at - record
        << " of record " << record << ", the last one is " << write.begin << "-" << write.end;
    wal.replace(at, bytes.size(), old);
  }

  // Returns the files that a power cut during the write can leave: each of its sectors is old or new.
  static std::vector<std::string> PowerCutsOf(const Write& write) {
    const uint64_t first = write.begin / kSectorBytes * kSectorBytes;
    const uint64_t sectors = (EndOfPadding(write.end) - first) / kSectorBytes;
    std::vector<std::string> files(size_t{1} << sectors, write.after);
    for (size_t lost = 0; lost < files.size(); ++lost) {
      for (uint64_t i = 0; i < sectors; ++i) {
        const uint64_t at = first + i * kSectorBytes;
        if ((lost >> i & 1) != 0) files[lost].replace(at, kSectorBytes, write.before, at, kSectorBytes);
      }
    }
    return files;
  }

  // Begins a new WAL, because each judgement reads the whole file.
  void Restart() {
    store_.reset();
    std::filesystem::remove_all(live_);
    entries_ = 0;
    SetUp();
  }

  TempDir directory_{MemoryDirectory()};
  const std::string live_ = directory_.path() + "/live";
  const std::string copy_ = directory_.path() + "/copy";
  ManualLoop loop_;
  std::unique_ptr<RocksDbLogStore> store_;
  std::string wal_;
  uint64_t entries_ = 0;
  std::mt19937_64 random_{1};
};

TEST_F(WalReserveTest, SmallWritesRarelyChangeTheSizeOfTheFile) {
  int changes = 0;
  for (int i = 0; i < 500; ++i) {
    const uintmax_t before = std::filesystem::file_size(live_ + "/" + wal_);
    Append(std::string(300, 'x'));
    changes += std::filesystem::file_size(live_ + "/" + wal_) != before ? 1 : 0;
  }
  EXPECT_LE(changes, 3);
}

TEST_F(WalReserveTest, LargeWritesGetNoReserve) {
  for (int i = 0; i < 10; ++i) Append(std::string(20'000, 'x'));
  EXPECT_EQ(Wal().size(), End());
}

TEST_F(WalReserveTest, ClosingRemovesTheReserve) {
  const uint64_t end = End();
  store_.reset();
  EXPECT_EQ(Wal().size(), end);
}

TEST_F(WalReserveTest, AKilledProcessLeavesNothingTorn) {
  for (const uint64_t unit : {512, 32 << 10}) {
    for (const uint64_t left : {100, 8, 7, 6, 1, 0}) {
      SCOPED_TRACE(testing::Message() << left << " bytes before a multiple of " << unit);
      AppendUpTo(unit, (unit - left) % unit);
      for (const bool read_only : {true, false}) {
        const absl::StatusOr<Found> found = OpenCopyWith(Wal(), read_only);
        ASSERT_EQ(found.status(), absl::OkStatus());
        EXPECT_EQ(found->entries, entries_);
        EXPECT_EQ(found->torn_bytes, 0u);
      }
      // Releases that do not know the reserve see any other bytes in place of its marks.
      EXPECT_FALSE(JudgeWalEnd(absl::StrReplaceAll(Wal(), {{"reserved", "whatever"}}), End()).damaged);
    }
  }
}

TEST_F(WalReserveTest, APowerCutLosesOnlyTheWriteThatItTears) {
  for (int i = 0; i < 120 && !HasFailure(); ++i) {
    const size_t most = i % 40 == 39 ? 200'000 : i % 2 == 0 ? 7000 : 600;
    AppendWithPowerCuts(std::string(1 + random_() % most, 'x'));
  }
}

TEST_F(WalReserveTest, APowerCutMayTearAWriteAtTheEndOfASectorOrBlock) {
  for (const uint64_t unit : {512, 32 << 10}) {
    for (const uint64_t left : {8, 7, 6, 3, 1, 0}) {
      AppendUpTo(unit, (unit - left) % unit);
      AppendWithPowerCuts(std::string(1500, 'x'));
    }
  }
}

TEST_F(WalReserveTest, AValueMayLookLikeTheReserve) {
  const std::string unused = Wal().substr(Wal().size() - kSectorBytes);
  ASSERT_TRUE(IsUnusedSector(unused));
  const uint64_t before = End();
  Append(std::string(3 * kSectorBytes, 'x'));
  const uint64_t end = 2 * End() - before;  // of the next record, if it were as long
  Append(std::string(2 * kSectorBytes - end % kSectorBytes, 'x') + unused + unused);
  ASSERT_TRUE(IsUnusedSector(Wal().substr(End() - kSectorBytes, kSectorBytes)));
  EXPECT_EQ(OpenCopyWith(Wal()).value().entries, entries_);
}

// A reserve of plain zeros would make this look like a power cut.
TEST_F(WalReserveTest, ALostSectorWithTheLastRecordsIsRefused) {
  AppendUpTo(kSectorBytes, 50);
  for (int i = 0; i < 3; ++i) Append("small");
  std::string wal = Wal();
  wal.replace(End() / kSectorBytes * kSectorBytes, kSectorBytes, kSectorBytes, '\0');
  EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status()));
}

TEST_F(WalReserveTest, ALostWriteBeforeOtherRecordsIsRefused) {
  const std::string before = Wal();
  const uint64_t at = EndOfPadding(End());
  Append(std::string(3000, 'x'));
  Append("small");
  std::string wal = Wal();
  wal.replace(at, kSectorBytes, before, at, kSectorBytes);
  EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status()));
}

TEST_F(WalReserveTest, AnyFlippedBitInTheLastRecordIsRefused) {
  AppendUpTo(kSectorBytes, 50);
  const uint64_t begin = End();
  Append("small");
  const std::string whole = Wal();
  for (uint64_t bit = 8 * begin, end = 8 * End(); bit < end; ++bit) {
    std::string wal = whole;
    wal[bit / 8] = static_cast<char>(wal[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status())) << "bit " << bit - 8 * begin;
  }
}

TEST_F(WalReserveTest, DamagedHeadersAreRefusedWhereverTheLastRecordEnds) {
  for (uint64_t offset = 0; offset < kSectorBytes && !HasFailure(); ++offset) {
    if (offset % 16 == 15) Restart();
    for (const Value kind : {Value::kText, Value::kEndsInZeros, Value::kZeros}) {
      Write write = AppendEndingAt(offset, kind);
      const auto flip = [&write](uint64_t record, uint64_t bit) {
        const uint64_t at = record + bit / 8;
        ExpectRefused(write, record, at, {static_cast<char>(write.after[at] ^ (1 << bit % 8))});
      };
      // The length and the type decide where a record ends.
      for (uint64_t bit = 32; bit < 56; ++bit) flip(write.begin, bit);
      flip(write.begin, random_() % 32);
      flip(write.begin, 56 + random_() % (8 * (write.end - write.begin - 7)));
      for (const uint64_t record : {write.previous, write.begin}) {
        flip(record, 32 + random_() % 24);
        for (const uint64_t bytes : {2, 3, 4, 7, 12, 40}) {
          const uint64_t from = bytes < 7 ? 3 : 0;
          std::string burst(bytes, '\0');
          for (char& byte : burst) byte = static_cast<char>(random_());
          // Few random headers would have a possible length and type.
          if (from + bytes > 5) burst[5 - from] = static_cast<char>(random_() % 8);
          if (from + bytes > 6) burst[6 - from] = static_cast<char>(1 + random_() % 2);
          ExpectRefused(write, record, record + from, burst);
        }
      }
    }
  }
}

TEST_F(WalReserveTest, APowerCutIsNoDamageWhereverTheLastRecordEnds) {
  for (uint64_t offset = 0; offset < kSectorBytes && !HasFailure(); ++offset) {
    if (offset % 16 == 15) Restart();
    for (const Value kind : {Value::kText, Value::kEndsInZeros, Value::kZeros}) {
      const Write write = AppendEndingAt(offset, kind);
      for (const std::string& torn : PowerCutsOf(write)) {
        const uint64_t whole =
            torn.compare(0, write.end, write.after, 0, write.end) == 0 ? write.end : write.begin;
        EXPECT_FALSE(JudgeWalEnd(torn, whole).damaged) << "record " << write.begin << "-" << write.end;
      }
    }
  }
}

// RocksDB reads the mark behind such a record as a header if it is near enough.
TEST_F(WalReserveTest, ARecordThatEndsInZerosIsWholeWithoutItsLastSector) {
  for (const uint64_t offset : {1, 300, 497, 498, 500, 504, 505, 511}) {
    SCOPED_TRACE(offset);
    const Write write = AppendEndingAt(offset, Value::kZeros);
    for (const std::string& torn : PowerCutsOf(write)) {
      const absl::StatusOr<Found> found = OpenCopyWith(torn);
      ASSERT_EQ(found.status(), absl::OkStatus());
      EXPECT_EQ(found->entries, torn.starts_with(write.after.substr(0, write.end)) ? entries_ : entries_ - 1);
    }
  }
}

TEST_F(WalReserveTest, ALengthThatReachesIntoTheReserveDoesNotHideLaterRecords) {
  const uint64_t record = End();
  for (int i = 0; i < 30; ++i) Append("small");
  std::string wal = Wal();
  wal.replace(record + 3, 3, {static_cast<char>(~wal[record + 3]), '\0', '\x40'});
  EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status()));
}

TEST_F(WalReserveTest, ADamagedHeaderInARecordOfSeveralBlocksIsRefused) {
  const uint64_t begin = End();
  Append(std::string(40'000, 'x'));
  const std::string whole = Wal();
  for (const uint64_t header : {begin, uint64_t{32 << 10}}) {
    for (const uint64_t size : {whole.size(), End()}) {
      std::string wal = whole.substr(0, size);
      wal.replace(header + 3, 3, {static_cast<char>(~wal[header + 3]), '\0', '\x60'});
      EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status())) << header << " of " << size;
    }
  }
}

TEST_F(WalReserveTest, ZerosFromARecordOfSeveralBlocksOverLaterRecordsAreRefused) {
  Append(std::string(33'000, 'x'));
  for (int i = 0; i < 10; ++i) Append("small");
  for (const uint64_t from : {30 << 10, 32 << 10}) {
    for (const uint64_t size : {Wal().size(), End()}) {
      std::string wal = Wal().substr(0, size);
      wal.replace(from, End() - from, End() - from, '\0');
      EXPECT_TRUE(absl::IsDataLoss(OpenCopyWith(wal).status())) << from << " of " << size;
    }
  }
}

TEST_F(WalReserveTest, DamageInTheUnusedSectorsLosesNothing) {
  for (const uint64_t sector : {0, 1, 50}) {
    std::string wal = Wal();
    wal[EndOfPadding(End()) + sector * kSectorBytes + 100] = 1;
    EXPECT_EQ(OpenCopyWith(wal).value().entries, entries_);
  }
}

}  // namespace
}  // namespace cairn::storage
