// Opening the store, its positions, its background work.
#include "storage/mvcc/store_impl.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/family_check.h"

namespace cairn::storage {

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const StoreOptions& options, StateEngine* engine,
                                                   BlobStore* checkpoints, OffloadFn offload) {
  auto store = std::make_unique<StoreImpl>(options, engine, checkpoints, std::move(offload));
  absl::Status status = store->Load();
  if (!status.ok()) return status;
  return std::unique_ptr<Store>(std::move(store));
}

StoreImpl::StoreImpl(const StoreOptions& options, StateEngine* engine, BlobStore* checkpoints,
                     OffloadFn offload)
    : state_{options, *engine, std::move(offload)},
      values_(engine, state_.offload, options.hot_value_bytes),
      checkpointer_(state_, *checkpoints, compactor_) {}

StoreImpl::~StoreImpl() { state_.on_background_work = nullptr; }

absl::Status StoreImpl::Load() {
  StateRecord physical{.compact_revision = 0};
  DeadRevisions dead;
  absl::Status status = ReadStateRecord(state_.engine, kStateKey, &applied_);
  state_.committed = applied_;
  if (status.ok()) status = ReadStateRecord(state_.engine, kPhysicalKey, &physical);
  if (status.ok()) status = ReadClusterMeta(state_.engine, &state_.cluster);
  if (status.ok()) status = LoadLeases();
  if (status.ok()) status = CheckFamilies(state_.engine, applied_, leases_.checksum(), &newest_event_);
  if (status.ok()) status = checkpointer_.LoadIndex(&dead);
  if (!status.ok()) return status;
  configuration_ = state_.cluster.configuration;
  UpdateQuotas(WorkBudget::Unlimited());
  flusher_.OnLoaded();
  compactor_.OnLoaded(physical.compact_revision, std::move(dead));
  for (Space space : {Space::kEtcd, Space::kSystem}) {
    auto cursor = state_.keys.of(space).Seek({});
    for (; cursor.Valid(); cursor.Next()) {
      const KeyRecord* record = cursor.record();
      if (record->newest().lease == 0) continue;
      if (leases_.Find(record->newest().lease) == nullptr) {
        return absl::DataLossError(absl::StrCat("a key is attached to lease ", record->newest().lease,
                                                ", which the state database does not know"));
      }
      leases_.Move(record, 0, record->newest().lease);
    }
  }
  return absl::OkStatus();
}

absl::Status StoreImpl::LoadLeases() {
  auto leases = state_.engine.Scan(Family::kLease, {}, {});
  for (; leases->Valid(); leases->Next()) {
    int64_t id;
    Lease lease;
    absl::Status status = DecodeLease(leases->key(), leases->value(), &id, &lease);
    if (!status.ok()) return status;
    leases_.Grant(id, lease.granted_ttl_s);
    leases_.SetRemaining(id, lease.remaining_ttl_s);
  }
  return leases->status();
}

void StoreImpl::UpdateQuotas(WorkBudget budget) {
  quotas_.Update();
  if (quotas_.Count(&budget)) state_.WakeBackground();
}

bool StoreImpl::FindLease(LeaseId id, LeaseInfo* info) const {
  const Lease* lease = leases_.Find(id.value());
  if (lease == nullptr) return false;
  *info = {id, lease->granted_ttl_s, lease->remaining_ttl_s};
  return true;
}

std::vector<LeaseInfo> StoreImpl::AllLeases() const {
  std::vector<LeaseInfo> all;
  all.reserve(leases_.all().size());
  for (const auto& [id, lease] : leases_.all()) {
    all.push_back({LeaseId(id), lease.granted_ttl_s, lease.remaining_ttl_s});
  }
  return all;
}

std::vector<LeaseInfo> StoreImpl::Leases() const {
  std::vector<LeaseInfo> of_clients = AllLeases();
  std::erase_if(of_clients, [](const LeaseInfo& lease) { return lease.id.value() <= 0; });
  return of_clients;
}

