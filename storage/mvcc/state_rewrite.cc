#include "storage/mvcc/state_rewrite.h"

#include <xxhash.h>

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "raft/conf_change.h"
#include "storage/mvcc/cluster_meta.h"
#include "storage/mvcc/state_record.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {

namespace {

constexpr int64_t kMostRevision = int64_t{1} << 62;  // half of all stay for what the new cluster writes

// Writes into a batch and extends the state's hash chain by what it writes.
class HashedBatch {
 public:
  HashedBatch(StateEngine* engine, uint64_t hash) : batch_(engine->NewBatch()), hash_(hash) {}

  void Put(std::string_view key, std::string_view value) {
    batch_->Put(Family::kMeta, key, value);
    Add(key);
    Add(value);
  }
  absl::Status DeleteAll(const StateEngine& engine, std::string_view prefix) {
    auto rows = ScanMeta(engine, prefix);
    for (; rows->Valid(); rows->Next()) {
      batch_->Delete(Family::kMeta, rows->key());
      Add(rows->key());
    }
    return rows->status();
  }
  void Add(std::string_view bytes) { hash_ = XXH3_64bits_withSeed(bytes.data(), bytes.size(), hash_); }

  uint64_t hash() const { return hash_; }
  StateBatch& batch() { return *batch_; }

 private:
  std::unique_ptr<StateBatch> batch_;
  uint64_t hash_;
};

// A torn flush can store events above the state's revision. The raised revision would make them live keys.
absl::Status DeleteEventsAbove(const StateEngine& engine, int64_t revision, StateBatch* batch) {
  auto events = engine.Scan(Family::kEvents, View(EncodeEventKey({Revision(revision + 1), 0})), {});
  for (; events->Valid(); events->Next()) batch->Delete(Family::kEvents, events->key());
  return events->status();
}

}  // namespace

absl::StatusOr<StateMeta> ReadSnapshotMeta(const StateEngine& engine) {
  StateRecord record;
  ClusterMeta cluster;
  absl::Status status = ReadStateRecord(engine, kStateKey, &record);
  if (status.ok()) status = ReadClusterMeta(engine, &cluster);
  if (!status.ok()) return status;
  StateMeta meta;
  meta.index = raft::LogIndex(record.applied_index);
  meta.term = raft::Term(record.applied_term);
  meta.configuration = std::move(cluster.configuration);
  meta.cluster_id = cluster.cluster_id;
  meta.level = cluster.level;
  meta.state_hash = record.state_hash;
  meta.revision = Revision(record.revision);
  meta.compact_revision = Revision(std::max<int64_t>(record.compact_revision, 0));
  return meta;
}

absl::Status RewriteForRestore(const RestoreChanges& changes, StateEngine* engine) {
  if (changes.revision_bump < 0) return absl::InvalidArgumentError("revisions never go back");
  absl::Status status = raft::CheckConfiguration(changes.configuration);
  if (!status.ok()) return status;
  StateRecord record;
  status = ReadStateRecord(*engine, kStateKey, &record);
  if (!status.ok()) return status;
  if (changes.revision_bump > kMostRevision - record.revision) {
    return absl::InvalidArgumentError(
        absl::StrCat("revisions cannot go up by ", changes.revision_bump, ": none would be left"));
  }

  HashedBatch batch(engine, record.state_hash);
  status = batch.DeleteAll(*engine, kMemberPrefix);
  if (status.ok()) status = batch.DeleteAll(*engine, kAlarmPrefix);
  if (status.ok()) status = DeleteEventsAbove(*engine, record.revision, &batch.batch());
  // Fixed tokens stay with their users. The leases of dropped tokens expire without an effect.
  if (status.ok()) status = batch.DeleteAll(*engine, changes.keep_auth ? kTokenPrefix : kAuthPrefix);
  if (!status.ok()) return status;
  batch.Put(kClusterIdKey, EncodeClusterId(changes.cluster_id));
  batch.Put(kConfigurationKey, EncodeConfiguration(changes.configuration));
  for (const auto& member : changes.members) {
    batch.Put(MemberKey(member.member_id()), member.SerializeAsString());
  }
  record.revision = record.revision < changes.least_revision ? changes.least_revision
                                                             : record.revision + changes.revision_bump;
  if (changes.mark_compacted) record.compact_revision = record.revision;
  batch.Add(EncodeStateRecord(record));
  record.state_hash = batch.hash();
  batch.batch().Put(Family::kMeta, kStateKey, EncodeStateRecord(record));
  return engine->Write(batch.batch());
}

}  // namespace cairn::storage
