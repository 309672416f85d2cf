#include "storage/recovery/etcd_import.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "boost/crc.hpp"
#include "common/message_text.h"
#include "common/utf8.h"
#include "proto/etcd/kv.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/auth.pb.h"
#include "proto/internal/etcd_rows.pb.h"
#include "storage/auth/auth_rules.h"
#include "storage/auth/auth_table.h"
#include "storage/mvcc/cluster_meta.h"
#include "storage/mvcc/family_check.h"
#include "storage/mvcc/state_record.h"
#include "storage/mvcc/wire.h"
#include "storage/ports/coding.h"
#include "storage/recovery/etcd_schema.h"
#include "storage/recovery/needed_keys.h"

namespace cairn::storage {
namespace {

constexpr std::pair<int, int> kNewestStorageVersion{3, 7};
constexpr int64_t kLongestTtlSeconds = 9'000'000'000;  // etcd grants no longer lease.
constexpr size_t kImportBatchBytes = 1 << 20;
constexpr uint64_t kRowsPerProgress = 4096;
constexpr size_t kOrphansNamed = 10;
// Entry 1 founds a cluster, so an imported state begins after it.
constexpr uint64_t kImportedIndex = 2;

bool ParseEtcdRow(std::string_view value, google::protobuf::MessageLite* row) {
  return value.size() <= INT32_MAX && row->ParseFromArray(value.data(), static_cast<int>(value.size()));
}

// Calls `visit(key, value)`, which returns a status, for each row of a bucket.
template <typename Visit>
absl::Status ForEachRow(const BoltFile& file, std::string_view bucket, Visit visit) {
  BoltCursor rows = file.Rows(bucket);
  while (rows.Next()) {
    if (absl::Status status = visit(rows.key(), rows.value()); !status.ok()) return status;
  }
  return rows.status();
}

absl::Status CheckStorageVersion(const BoltFile& file, const std::string& version) {
  if (version.empty()) return absl::OkStatus();  // etcd stores no text during an upgrade from 3.5.
  const std::vector<std::string> parts = absl::StrSplit(version, '.');
  std::pair<int, int> numbers;
  if (parts.size() < 2 || !absl::SimpleAtoi(parts[0], &numbers.first) ||
      !absl::SimpleAtoi(parts[1], &numbers.second)) {
    return file.Damaged("its storage version is no version");
  }
  if (numbers <= kNewestStorageVersion) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(file.path(), " comes from etcd ", numbers.first, ".", numbers.second,
                   ", and this cairn reads up to etcd ", kNewestStorageVersion.first, ".",
                   kNewestStorageVersion.second, ". Use a newer cairn, or downgrade etcd first"));
}

// etcd can store one range several times. cairn would revoke only the first copy.
internal::RoleRecord RoleWithUnitedPermissions(const internal::EtcdRoleRow& row) {
  internal::RoleRecord role;
  auto& permissions = *role.mutable_permissions();
  std::map<std::pair<std::string_view, std::string_view>, authpb::Permission*> by_range;
  for (const authpb::Permission& permission : row.permissions()) {
    if (!authpb::Permission::Type_IsValid(permission.permtype())) continue;  // etcd ignores it too.
    authpb::Permission*& united = by_range[{permission.key(), permission.range_end()}];
    if (united == nullptr) {
      united = permissions.Add();
      *united = permission;
    } else if (united->permtype() != permission.permtype()) {
      united->set_permtype(authpb::Permission::READWRITE);
    }
  }
  std::stable_sort(permissions.pointer_begin(), permissions.pointer_end(),
                   [](const auto* a, const auto* b) { return a->key() < b->key(); });
  return role;
}

}  // namespace

// One change of a key.
struct EtcdImport::Row {
  EventPosition position;
  Space space = Space::kEtcd;
  bool is_delete = false;
  mvccpb::KeyValue key_value;
};

// Reads the changes of etcd's space and of the system space, merged in the order of their positions.
class EtcdImport::Events {
 public:
  Events(const EtcdImport& owner, const Progress& progress)
      : import_(owner),
        file_(*owner.file_),
        progress_(progress),
        etcd_{file_.Rows(etcd::kKeyBucket), "", Space::kEtcd},
        system_{file_.Rows(owner.contents_.from_cairn ? etcd::kCairnBucket : ""), etcd::kSystemEventRows,
                Space::kSystem} {}

