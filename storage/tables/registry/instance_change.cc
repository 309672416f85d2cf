#include "storage/tables/registry/instance_change.h"

#include <optional>
#include <utility>

#include "common/check.h"
#include "storage/tables/registry/flap_damping.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/overrides.h"
#include "storage/tables/registry/service_floor.h"

namespace cairn::storage {

using cairn::internal::InstanceRecord;

namespace {

Owned AsOwned(const InstanceRecord& record) { return {record.owner(), HoldingsOfInstance(record)}; }

}  // namespace

Holdings HoldingsOfInstance(size_t spec_bytes, int checks) {
  constexpr size_t kMemoryOfInstance = 2 << 10;
  const size_t bytes = kMemoryOfInstance + spec_bytes + kPutOverhead * static_cast<size_t>(checks);
  return {.instances = 1, .checks = checks, .bytes = static_cast<int64_t>(bytes)};
}

Holdings HoldingsOfInstance(const InstanceRecord& record) {
  return HoldingsOfInstance(record.spec().size() + record.overrides().edited_fields().size(),
                            record.checks_size());
}

InstanceRecord ParseInstanceRecord(const TableValue& value) {
  InstanceRecord record;
  CAIRN_CHECK(record.ParseFromString(*value.bytes)) << "a stored record of an instance does not parse";
  return record;
}

InstanceChange::InstanceChange(std::string key, TableTxn* txn) : key_(std::move(key)), txn_(txn) {
  if (std::optional<TableValue> value = txn->Get(Space::kSystem, key_)) {
    found_ = true;
    mod_revision_ = value->mod_revision;
    before_ = record_ = ParseInstanceRecord(*value);
  }
}

ClientError InstanceChange::Check(int64_t generation) const {
  if (!found_) return ClientError::kInstanceNotFound;
  return generation == 0 || generation == record_.generation() ? ClientError::kOk
                                                               : ClientError::kInstanceReplaced;
}

ClientError InstanceChange::CheckUnchanged(int64_t generation) const {
  if (generation != 0) return Check(generation);
  return found_ ? ClientError::kInstanceReplaced : ClientError::kOk;
}

void InstanceChange::Put() {
  UpdateOverrides(&record_);
  const InstanceRecord* before = found_ ? &before_ : nullptr;
  std::optional<ServiceFloor> floor;
  if (ServiceFloor::Concerns(before, record_)) floor.emplace(key_, txn_).Replace(before, &record_);
  txn_->Put(Space::kSystem, key_, record_.SerializeAsString(), record_.lease());
  if (floor.has_value()) floor->Finish();
  CountChange(AsOwned(before_), AsOwned(record_), txn_);
  mod_revision_ = txn_->revision();
  found_ = true;
  before_ = record_;
}

void InstanceChange::PutWithLease(int64_t ttl_s) {
  const int64_t former = record_.lease();
  PutAfterExpiry(ttl_s);
  if (former != 0) txn_->EndLease(former);
}

void InstanceChange::PutAfterExpiry(int64_t ttl_s) {
  record_.set_lease(ttl_s > 0 ? txn_->GrantLease(ttl_s) : 0);
  Put();
}

void InstanceChange::Delete(cairn::internal::RemovalCause cause) {
  Remove(cause);
  if (record_.lease() != 0) txn_->EndLease(record_.lease());
}

void InstanceChange::DeleteAfterExpiry() { Remove(cairn::internal::REMOVAL_CAUSE_OTHER); }

void InstanceChange::Remove(cairn::internal::RemovalCause cause) {
  EndQuiet();
  ForgetFlaps(kInstanceTtl);
  for (const cairn::internal::CheckRecord& check : before_.checks()) {
    CountCriticalTime(check, cairn::v1::INSTANCE_STATE_UNSPECIFIED);
    EndTtl(check);
    ForgetFlaps(check.id());
  }
  ServiceFloor floor(key_, txn_);
  floor.Replace(&before_, nullptr);
  txn_->Delete(Space::kSystem, key_);
  floor.Finish();
  CountChange(AsOwned(before_), {}, txn_);
  RememberDecisions(key_, record_, cause, txn_);
}

void InstanceChange::EndQuiet() {
  const std::string quiet_key = QuietKeyOfInstance(key_);
  const std::optional<TableValue> quiet = txn_->Get(Space::kSystem, quiet_key);
  if (!quiet.has_value()) return;
  txn_->Delete(Space::kSystem, quiet_key);
  txn_->EndLease(quiet->lease);
}

void InstanceChange::ForgetFlaps(std::string_view check) {
  const std::string flap_key = FlapKeyOf(key_, check);
  const std::optional<TableValue> window = txn_->Get(Space::kSystem, flap_key);
  if (!window.has_value()) return;
  txn_->Delete(Space::kSystem, flap_key);
  txn_->EndLease(window->lease);
}

void InstanceChange::CountCriticalTime(const cairn::internal::CheckRecord& check,
                                       cairn::v1::InstanceState state, bool anew) {
  if (check.remove_after_s() == 0) return;
  const std::string key = CriticalKeyOf(key_, check.id());
  const std::optional<TableValue> running = txn_->Get(Space::kSystem, key);
  const bool is_critical = state == cairn::v1::INSTANCE_STATE_CRITICAL;
  if (is_critical ? running.has_value() && !anew : !running.has_value()) return;
  if (is_critical) {
    txn_->Put(Space::kSystem, key, "", txn_->GrantLease(check.remove_after_s()));
  } else {
    txn_->Delete(Space::kSystem, key);
  }
  if (running.has_value()) txn_->EndLease(running->lease);
}

void InstanceChange::BeginTtl(cairn::internal::CheckRecord* check) {
  const int64_t former = check->lease();
  check->set_lease(txn_->GrantLease(check->ttl_s()));
  txn_->Put(Space::kSystem, TtlCheckKeyOf(key_, check->id()), "", check->lease());
  if (former != 0) txn_->EndLease(former);
}

void InstanceChange::EndTtl(const cairn::internal::CheckRecord& check) {
  if (check.lease() == 0) return;
  txn_->Delete(Space::kSystem, TtlCheckKeyOf(key_, check.id()));
  txn_->EndLease(check.lease());
}

void InstanceChange::Describe(cairn::internal::RegistryResult* result) const {
  if (result == nullptr) return;
  result->set_generation(record_.generation());
  result->set_ttl_s(record_.ttl_s());
  result->set_instance(EncodeInstance(record_, mod_revision_));
}

}  // namespace cairn::storage
