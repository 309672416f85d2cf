// Snapshots of etcd. After a first byte 0, an input is the file. After any other, its parts are the bucket,
// the key and the value of each row, so that mutations reach the import.
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/fuzz/target.h"
#include "tests/unit/storage/recovery/etcd_file_builder.h"

namespace cairn::fuzz {
namespace {

std::string SnapshotOf(std::string_view input) {
  if (TakeByte(&input) == 0) {
    std::string file(input);
    for (size_t page = 0; page < 2 && (page + 1) * storage::kTestPageBytes <= file.size(); ++page)
      storage::RenewMetaChecksum(&file, page);
    return file;
  }
  storage::BoltBuckets buckets = storage::EtcdFileBuilder().buckets;
  while (!input.empty()) {
    const std::string bucket(TakePart(&input));
    const std::string key(TakePart(&input));
    const std::string_view value = TakePart(&input);
    if (!bucket.empty() && !key.empty()) buckets[bucket][key] = value;
  }
  return storage::BoltBytes(buckets);
}

void FuzzEtcdSnapshot(std::string_view input) {
  const auto state = storage::ImportedState::From(SnapshotOf(input));
  if (!state.ok()) {
    EXPECT_TRUE(absl::IsDataLoss(state.status()) || absl::IsFailedPrecondition(state.status()))
        << state.status();
    return;
  }
  EXPECT_EQ((*state)->store->key_count(), (*state)->contents.keys);
}

Inputs EtcdSnapshotSeeds() {
  storage::EtcdFileBuilder file;
  file.Put(2, "a", 2, 1);
  std::vector<storage::BoltBuckets> files = {file.buckets};
  file.Lease(7, 60);
  file.Put(3, "b", 3, 1, 7);
  file.Put(4, "b", 3, 2, 7);
  file.Delete(4, "a");
  file.Mark(storage::etcd::kScheduledCompactRow, 3);
  file.User("root", "root");
  file.Role("root", 2);
  file.buckets["auth"] = {{"authEnabled", "\1"}, {"authRevision", storage::etcd::EncodeNumber(4)}};
  files.push_back(file.buckets);
  // cairn's own export has more buckets.
  const auto state = storage::ImportedState::From(storage::BoltBytes(file.buckets)).value();
  files.push_back(storage::BoltScratch().Read(storage::Exported(state).value()).value());
  // These rows need a branch page.
  for (int revision = 5; revision < 9; ++revision)
    file.Put(revision, "c", 5, revision - 4, 0, std::string(1500, 'v'));
  files.push_back(file.buckets);

  Inputs seeds;
  for (const storage::BoltBuckets& buckets : files) {
    seeds.push_back('\0' + storage::BoltBytes(buckets));
    std::string& rows = seeds.emplace_back("\1");
    for (const auto& [bucket, its_rows] : buckets) {
      for (const auto& [key, value] : its_rows) {
        for (const std::string& part : {bucket, key, value}) AppendPart(part, &rows);
      }
    }
  }
  return seeds;
}

const bool kHasEtcdSnapshot = AddTarget("etcd_snapshot", {FuzzEtcdSnapshot, EtcdSnapshotSeeds});

}  // namespace
}  // namespace cairn::fuzz
