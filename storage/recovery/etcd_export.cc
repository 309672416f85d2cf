#include "storage/recovery/etcd_export.h"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "proto/internal/auth.pb.h"
#include "proto/internal/etcd_rows.pb.h"
#include "storage/auth/auth_table.h"
#include "storage/mvcc/cluster_meta.h"
#include "storage/mvcc/lease_table.h"
#include "storage/mvcc/wire.h"
#include "storage/recovery/bolt_writer.h"
#include "storage/recovery/etcd_schema.h"

namespace cairn::storage {
namespace {

// The bytes that one call handles. Making pages takes small steps, because those pages wait in memory.
constexpr size_t kPreparingStepBytes = 4 << 20;
constexpr size_t kMakingStepBytes = 448 << 10;

struct StoredEvent {
  EventPosition position;
  Space space = Space::kEtcd;
  EventView view;
};

// Reads the events of a state up to a revision, in steps.
class EventSteps {
 public:
  EventSteps(const StateEngine& engine, Revision last)
      : rows_(engine.LongScan(Family::kEvents, {}, View(EncodeEventKey({last + 1, 0})))) {}

  bool done() const { return !rows_->Valid(); }

  // Calls `visit(const StoredEvent&)`, which returns a status, for about `budget` bytes of events.
  template <typename Visit>
  absl::Status Step(size_t budget, Visit visit) {
    for (size_t bytes = 0; bytes < budget && rows_->Valid(); rows_->Next()) {
      StoredEvent event;
      EventRecord record;
      absl::Status status = DecodeEventKey(rows_->key(), &event.position);
      if (status.ok()) status = DecodeEventRecord(event.position, rows_->value(), &record);
      if (!status.ok()) return status;
      if (!ParseEventWire(record.wire, &event.view))
        return absl::DataLossError("a stored event does not parse");
      event.space = record.space;
      if (status = visit(event); !status.ok()) return status;
      bytes += rows_->value().size();
    }
    return rows_->status();
  }

 private:
  const std::unique_ptr<StateIterator> rows_;
};

std::string Prefixed(std::string_view prefix, std::string_view rest) {
  return std::string(prefix).append(rest);
}

bool ParseAuthRow(std::string_view value, google::protobuf::MessageLite* record) {
  return record->ParseFromArray(value.data(), static_cast<int>(value.size()));
}

}  // namespace

// Finds the events below the compact revision that no read can see. cairn removes these events late, and
// removes puts before tombstones. etcd counts a key's version from its rows, so such leftovers would give
// the key a wrong version.
class EtcdExport::DeadEventSearch {
 public:
  DeadEventSearch(const StateEngine& engine, Revision compact)
      : events_(engine, compact), compact_(compact) {}

  bool done() const { return sorted_ == shards_.size(); }
  std::vector<bool> TakeDead() { return std::move(dead_); }

  absl::Status Step() {
    absl::Status status = events_.Step(kPreparingStepBytes, [this](const StoredEvent& event) {
      const etcd::KeyHash key = etcd::HashKey(event.space, event.view.key);
      shards_[key.first % shards_.size()].emplace_back(key, events_seen_++);
      // Watches can still ask for every event of the compact revision itself.
      if (event.position.main < compact_) dead_.push_back(event.view.is_delete);
      return absl::OkStatus();
    });
    if (!status.ok() || !events_.done()) return status;
    for (size_t bytes = 0; bytes < kPreparingStepBytes && !done(); ++sorted_) {
      bytes += shards_[sorted_].size() * sizeof(Shard::value_type);
      MarkReplaced(std::move(shards_[sorted_]));
    }
    return absl::OkStatus();
  }

 private:
  using Shard = std::deque<std::pair<etcd::KeyHash, size_t>>;  // keys with their events' numbers

  void MarkReplaced(Shard shard) {
    std::ranges::sort(shard);
    for (size_t next = 1; next < shard.size(); ++next) {
      const auto& [key, number] = shard[next - 1];
      if (key == shard[next].first && number < dead_.size()) dead_[number] = true;
    }
  }

  EventSteps events_;
  const Revision compact_;
  size_t events_seen_ = 0;
  std::array<Shard, 64> shards_;  // Shards keep each sort short.
  size_t sorted_ = 0;
  std::vector<bool> dead_;
};

// Turns the state into pages once.
class EtcdExport::Walk {
 public:
  Walk(const StateEngine& engine, const SnapshotManifest& manifest, const std::vector<bool>& dead,
       bool only_counts)
      : engine_(engine),
        manifest_(manifest),
        dead_(dead),
        only_counts_(only_counts),
        events_(engine, manifest.revision) {
    seal_.level = manifest.level;
    for (const std::string_view bucket : etcd::kDataBuckets) writer_.AddBucket(bucket);
    writer_.AddBucket(etcd::kMetaBucket);
    writer_.AddBucket(etcd::kCairnBucket);
    // These buckets stay empty. etcdutl adds the new members.
    for (const char* bucket : {"alarm", "cluster", "members", "members_removed"}) writer_.AddBucket(bucket);
  }

