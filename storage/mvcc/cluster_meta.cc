#include "storage/mvcc/cluster_meta.h"

#include <xxhash.h>

#include "absl/status/statusor.h"
#include "raft/conf_change.h"
#include "storage/ports/coding.h"

namespace cairn::storage {

namespace {

constexpr char kDamaged[] =
    "what the state database says of the cluster is damaged: rebuild this member from the others";

// XXH3 of the rest in front.
std::string Sealed(std::string_view bytes) {
  std::string sealed(8, '\0');
  StoreLittle64(sealed.data(), XXH3_64bits(bytes.data(), bytes.size()));
  sealed.append(bytes);
  return sealed;
}

// NOT_FOUND: there is none.
absl::Status ReadSealed(const StateEngine& engine, std::string_view key, std::string* bytes) {
  absl::Status status = engine.Get(Family::kMeta, key, ReadTier::kAll, bytes);
  if (!status.ok()) return status;
  if (bytes->size() < 8 || LoadLittle64(bytes->data()) != XXH3_64bits(bytes->data() + 8, bytes->size() - 8)) {
    return absl::DataLossError(kDamaged);
  }
  bytes->erase(0, 8);
  return absl::OkStatus();
}

absl::Status ReadConfiguration(const StateEngine& engine, raft::Configuration* configuration) {
  std::string bytes;
  absl::Status status = ReadSealed(engine, kConfigurationKey, &bytes);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  if (!status.ok()) return status;
  absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(bytes);
  if (!change.ok()) return absl::DataLossError(kDamaged);
  *configuration = std::move(change->configuration);
  return absl::OkStatus();
}

absl::Status ReadClusterId(const StateEngine& engine, uint64_t* id) {
  std::string bytes;
  absl::Status status = ReadSealed(engine, kClusterIdKey, &bytes);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  if (!status.ok()) return status;
  if (bytes.size() != 8) return absl::DataLossError(kDamaged);
  *id = LoadLittle64(bytes.data());
  return absl::OkStatus();
}

absl::Status ReadLevel(const StateEngine& engine, Level* level) {
  std::string bytes;
  absl::Status status = ReadSealed(engine, kLevelKey, &bytes);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  if (!status.ok()) return status;
  if (bytes.size() != 4) return absl::DataLossError(kDamaged);
  *level = static_cast<Level>(LoadLittle32(bytes.data()));
  return CheckLevelIsKnown("the state", {*level, ""});
}

absl::Status ReadMembers(const StateEngine& engine, MemberTable* members) {
  auto rows = ScanMeta(engine, kMemberPrefix);
  for (; rows->Valid(); rows->Next()) {
    MemberTable::Record record;
    if (!record.ParseFromArray(rows->value().data(), static_cast<int>(rows->value().size())) ||
        rows->key() != MemberKey(record.member_id())) {
      return absl::DataLossError(kDamaged);
    }
    members->Load(std::move(record));
  }
  return rows->status();
}

absl::Status ReadAlarms(const StateEngine& engine, AlarmSet* alarms) {
  auto rows = ScanMeta(engine, kAlarmPrefix);
  for (; rows->Valid(); rows->Next()) {
    std::string_view key = rows->key();
    key.remove_prefix(kAlarmPrefix.size());
    if (key.size() != 9) return absl::DataLossError(kDamaged);
    alarms->emplace(LoadBig64(key.data()), static_cast<etcdserverpb::AlarmType>(key[8]));
  }
  return rows->status();
}

absl::Status ReadAuth(const StateEngine& engine, AuthTable* auth) {
  auto rows = ScanMeta(engine, kAuthPrefix);
  for (; rows->Valid(); rows->Next()) {
    if (!auth->SetRow(rows->key(), rows->value())) return absl::DataLossError(kDamaged);
  }
  return rows->status();
}

}  // namespace

std::unique_ptr<StateIterator> ScanMeta(const StateEngine& engine, std::string_view prefix) {
  std::string end(prefix);
  ++end.back();
  return engine.Scan(Family::kMeta, prefix, end);
}

std::string EncodeConfiguration(const raft::Configuration& configuration) {
  return Sealed(*raft::EncodeConfChange({configuration, {}}));
}

std::string EncodeClusterId(uint64_t id) {
  char bytes[8];
  StoreLittle64(bytes, id);
  return Sealed({bytes, sizeof bytes});
}

std::string EncodeLevel(Level level) {
  char bytes[4];
  StoreLittle32(bytes, NumberOf(level));
  return Sealed({bytes, sizeof bytes});
}

std::string MemberKey(uint64_t member_id) {
  std::string key(kMemberPrefix);
  char id[8];
  StoreBig64(id, member_id);
  return key.append(id, sizeof id);
}

std::string AlarmKey(const AlarmSet::value_type& alarm) {
  std::string key(kAlarmPrefix);
  char id[8];
  StoreBig64(id, alarm.first);
  key.append(id, sizeof id);
  key.push_back(static_cast<char>(alarm.second));
  return key;
}

absl::Status ReadClusterMeta(const StateEngine& engine, ClusterMeta* meta) {
  absl::Status status = ReadLevel(engine, &meta->level);
  if (status.ok()) status = ReadConfiguration(engine, &meta->configuration);
  if (status.ok()) status = ReadClusterId(engine, &meta->cluster_id);
  if (status.ok()) status = ReadMembers(engine, &meta->members);
  if (status.ok()) status = ReadAlarms(engine, &meta->alarms);
  if (status.ok()) status = ReadAuth(engine, &meta->auth);
  return status;
}

}  // namespace cairn::storage
