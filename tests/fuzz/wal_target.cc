// The tail of a write-ahead log (WAL). The first byte of an input selects whole records that a real log store
// has written, and the rest follows them.
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "storage/disk/batch_shape.h"
#include "storage/disk/file_util.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/torn_wal.h"
#include "storage/disk/wal_reserve.h"
#include "tests/fuzz/target.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::fuzz {
namespace {

struct WrittenWal {
  std::string bytes;
  uint64_t last_record = 0;  // its offset
};

uint64_t WholeBytesOf(std::string_view wal) {
  return storage::VisitWholeRecords(wal, [](std::string_view /*record*/) {});
}

// Makes 32 writes, and returns the WAL as it is after each. One record crosses the end of the first block.
std::vector<WrittenWal> WriteWals() {
  const storage::TempDir folder(storage::MemoryDirectory());
  storage::ManualLoop loop;
  storage::RocksDbLogStoreOptions options;
  options.path = folder.path() + "/raft";
  options.create = true;
  options.post = loop.post();
  const auto store = storage::RocksDbLogStore::Open(options).value();
  const std::string path = storage::ListWals(rocksdb::Env::Default(), options.path)->rbegin()->second;
  std::vector<WrittenWal> wals;
  uint64_t end = WholeBytesOf(storage::ReadFile(path).value());
  for (uint64_t index = 1; index <= 32; ++index) {
    const size_t size = index == 27 ? storage::kWalBlockBytes - end - 900 : 1 + index % 3 * 400;
    bool is_written = false;
    store->Append(storage::MakeWrite(index, index, 1, std::string(size, 'x')),
                  [&is_written](const absl::Status& /*status*/) { is_written = true; });
    loop.RunUntil([&] { return is_written; });
    wals.push_back({storage::ReadFile(path).value(), end});
    end = WholeBytesOf(wals.back().bytes);
  }
  return wals;
}

const std::vector<WrittenWal>& Wals() {
  static const std::vector<WrittenWal> kWals = WriteWals();
  return kWals;
}

void FuzzWal(std::string_view input) {
  const WrittenWal& written = Wals()[TakeByte(&input) % Wals().size()];
  const std::string wal = written.bytes.substr(0, written.last_record).append(input);
  const uint64_t whole = WholeBytesOf(wal);
  ASSERT_TRUE(whole >= written.last_record && whole <= wal.size()) << "a tail cannot undo a whole record";
  const storage::WalEnd end = storage::JudgeWalEnd(wal, whole);
  EXPECT_LE(end.torn_bytes, wal.size() - whole);
  EXPECT_FALSE(end.damaged && written.bytes.starts_with(wal) && wal.size() <= WholeBytesOf(written.bytes))
      << "a crash can cut a record anywhere";
  const storage::BatchShape batch = storage::ReadBatchShape(wal, whole);
  EXPECT_TRUE(batch.kind != storage::BatchShape::Kind::kWhole || batch.end <= wal.size());
}

Inputs WalSeeds() {
  Inputs seeds;
  for (const WrittenWal& wal : Wals()) {
    const std::string variant(1, static_cast<char>(&wal - Wals().data()));
    const uint64_t end = WholeBytesOf(wal.bytes);
    if (end - wal.last_record > 4096) continue;
    const uint64_t with_reserve = (end / storage::kSectorBytes + 3) * storage::kSectorBytes;
    for (const uint64_t cut : {end - 5, with_reserve})
      seeds.push_back(variant + wal.bytes.substr(wal.last_record, cut - wal.last_record));
  }
  return seeds;
}

const bool kHasWal = AddTarget("wal", {FuzzWal, WalSeeds});

}  // namespace
}  // namespace cairn::fuzz
