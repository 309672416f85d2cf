// Generates snapshots of etcd, and imports them into memory.
#ifndef CAIRN_TESTS_UNIT_STORAGE_RECOVERY_ETCD_FILE_BUILDER_H_
#define CAIRN_TESTS_UNIT_STORAGE_RECOVERY_ETCD_FILE_BUILDER_H_

#include <cstdint>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/etcd/kv.pb.h"
#include "proto/internal/etcd_rows.pb.h"
#include "storage/mvcc/store.h"
#include "storage/ports/coding.h"
#include "storage/recovery/bolt_format.h"
#include "storage/recovery/bolt_reader.h"
#include "storage/recovery/bolt_writer.h"
#include "storage/recovery/etcd_export.h"
#include "storage/recovery/etcd_import.h"
#include "storage/recovery/etcd_schema.h"
#include "storage/recovery/inline_work.h"
#include "tests/engines/memory_blob_store.h"
#include "tests/engines/memory_state_engine.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {

inline constexpr size_t kTestPageBytes = BoltWriter::kPageBytes;

using BoltRows = std::map<std::string, std::string>;
using BoltBuckets = std::map<std::string, BoltRows>;

// The file has no SHA-256, so damage reaches the parser.
inline std::string BoltBytes(const BoltBuckets& buckets) {
  BoltWriter writer;
  for (const auto& [bucket, rows] : buckets) {
    writer.AddBucket(bucket);
    for (const auto& [key, value] : rows) writer.Put(bucket, key, value);
  }
  const std::string head = writer.Finish();
  return head + writer.TakePages();
}

inline void RenewMetaChecksum(std::string* file, size_t page) {
  char* meta = file->data() + page * kTestPageBytes;
  StoreLittle64(meta + bolt::kChecksumAt, bolt::MetaChecksum({meta, bolt::kMetaBytes}));
}

// The numbers of the pages of one kind. Values must not look like the header of a page.
inline std::vector<size_t> PagesWith(uint32_t flags, const std::string& file) {
  std::vector<size_t> pages;
  for (size_t page = 0; page < file.size() / kTestPageBytes; ++page) {
    const char* header = file.data() + page * kTestPageBytes;
    if (LoadLittle64(header) == page && (LoadLittle32(header + 8) & 0xffff) == flags) pages.push_back(page);
  }
  return pages;
}

// One file in memory, which each call replaces.
class BoltScratch {
 public:
  absl::StatusOr<std::unique_ptr<BoltFile>> Open(const std::string& bytes) const {
    std::ofstream(path_, std::ios::binary) << bytes;
    return BoltFile::Open(path_, nullptr);
  }

  absl::StatusOr<BoltBuckets> Read(const std::string& bytes) const {
    const absl::StatusOr<std::unique_ptr<BoltFile>> file = Open(bytes);
    if (!file.ok()) return file.status();
    BoltBuckets buckets;
    for (const std::string& name : (*file)->BucketNames()) {
      BoltRows& rows = buckets[name];
      BoltCursor cursor = (*file)->Rows(name);
      while (cursor.Next()) rows.emplace(cursor.key(), cursor.value());
      if (!cursor.status().ok()) return cursor.status();
    }
    return buckets;
  }

 private:
  const TempDir directory_{MemoryDirectory()};
  const std::string path_ = directory_.path() + "/etcd.db";
};