  // Calls `visit(const Row&)`, which returns a status, for each change.
  template <typename Visit>
  absl::Status ForEach(Visit visit) {
    absl::Status status = Advance(&etcd_);
    if (status.ok()) status = Advance(&system_);
    EventPosition last;
    for (uint64_t count = 0; status.ok() && (etcd_.has_row || system_.has_row); ++count) {
      const bool etcd_first =
          !system_.has_row || (etcd_.has_row && etcd_.row.position < system_.row.position);
      Source& source = etcd_first ? etcd_ : system_;
      if (source.row.position <= last) return Damaged(source.row.position, "occurs twice");
      last = source.row.position;
      status = visit(source.row);
      if (status.ok()) status = Advance(&source);
      if (progress_ && count % kRowsPerProgress == 0) {
        progress_(std::min(etcd_.rows.bytes_read() + system_.rows.bytes_read(), file_.bytes()),
                  file_.bytes());
      }
    }
    return status;
  }

  // The revision of the newest row so far, with or without a change.
  Revision revision() const { return revision_; }

 private:
  struct Source {
    BoltCursor rows;
    std::string_view prefix;
    Space space = Space::kEtcd;
    Row row = {};
    bool has_row = false;
  };

  absl::Status Damaged(EventPosition position, const char* what) const {
    return file_.Damaged(
        absl::StrCat("change ", position.sub, " of revision ", position.main.value(), " ", what));
  }

  absl::Status Advance(Source* source) {
    source->has_row = false;
    while (source->rows.Next() && source->rows.key().starts_with(source->prefix)) {
      const std::optional<etcd::RevisionKey> key =
          etcd::DecodeRevisionKey(source->rows.key().substr(source->prefix.size()));
      if (!key || key->position.main < Revision(1)) return file_.Damaged("a change has no valid revision");
      revision_ = std::max(revision_, key->position.main);
      // etcdutl's --bump-revision and cairn's export add a row that only raises the revision.
      if (source->rows.value().empty()) continue;
      source->has_row = true;
      source->row.position = key->position;
      source->row.space = source->space;
      source->row.is_delete = key->is_tombstone;
      return Parse(source->rows.value(), &source->row);
    }
    return source->rows.status();
  }

  absl::Status Parse(std::string_view value, Row* row) const {
    mvccpb::KeyValue& parsed = row->key_value;
    if (!ParseEtcdRow(value, &parsed) || parsed.key().empty())
      return Damaged(row->position, "does not parse");
    if (row->is_delete) return absl::OkStatus();
    const int64_t revision = row->position.main.value();
    if (parsed.mod_revision() != revision || parsed.create_revision() < 0 ||
        parsed.create_revision() > revision || parsed.version() < 1 || parsed.version() > INT64_MAX / 2) {
      return Damaged(row->position, "has impossible revisions");
    }
    if (import_.lent_.contains(parsed.lease())) parsed.set_lease(etcd::OtherLeaseId(parsed.lease()));
    return absl::OkStatus();
  }

  const EtcdImport& import_;
  const BoltFile& file_;
  const Progress progress_;
  Source etcd_;
  Source system_;
  Revision revision_;
};

// --- Checking ---

absl::StatusOr<EtcdImport> EtcdImport::Check(const BoltFile& file, const Progress& progress) {
  if (!file.HasBucket(etcd::kKeyBucket) || !file.HasBucket(etcd::kMetaBucket)) {
    return absl::FailedPreconditionError(absl::StrCat(
        file.path(),
        " is a bbolt file without etcd's buckets. Save a snapshot with: etcdctl snapshot save FILE"));
  }
  EtcdImport checked(file);
  if (!file.ends_with_sha256()) {
    checked.contents_.warnings.push_back(absl::StrCat(
        file.path(),
        " has no SHA-256, so damage can stay unnoticed. The file of an etcd that was killed or was behind "
        "its cluster lacks acknowledged writes. Prefer a file from: etcdctl snapshot save FILE"));
  }
  absl::Status status = checked.ReadMeta();
  if (status.ok()) status = checked.WarnOfCorruption();
  if (status.ok()) status = checked.CheckSeal();
  if (status.ok()) status = checked.ReadCairnRows();
  if (status.ok()) status = checked.ReadLeases();
  if (status.ok()) status = checked.ReadAuth();
  if (status.ok()) status = checked.CheckEvents(progress);
  if (status.ok()) status = checked.WarnOfOrphans();
  if (!status.ok()) return status;
  return checked;
}

