// The system space as the rules of its tables change it while a command is applied.
#include "storage/ports/tables.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/check.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"
#include "storage/tables/config/config_rules.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/consul_rules.h"
#include "storage/tables/consul/pending_keys.h"
#include "storage/tables/consul/session_rules.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/v2keys/v2_record.h"
#include "storage/tables/v2keys/v2_rules.h"

namespace cairn::storage {

namespace {
// For the leases of one transaction.
constexpr int kLeaseOrdinalBits = 20;
}  // namespace

class StoreImpl::Tables final : public TableTxn {
 public:
  // `outcome` nullptr: for rules that neither grant nor end leases.
  Tables(StoreImpl* store, WriteTxn* txn, Outcome* outcome) : store_(store), txn_(txn), outcome_(outcome) {}

  std::optional<TableValue> Get(Space space, std::string_view key) override {
    const KeyRecord* record = store_->keys_.of(space).Find(key);
    if (record == nullptr || !record->newest.live()) return std::nullopt;
    return ValueOf(record);
  }

  void Visit(Space space, std::string_view prefix,
             const std::function<bool(std::string_view key, const TableValue& value)>& visit) override {
    auto cursor = store_->keys_.of(space).Seek(prefix);
    for (; cursor.Valid(); cursor.Next()) {
      const KeyRecord* record = cursor.record();
      if (!record->key().starts_with(prefix)) return;
      if (record->newest.live() && !visit(record->key(), ValueOf(record))) return;
    }
  }

  void VisitKeys(Space space, std::string_view prefix,
                 const std::function<bool(std::string_view key)>& visit) override {
    auto cursor = store_->keys_.of(space).Seek(prefix);
    for (; cursor.Valid() && cursor.record()->key().starts_with(prefix); cursor.Next()) {
      if (cursor.record()->newest.live() && !visit(cursor.record()->key())) return;
    }
  }

  void Put(Space space, std::string_view key, std::string_view value, int64_t lease) override {
    store_->PutKey(space, key, value, lease, txn_);
    NoteChange(space, key);
  }

  bool Delete(Space space, std::string_view key) override {
    const KeyRecord* record = store_->keys_.of(space).Find(key);
    if (record == nullptr || !record->newest.live()) return false;
    store_->DeleteKey(record, txn_);
    NoteChange(space, key);
    return true;
  }

  Revision revision() const override { return Revision(txn_->begin_revision + 1); }
  Level level() const override { return store_->level(); }

  int64_t GrantLease(int64_t ttl_s) override {
    // From what all members have alike. No other transaction has this revision, unless this one changes
    // nothing.
    // Always negative: revisions go on from the time of a restore, and have more bits than are left here.
    const uint64_t first = static_cast<uint64_t>(txn_->begin_revision + 1) << kLeaseOrdinalBits;
    int64_t id = 0;
    do {
      id = static_cast<int64_t>((uint64_t{0} - first - granted_++) | uint64_t{1} << 63);
    } while (store_->leases_.Find(id) != nullptr);
    store_->GrantLease(id, ttl_s, outcome_);
    return id;
  }

  void EndLease(int64_t id) override { store_->ForgetLease(id, outcome_); }

  // A change of one instance may show others otherwise (storage/tables/registry/service_floor.h).
  void EndSessionsOfChangedInstances() {
    for (const std::string& key : changed_instances_) OnInstanceChanged(key, this);
  }

 private:
  void NoteChange(Space space, std::string_view key) {
    if (space == Space::kSystem && key.front() == kInstanceTable) changed_instances_.emplace(key);
  }

  TableValue ValueOf(const KeyRecord* record) {
    Item item{record, record->newest, nullptr};
    store_->FetchNow({&item, 1});
    EventView event;
    CAIRN_CHECK(ParseEventWire(*item.wire, &event)) << "stored event does not parse";
    return ToTableValue(event);
  }

  StoreImpl* const store_;
  WriteTxn* const txn_;
  Outcome* const outcome_;
  uint64_t granted_ = 0;
  std::set<std::string> changed_instances_;  // their keys
};

ClientError StoreImpl::ApplyRegistry(const cairn::internal::RegistryCommand& command, std::string* body,
                                     WriteTxn* txn, Outcome* outcome) {
  Tables tables(this, txn, outcome);
  cairn::internal::RegistryResult result;
  const ClientError error = ApplyRegistryCommand(command, &tables, body == nullptr ? nullptr : &result);
  if (body != nullptr) result.AppendToString(body);
  if (error == ClientError::kOk) tables.EndSessionsOfChangedInstances();
  return error;
}

ClientError StoreImpl::ApplyConfig(const cairn::internal::ConfigCommand& command, std::string* body,
                                   WriteTxn* txn, Outcome* outcome) {
  Tables tables(this, txn, outcome);
  if (body == nullptr) return ApplyConfigCommand(command, &tables, nullptr);
  cairn::internal::ConfigResult result;
  const ClientError error = ApplyConfigCommand(command, &tables, &result);
  result.AppendToString(body);
  return error;
}

void StoreImpl::ApplyConsul(const cairn::internal::ConsulCommand& command, std::string* body, WriteTxn* txn,
                            Outcome* outcome) {
  Tables tables(this, txn, outcome);
  const cairn::internal::ConsulResult result = ApplyConsulCommand(command, &tables);
  if (body != nullptr) result.AppendToString(body);
}

void StoreImpl::ForgetMark(std::string_view key, WriteTxn* txn) {
  const KeyIndex& system = keys_.of(Space::kSystem);
  if (system.live_keys() == 0) return;
  Tables tables(this, txn, nullptr);
  ForgetKeyMark(key, &tables);
}

ClientError StoreImpl::ApplyV2(const cairn::internal::V2Command& command, std::string* body, WriteTxn* txn,
                               Outcome* outcome) {
  Tables tables(this, txn, outcome);
  cairn::internal::V2Result result;
  ApplyV2Command(command, &tables, &result);
  if (body != nullptr) result.AppendToString(body);
  return ClientError::kOk;
}

// A lease holds records of one table.
void StoreImpl::ExpireRecords(const std::vector<std::string>& keys, WriteTxn* txn, Outcome* outcome) {
  Tables tables(this, txn, outcome);
  switch (keys.front()[0]) {
    case kInstanceTable:
    case kQuietTable:
    case kFlapTable:
    case kCriticalTable:
    case kTtlCheckTable:
      ExpireInstances(keys, &tables);
      return tables.EndSessionsOfChangedInstances();
    case kConsulTable:
      return ExpireConsulRecords(keys, &tables);
    case kV2Table:
      return ExpireV2Records(keys, &tables);
    default:
      CAIRN_CHECK(false) << "a record of an unknown table was attached to a lease";
  }
}

}  // namespace cairn::storage
