// The log store on real files with a reserve. A copy of the open store's directory is what kill -9 leaves.
#include "storage/disk/wal_reserve.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <vector>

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
      // Releases that do not know the reserve check the file like this.
      EXPECT_FALSE(IsWalDamaged(Wal(), End()));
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

TEST_F(WalReserveTest, DamageInTheUnusedSectorsLosesNothing) {
  for (const uint64_t sector : {0, 1, 50}) {
    std::string wal = Wal();
    wal[EndOfPadding(End()) + sector * kSectorBytes + 100] = 1;
    EXPECT_EQ(OpenCopyWith(wal).value().entries, entries_);
  }
}

}  // namespace
}  // namespace cairn::storage