struct EtcdFileBuilder {
  void Put(int64_t revision, const std::string& key, int64_t created, int64_t version, int64_t lease = 0,
           const std::string& value = "v") {
    mvccpb::KeyValue row;
    row.set_key(key);
    row.set_create_revision(created);
    row.set_mod_revision(revision);
    row.set_version(version);
    row.set_lease(lease);
    row.set_value(value);
    buckets["key"][NextKey(revision, /*is_tombstone=*/false)] = row.SerializeAsString();
  }
  void Delete(int64_t revision, const std::string& key) {
    mvccpb::KeyValue row;
    row.set_key(key);
    buckets["key"][NextKey(revision, /*is_tombstone=*/true)] = row.SerializeAsString();
  }
  void Mark(std::string_view row, int64_t revision) {
    buckets["meta"][std::string(row)] = etcd::EncodeRevisionKey({{Revision(revision), 0}});
  }
  void Lease(int64_t id, int64_t ttl_s) {
    internal::EtcdLeaseRow row;
    row.set_id(id);
    row.set_ttl_s(ttl_s);
    buckets["lease"][etcd::EncodeNumber(id)] = row.SerializeAsString();
  }
  void User(const std::string& name, const std::string& role) {
    internal::EtcdUserRow row;
    row.set_name(name);
    row.set_password_hash("hash");
    row.add_roles(role);
    buckets["authUsers"][name] = row.SerializeAsString();
  }
  void Role(const std::string& name, int permissions) {
    internal::EtcdRoleRow row;
    row.set_name(name);
    for (int i = 0; i < permissions; ++i) row.add_permissions()->set_key(std::to_string(i));
    buckets["authRoles"][name] = row.SerializeAsString();
  }
  std::string NextKey(int64_t revision, bool is_tombstone) {
    return etcd::EncodeRevisionKey({{Revision(revision), changes[revision]++}, is_tombstone});
  }

  BoltBuckets buckets = {{"key", {}}, {"meta", {}}};
  std::map<int64_t, int64_t> changes;  // by revision
};

// A state in memory that is filled from a file, and that can be exported again.
class ImportedState : public SnapshotSource {
 public:
  static absl::StatusOr<std::shared_ptr<ImportedState>> From(const std::string& bytes,
                                                             bool keep_auth = true) {
    const BoltScratch scratch;
    const absl::StatusOr<std::unique_ptr<BoltFile>> file = scratch.Open(bytes);
    if (!file.ok()) return file.status();
    const absl::StatusOr<EtcdImport> checked = EtcdImport::Check(**file, nullptr);
    absl::Status status = checked.ok() ? checked->CheckLimits(keep_auth) : checked.status();
    if (!status.ok()) return status;
    auto state = std::make_shared<ImportedState>();
    state->contents = checked->contents();
    state->manifest_.level = state->contents.level;
    state->manifest_.revision = state->contents.revision;
    state->manifest_.compact_revision = state->contents.compact_revision;
    status = checked->Write(
        keep_auth, &state->engine, [&state](StateBatch& batch) { return state->engine.Write(batch); },
        nullptr);
    state->engine.Flush([](const absl::Status&) {});  // An export opens a second engine on the disk.
    // A file that has passed its checks must load.
    if (!status.ok()) return absl::InternalError(status.message());
    absl::StatusOr<std::unique_ptr<Store>> store =
        Store::Open(StoreOptions(), &state->engine, &state->blobs, kOffloadInline);
    if (!store.ok()) return absl::InternalError(store.status().message());
    state->store = *std::move(store);
    return state;
  }

  const SnapshotManifest& manifest() const override { return manifest_; }
  absl::Status Read(size_t, uint64_t, size_t, std::string*) override {
    return absl::NotFoundError("no files");
  }
  absl::StatusOr<std::unique_ptr<StateEngine>> OpenState() const override {
    return std::make_unique<MemoryStateEngine>(&disk, MemoryStateEngineOptions());
  }

  mutable MemoryStateDisk disk;
  MemoryStateEngine engine{&disk, {.schedule = kPostInline, .refuse = nullptr, .cold = nullptr}};
  MemoryBlobDisk blob_disk;
  MemoryBlobStore blobs{&blob_disk};
  std::unique_ptr<Store> store;
  EtcdContents contents;

 private:
  SnapshotManifest manifest_;
};

inline absl::StatusOr<std::string> Exported(std::shared_ptr<SnapshotSource> source) {
  EtcdExport reader(std::move(source));
  std::string bytes;
  while (bytes.empty() || reader.remaining_bytes() > 0) {
    const absl::StatusOr<std::string> part = reader.Next(10'000);
    if (!part.ok()) return part.status();
    bytes += *part;
  }
  return bytes;
}

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_RECOVERY_ETCD_FILE_BUILDER_H_