  absl::Status Step(size_t budget) {
    absl::Status status = events_.Step(budget, [this](const StoredEvent& event) { return PutEvent(event); });
    if (!status.ok() || !events_.done()) return status;
    PutRevisions();
    status = PutLeases();
    if (status.ok()) status = PutAuth();
    if (!status.ok()) return status;
    Put(etcd::kCairnBucket, etcd::kSealRow, seal_.Encode());
    head_ = writer_.Finish();
    return absl::OkStatus();
  }

  bool done() const { return !head_.empty(); }
  const std::string& head() const { return head_; }
  BoltWriter& writer() { return writer_; }

 private:
  void Put(std::string_view bucket, std::string_view key, std::string_view value) {
    if (!only_counts_) seal_.Add(bucket, key, value);
    writer_.Put(bucket, key, value);
  }

  absl::Status PutEvent(const StoredEvent& event) {
    const size_t number = events_seen_++;
    if (number < dead_.size() && dead_[number]) return absl::OkStatus();
    const std::string key = etcd::EncodeRevisionKey({event.position, event.view.is_delete});
    std::string_view value = event.view.key_value;
    std::string changed;
    if (event.view.is_delete) {
      AppendBytesField(&changed, 1, event.view.key);
      value = changed;
    }
    if (event.space != Space::kEtcd) {
      Put(etcd::kCairnBucket, Prefixed(etcd::kSystemEventRows, key), value);
      return absl::OkStatus();
    }
    if (event.view.version.lease < 0) {
      const absl::StatusOr<bool> lent = Lend(event.view.version.lease);
      if (!lent.ok()) return lent.status();
      if (*lent) {
        KeyVersion version = event.view.version;
        version.lease = etcd::OtherLeaseId(version.lease);
        changed = PutEventWire(event.view.key, version, event.view.value);
        EventView view;
        ParseEventWire(changed, &view);
        value = view.key_value;
      }
    }
    Put(etcd::kKeyBucket, key, value);
    last_row_ = event.position.main;
    return absl::OkStatus();
  }

  // Returns false if the lease has ended, or if a client's lease has the other id.
  absl::StatusOr<bool> Lend(int64_t id) {
    const int64_t other = etcd::OtherLeaseId(id);
    if (other == 0) return false;
    std::string row;
    absl::Status status = engine_.Get(Family::kLease, EncodeLeaseKey(other), ReadTier::kAll, &row);
    if (status.ok()) return false;
    if (absl::IsNotFound(status))
      status = engine_.Get(Family::kLease, EncodeLeaseKey(id), ReadTier::kAll, &row);
    if (absl::IsNotFound(status)) return false;
    if (!status.ok()) return status;
    lent_.insert(other);
    return true;
  }

  void PutRevisions() {
    // etcd takes its revision from the last row. A tombstone without a key raises it and adds no key.
    if (manifest_.revision > last_row_) {
      Put(etcd::kKeyBucket, etcd::EncodeRevisionKey({{manifest_.revision, 0}, /*is_tombstone=*/true}), {});
    }
    if (manifest_.compact_revision == Revision(0)) return;
    const std::string compact = etcd::EncodeRevisionKey({{manifest_.compact_revision, 0}});
    Put(etcd::kMetaBucket, etcd::kFinishedCompactRow, compact);
    Put(etcd::kMetaBucket, etcd::kScheduledCompactRow, compact);
  }

  absl::Status PutLeases() {
    std::map<int64_t, std::string> for_etcd;
    const std::unique_ptr<StateIterator> rows = engine_.Scan(Family::kLease, {}, {});
    for (; rows->Valid(); rows->Next()) {
      int64_t id = 0;
      Lease lease;
      if (absl::Status status = DecodeLease(rows->key(), rows->value(), &id, &lease); !status.ok())
        return status;
      if (id < 0) {
        Put(etcd::kCairnBucket, Prefixed(etcd::kOwnLeaseRows, rows->key()), rows->value());
        id = etcd::OtherLeaseId(id);
        if (!lent_.contains(id)) continue;
      }
      internal::EtcdLeaseRow row;
      row.set_id(id);
      row.set_ttl_s(lease.granted_ttl_s);
      row.set_remaining_ttl_s(lease.remaining_ttl_s);
      for_etcd[id] = row.SerializeAsString();
    }
    for (const auto& [id, row] : for_etcd) Put(etcd::kLeaseBucket, etcd::EncodeNumber(id), row);
    for (const int64_t id : lent_) {
      Put(etcd::kCairnBucket, Prefixed(etcd::kLentLeaseRows, etcd::EncodeNumber(id)), {});
    }
    return rows->status();
  }