std::vector<cairn::internal::MemberRecord> StoreImpl::Members() const {
  std::vector<cairn::internal::MemberRecord> all;
  for (const auto& [id, record] : state_.cluster.members.all()) all.push_back(record);
  return all;
}

StoreSizes StoreImpl::sizes() const {
  constexpr uint64_t kMemoryOfLease = 256;
  constexpr uint64_t kMemoryOfTableRecord = 1024;
  const KeyIndex& system = state_.keys.of(Space::kSystem);
  const uint64_t history = (index_.old_versions() + system.old_versions()) * kMemoryOfVersion;
  const uint64_t keys = index_.live_keys() * kMemoryOfVersion + index_.key_bytes();
  const uint64_t tables = system.live_keys() * kMemoryOfTableRecord + 2 * system.live_bytes();
  return {state_.keys.history_bytes(), index_.history().memory + system.history().memory,
          history + keys + tables + system.key_bytes() + leases_.all().size() * kMemoryOfLease,
          history + keys + system.live_keys() * kMemoryOfVersion + system.key_bytes()};
}

std::shared_ptr<void> StoreImpl::DropIndex() {
  has_index_ = false;
  // This also stops the background work, which would write a checkpoint without keys.
  state_.fatal = absl::UnavailableError("this member loads a newer state: use another one");
  leases_.DetachAll();
  return std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(
      index_.Release(), state_.keys.of(Space::kSystem).Release());
}

absl::Status StoreImpl::Commit() {
  if (!state_.fatal.ok()) return state_.fatal;
  if (batch_entries_ == 0) return absl::OkStatus();
  if (!batch_sealed_) {
    batch_->Put(Family::kMeta, kStateKey, EncodeStateRecord(applied_));
    PutFamilyRecord({applied_.applied_index, newest_event_, leases_.checksum()}, batch_.get());
  }
  batch_sealed_ = true;
  if (!tail_writer_.idle()) {
    if (absl::Status status = tail_writer_.WritePart(); !status.ok()) return status;
  }
  absl::Status status = state_.engine.Write(*batch_);
  if (!status.ok()) return status;
  const bool compacted = applied_.compact_revision != state_.committed.compact_revision;
  state_.committed = applied_;
  if (configuration_ != state_.cluster.configuration) configuration_ = state_.cluster.configuration;
  batch_->Clear();
  batch_entries_ = 0;
  deletion_bytes_ = 0;
  batch_sealed_ = false;
  values_.CachePending();
  // A quota on up to 10,000 keys is exact at once.
  if (quotas_.is_outdated()) UpdateQuotas(WorkBudget(absl::Milliseconds(1)));
  compactor_.OnCommitted();
  flusher_.OnCommitted();
  if (compacted || CheckpointDue() || compactor_.ReclaimDue() || checkpointer_.KeepsTooMany())
    state_.WakeBackground();
  return absl::OkStatus();
}

// What a crash interrupted goes on at once.
void StoreImpl::SetOnBackgroundWork(std::function<void()> wake) {
  state_.on_background_work = std::move(wake);
  const bool compacting = compactor_.physical() < state_.committed.compact_revision;
  if (compacting || CheckpointDue() || compactor_.ReclaimDue()) state_.WakeBackground();
}

BackgroundWork StoreImpl::DoBackgroundWork(absl::Duration budget) {
  if (!state_.fatal.ok()) return BackgroundWork::kNone;
  WorkBudget left(budget);
  if (quotas_.Count(&left)) return BackgroundWork::kMore;
  if (CheckpointDue()) checkpointer_.Start();
  const bool more_checkpoint = checkpointer_.Slice(&left);
  const BackgroundWork compaction =
      compactor_.Slice(checkpointer_.TombstoneBound(), checkpointer_.running(), &left);
  return more_checkpoint ? BackgroundWork::kMore : compaction;
}

}  // namespace cairn::storage