absl::Status EtcdImport::ReadMeta() {
  return ForEachRow(*file_, etcd::kMetaBucket, [this](std::string_view key, std::string_view value) {
    if (key == etcd::kStorageVersionRow) {
      contents_.storage_version = value;
      return CheckStorageVersion(*file_, contents_.storage_version);
    }
    if (key != etcd::kScheduledCompactRow && key != etcd::kFinishedCompactRow) return absl::OkStatus();
    const std::optional<etcd::RevisionKey> mark = etcd::DecodeRevisionKey(value);
    if (!mark) return file_->Damaged("its compact revision is no revision");
    // An unfinished compaction counts, because etcd has already refused older reads. The store completes it.
    contents_.compact_revision = std::max(contents_.compact_revision, mark->position.main);
    return absl::OkStatus();
  });
}

absl::Status EtcdImport::WarnOfCorruption() {
  if (!file_->HasBucket(etcd::kAlarmBucket)) return absl::OkStatus();
  return ForEachRow(*file_, etcd::kAlarmBucket, [this](std::string_view key, std::string_view /*value*/) {
    etcdserverpb::AlarmMember alarm;
    if (alarm.ParseFromArray(key.data(), static_cast<int>(key.size())) &&
        alarm.alarm() == etcdserverpb::CORRUPT) {
      contents_.warnings.push_back(absl::StrCat("etcd had raised the alarm CORRUPT for member ",
                                                absl::Hex(alarm.memberid()),
                                                ", so its members disagreed about the data. Use a snapshot "
                                                "of a sound member, or one from before the alarm"));
    }
    return absl::OkStatus();
  });
}