  absl::Status PutAuth() {
    internal::AuthStateRecord state;
    state.set_revision(1);
    const std::unique_ptr<StateIterator> rows = ScanMeta(engine_, kAuthPrefix);
    for (; rows->Valid(); rows->Next()) {
      const std::string_view key = rows->key();
      if (key.starts_with(kTokenPrefix)) continue;  // Every restore ends the sessions.
      Put(etcd::kCairnBucket, Prefixed(etcd::kMetaRows, key), rows->value());
      bool sound = true;
      if (key == kAuthStateKey) sound = ParseAuthRow(rows->value(), &state);
      if (key.starts_with(kUserPrefix)) sound = PutUser(key.substr(kUserPrefix.size()), rows->value());
      if (key.starts_with(kRolePrefix)) sound = PutRole(key.substr(kRolePrefix.size()), rows->value());
      if (!sound) return absl::DataLossError("a stored user or role does not parse: use another member");
    }
    Put(etcd::kAuthBucket, etcd::kAuthEnabledRow, std::string(1, state.enabled() ? '\1' : '\0'));
    Put(etcd::kAuthBucket, etcd::kAuthRevisionRow, etcd::EncodeNumber(state.revision()));
    return rows->status();
  }

  bool PutUser(std::string_view name, std::string_view value) {
    internal::UserRecord user;
    if (!ParseAuthRow(value, &user)) return false;
    internal::EtcdUserRow row;
    row.set_name(std::string(name));
    row.set_password_hash(user.hash());
    *row.mutable_roles() = user.roles();
    row.mutable_options()->set_no_password(user.no_password());
    Put(etcd::kUserBucket, name, row.SerializeAsString());
    return true;
  }

  bool PutRole(std::string_view name, std::string_view value) {
    internal::RoleRecord role;
    if (!ParseAuthRow(value, &role)) return false;
    internal::EtcdRoleRow row;
    row.set_name(std::string(name));
    *row.mutable_permissions() = role.permissions();
    Put(etcd::kRoleBucket, name, row.SerializeAsString());
    return true;
  }

  const StateEngine& engine_;
  const SnapshotManifest& manifest_;
  const std::vector<bool>& dead_;
  const bool only_counts_;
  EventSteps events_;
  size_t events_seen_ = 0;
  Revision last_row_{1};
  std::set<int64_t> lent_;  // by the id that etcd sees
  etcd::Seal seal_;
  BoltWriter writer_{only_counts_};
  std::string head_;
};

EtcdExport::EtcdExport(std::shared_ptr<SnapshotSource> source) : source_(std::move(source)) {}

EtcdExport::~EtcdExport() = default;

absl::StatusOr<std::string> EtcdExport::Next(size_t max_bytes) {
  if (taken_ == queued_.size()) {
    queued_.clear();
    taken_ = 0;
    if (absl::Status status = Advance(); !status.ok()) return status;
  }
  const bool takes_all = taken_ == 0 && queued_.size() <= max_bytes;
  std::string part = takes_all ? std::exchange(queued_, {}) : queued_.substr(taken_, max_bytes);
  if (!takes_all) taken_ += part.size();
  remaining_bytes_ -= part.size();
  return part;
}

void EtcdExport::Queue(std::string bytes) {
  sha256_.Add(bytes);
  queued_ = std::move(bytes);
}

absl::Status EtcdExport::Advance() {
  const SnapshotManifest& manifest = source_->manifest();
  absl::Status status;
  switch (stage_) {
    case Stage::kOpening: {
      absl::StatusOr<std::unique_ptr<StateEngine>> engine = source_->OpenState();
      if (!engine.ok()) return engine.status();
      engine_ = *std::move(engine);
      search_ = std::make_unique<DeadEventSearch>(*engine_, manifest.compact_revision);
      stage_ = Stage::kSearching;
      break;
    }
    case Stage::kSearching:
      status = search_->Step();
      if (!status.ok() || !search_->done()) break;
      dead_ = search_->TakeDead();
      search_.reset();
      walk_ = std::make_unique<Walk>(*engine_, manifest, dead_, /*only_counts=*/true);
      stage_ = Stage::kCounting;
      break;
    case Stage::kCounting:
      status = walk_->Step(kPreparingStepBytes);
      if (!status.ok() || !walk_->done()) break;
      head_ = walk_->head();
      remaining_bytes_ = walk_->writer().file_bytes() + kSha256Bytes;
      Queue(head_);
      walk_ = std::make_unique<Walk>(*engine_, manifest, dead_, /*only_counts=*/false);
      stage_ = Stage::kMaking;
      break;
    case Stage::kMaking:
      status = walk_->Step(kMakingStepBytes);
      Queue(walk_->writer().TakePages());
      if (!status.ok() || !walk_->done()) break;
      if (walk_->head() != head_)
        return absl::DataLossError("the snapshot changed while it was read: ask again");
      queued_ += sha256_.Finish();
      walk_.reset();
      engine_.reset();
      stage_ = Stage::kMade;
      break;
    case Stage::kMade:
      break;
  }
  return status;
}

}  // namespace cairn::storage