// Decides whether the bucket `cairn` still belongs to etcd's buckets.
absl::Status EtcdImport::CheckSeal() {
  if (!file_->HasBucket(etcd::kCairnBucket)) return absl::OkStatus();
  std::optional<etcd::Seal> stored;
  etcd::Seal found;
  absl::Status status =
      ForEachRow(*file_, etcd::kCairnBucket, [&](std::string_view key, std::string_view value) {
        if (key == etcd::kSealRow) stored = etcd::Seal::Decode(value);
        found.Add(etcd::kCairnBucket, key, value);
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  if (stored && stored->format > etcd::Seal::kFormat) {
    return absl::FailedPreconditionError(
        absl::StrCat(file_->path(), " was written by a newer cairn. Use that version"));
  }
  if (!stored || stored->own_hash != found.own_hash) {
    return file_->Damaged("its bucket `cairn` does not match its checksum");
  }
  for (const std::string_view bucket : etcd::kDataBuckets) {
    status = ForEachRow(*file_, bucket, [&](std::string_view key, std::string_view value) {
      found.Add(bucket, key, value);
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
  }
  if (stored->data_hash != found.data_hash) {
    contents_.warnings.emplace_back(
        "etcd has changed this data since cairn saved it, so these parts are outdated and ignored: "
        "services, configurations, Consul's sessions and flags, grants and fixed tokens. Create them again");
    return absl::OkStatus();
  }
  contents_.from_cairn = true;
  contents_.level = stored->level;
  return CheckLevelIsKnown(file_->path(), {stored->level, ""});
}

absl::Status EtcdImport::ReadCairnRows() {
  if (!contents_.from_cairn) return absl::OkStatus();
  AuthTable auth;
  return ForEachRow(*file_, etcd::kCairnBucket, [&](std::string_view key, std::string_view value) {
    bool sound = true;
    if (key.starts_with(etcd::kOwnLeaseRows)) {
      int64_t id = 0;
      Lease lease;
      sound = DecodeLease(key.substr(etcd::kOwnLeaseRows.size()), value, &id, &lease).ok() && id < 0;
      leases_.Grant(id, lease.granted_ttl_s);
      leases_.SetRemaining(id, lease.remaining_ttl_s);
    } else if (key.starts_with(etcd::kLentLeaseRows)) {
      sound = key.size() == etcd::kLentLeaseRows.size() + 8;
      if (sound) lent_.insert(static_cast<int64_t>(LoadBig64(key.data() + etcd::kLentLeaseRows.size())));
    } else if (key.starts_with(etcd::kMetaRows)) {
      key.remove_prefix(etcd::kMetaRows.size());
      sound = auth.SetRow(key, value);
      auth_rows_.emplace(key, value);
    }
    return sound ? absl::OkStatus() : file_->Damaged("a row of its bucket `cairn` does not parse");
  });
}

absl::Status EtcdImport::ReadLeases() {
  return ForEachRow(*file_, etcd::kLeaseBucket, [this](std::string_view key, std::string_view value) {
    internal::EtcdLeaseRow lease;
    if (!ParseEtcdRow(value, &lease) || lease.id() == 0 || key != etcd::EncodeNumber(lease.id()) ||
        std::min(lease.ttl_s(), lease.remaining_ttl_s()) < 0 ||
        std::max(lease.ttl_s(), lease.remaining_ttl_s()) > kLongestTtlSeconds) {
      return file_->Damaged("a lease does not parse");
    }
    if (lent_.contains(lease.id())) return absl::OkStatus();
    if (lease.id() < 0) {
      lease_offenders_.push_back(absl::StrCat("lease ", lease.id(), " has a negative id"));
    }
    leases_.Grant(lease.id(), lease.ttl_s());
    leases_.SetRemaining(lease.id(), lease.remaining_ttl_s());
    ++contents_.leases;
    return absl::OkStatus();
  });
}

absl::Status EtcdImport::ReadAuth() {
  internal::AuthStateRecord state;
  state.set_revision(1);
  absl::Status status =
      ForEachRow(*file_, etcd::kAuthBucket, [&](std::string_view key, std::string_view value) {
        if (key == etcd::kAuthEnabledRow) {
          if (value.size() != 1 || static_cast<uint8_t>(value[0]) > 1) {
            return file_->Damaged("its authentication is neither on nor off");
          }
          state.set_enabled(value[0] == 1);
        } else if (key == etcd::kAuthRevisionRow) {
          if (value.size() != 8) return file_->Damaged("its auth revision is no number");
          state.set_revision(std::max<uint64_t>(LoadBig64(&value.front()), 1));
        }
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  contents_.auth_enabled = state.enabled();
  if (!contents_.from_cairn) auth_rows_.emplace(kAuthStateKey, state.SerializeAsString());
  status = ForEachRow(*file_, etcd::kUserBucket, [&](std::string_view name, std::string_view value) {
    ++contents_.users;
    return contents_.from_cairn ? absl::OkStatus() : AddUser(name, value, state.revision());
  });
  if (!status.ok()) return status;
  status = ForEachRow(*file_, etcd::kRoleBucket, [this](std::string_view name, std::string_view value) {
    ++contents_.roles;
    return contents_.from_cairn ? absl::OkStatus() : AddRole(name, value);
  });
  if (!status.ok() || contents_.from_cairn) return status;
  if (contents_.users > kMaxUsers) {
    auth_offenders_.push_back(absl::StrCat("there are ", contents_.users, " users (limit ", kMaxUsers, ")"));
  }
  if (contents_.roles > kMaxRoles) {
    auth_offenders_.push_back(absl::StrCat("there are ", contents_.roles, " roles (limit ", kMaxRoles, ")"));
  }
  return absl::OkStatus();
}

absl::Status EtcdImport::AddUser(std::string_view name, std::string_view value, uint64_t auth_revision) {
  internal::EtcdUserRow row;
  if (!ParseEtcdRow(value, &row) || row.name() != name) return file_->Damaged("a user does not parse");
  if (!IsUtf8(name) ||
      !std::ranges::all_of(row.roles(), [](const std::string& role) { return IsUtf8(role); })) {
    auth_offenders_.push_back(
        absl::StrCat("user ", QuotedInMessage(name), " has a name or a role that is not UTF-8"));
    return absl::OkStatus();
  }
  internal::UserRecord user;
  const std::set<std::string> sorted(row.roles().begin(), row.roles().end());
  user.mutable_roles()->Assign(sorted.begin(), sorted.end());
  user.set_no_password(row.options().no_password());
  if (!user.no_password()) user.set_hash(row.password_hash());
  user.set_credentials(auth_revision);
  auth_rows_.emplace(std::string(kUserPrefix).append(name), user.SerializeAsString());
  return absl::OkStatus();
}

absl::Status EtcdImport::AddRole(std::string_view name, std::string_view value) {
  internal::EtcdRoleRow row;
  if (!ParseEtcdRow(value, &row) || row.name() != name) return file_->Damaged("a role does not parse");
  const auto refuse = [&](const std::string& why) {
    auth_offenders_.push_back(absl::StrCat("role ", QuotedInMessage(name), " ", why));
  };
  if (!IsUtf8(name)) refuse("has a name that is not UTF-8");
  const internal::RoleRecord role = RoleWithUnitedPermissions(row);
  if (role.permissions_size() > kMaxRightsOfRole) {
    refuse(absl::StrCat("has ", role.permissions_size(), " permissions (limit ", kMaxRightsOfRole, ")"));
  }
  // Such a permission covers no key in etcd, but would begin at the first key in cairn.
  if (!role.permissions().empty() && role.permissions(0).key().empty()) {
    refuse("has a permission with an empty key");
  }
  if (name == kAnonymousRole && !role.permissions().empty()) {
    refuse("would give its permissions to callers without a login, so it needs another name");
  }
  auth_rows_.emplace(std::string(kRolePrefix).append(name), role.SerializeAsString());
  return absl::OkStatus();
}

absl::Status EtcdImport::CheckEvents(const Progress& progress) {
  absl::flat_hash_set<etcd::KeyHash> live;
  absl::flat_hash_map<etcd::KeyHash, EventPosition> orphans;
  NeededKeys needed_keys;
  Events events(*this, progress);
  absl::Status status = events.ForEach([&](const Row& row) {
    const etcd::KeyHash key = etcd::HashKey(row.space, row.key_value.key());
    const int64_t lease = row.is_delete ? 0 : row.key_value.lease();
    if (lease != 0 && leases_.Find(lease) == nullptr) {
      orphans[key] = row.position;
    } else {
      orphans.erase(key);
    }
    if (row.is_delete) {
      live.erase(key);
    } else if (row.space == Space::kEtcd) {
      live.insert(key);
    }
    if (row.space == Space::kSystem) needed_keys.Add(row.key_value.key(), row.key_value.value());
    return absl::OkStatus();
  });
  contents_.keys = live.size();
  contents_.secret_keys = needed_keys.ids();
  contents_.revision = std::max({Revision(1), contents_.compact_revision, events.revision()});
  for (const auto& [key, position] : orphans) orphans_.insert(position);
  return status;
}

// Bugs in etcd have left keys whose lease is gone. etcd keeps such a key for ever, and so does the import.
absl::Status EtcdImport::WarnOfOrphans() {
  if (orphans_.empty()) return absl::OkStatus();
  std::vector<std::string> names;
  absl::Status status = Events(*this, nullptr).ForEach([&](const Row& row) {
    if (names.size() < kOrphansNamed && orphans_.contains(row.position)) {
      names.push_back(QuotedInMessage(row.key_value.key()));
    }
    return absl::OkStatus();
  });
  if (orphans_.size() > names.size())
    names.push_back(absl::StrCat("and ", orphans_.size() - names.size(), " more"));
  contents_.warnings.push_back(
      absl::StrCat("these keys name a lease that no longer exists, and are restored without a lease: ",
                   absl::StrJoin(names, ", "), ". Delete them if they should have expired"));
  return status;
}

absl::Status EtcdImport::CheckLimits(bool keep_auth) const {
  std::vector<std::string> offenders = lease_offenders_;
  const bool by_auth = keep_auth && !auth_offenders_.empty();
  if (by_auth) offenders.insert(offenders.end(), auth_offenders_.begin(), auth_offenders_.end());
  if (offenders.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("a restore cannot take ", file_->path(), ": ", absl::StrJoin(offenders, "; "),
                   ". Change these in etcd and save a new snapshot",
                   by_auth ? ". The option --without-auth leaves out all users and roles" : ""));
}

uint64_t EtcdImport::seed() const { return LoadLittle64(file_->sha256().data()) ^ NumberOf(contents_.level); }

// --- Writing ---

absl::Status EtcdImport::WriteEvents(StateBatch* batch, const WriteBatch& write, const Progress& progress,
                                     EventPosition* newest) const {
  // An event links to its key's value before the revision, so the changes of a revision count only after it.
  absl::flat_hash_map<etcd::KeyHash, EventPosition> values;
  values.reserve(contents_.keys);
  std::vector<std::pair<etcd::KeyHash, EventPosition>> changes;  // A deletion has no position.
  std::string record;
  return Events(*this, progress).ForEach([&](const Row& row) {
    if (row.position.main != newest->main) {
      for (const auto& [key, position] : changes) {
        if (position == EventPosition()) {
          values.erase(key);
        } else {
          values[key] = position;
        }
      }
      changes.clear();
    }
    // Above the compact revision, positions must have no gaps. An ignored bucket `cairn` would leave some.
    *newest = row.position;
    if (newest->main > contents_.compact_revision) newest->sub = static_cast<int64_t>(changes.size());

    const mvccpb::KeyValue& parsed = row.key_value;
    const int64_t revision = row.position.main.value();
    const KeyVersion version{.mod = revision,
                             .create = parsed.create_revision(),
                             .version = parsed.version(),
                             .lease = orphans_.contains(row.position) ? 0 : parsed.lease()};
    const std::string wire = row.is_delete ? DeleteEventWire(parsed.key(), revision)
                                           : PutEventWire(parsed.key(), version, parsed.value());
    const etcd::KeyHash key = etcd::HashKey(row.space, parsed.key());
    const auto before = !row.is_delete && version.create == revision ? values.end() : values.find(key);
    EncodeEventRecord(
        *newest, {row.is_delete, row.space, before == values.end() ? EventPosition() : before->second, wire},
        &record);
    batch->Put(Family::kEvents, View(EncodeEventKey(*newest)), record);
    changes.emplace_back(key, row.is_delete ? EventPosition() : *newest);
    if (batch->size_bytes() < kImportBatchBytes) return absl::OkStatus();
    absl::Status status = write(*batch);
    batch->Clear();
    return status;
  });
}

absl::Status EtcdImport::Write(bool keep_auth, StateEngine* engine, const WriteBatch& write,
                               const Progress& progress) const {
  const std::unique_ptr<StateBatch> batch = engine->NewBatch();
  EventPosition newest;
  if (absl::Status status = WriteEvents(batch.get(), write, progress, &newest); !status.ok()) return status;
  for (const auto& [id, lease] : leases_.all())
    batch->Put(Family::kLease, EncodeLeaseKey(id), EncodeLease(lease));
  if (keep_auth) {
    for (const auto& [key, value] : auth_rows_) batch->Put(Family::kMeta, key, value);
  }
  batch->Put(Family::kMeta, kLevelKey, EncodeLevel(contents_.level));
  StateRecord state;
  state.applied_index = kImportedIndex;
  state.applied_term = 1;
  state.revision = contents_.revision.value();
  if (contents_.compact_revision > Revision(0)) state.compact_revision = contents_.compact_revision.value();
  state.state_hash = seed();
  batch->Put(Family::kMeta, kStateKey, EncodeStateRecord(state));
  PutFamilyRecord({state.applied_index, newest, leases_.checksum()}, batch.get());
  return write(*batch);
}

absl::StatusOr<uint32_t> EtcdStatusHash(const BoltFile& file) {
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc;
  for (const std::string& bucket : file.BucketNames()) {
    crc.process_bytes(bucket.data(), bucket.size());
    absl::Status status = ForEachRow(file, bucket, [&crc](std::string_view key, std::string_view value) {
      crc.process_bytes(key.data(), key.size());
      crc.process_bytes(value.data(), value.size());
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
  }
  return crc.checksum();
}

}  // namespace cairn::storage
