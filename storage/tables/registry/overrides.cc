#include "storage/tables/registry/overrides.h"

#include <optional>
#include <utility>

#include "common/check.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/shared/holdings.h"

namespace cairn::storage {
namespace {

using internal::InstanceOverrides;
using internal::InstanceRecord;
using internal::Override;
using internal::RemovedInstanceRecord;

template <typename Command>
Override OverrideBy(const Command& command, std::string_view user) {
  Override decision;
  decision.set_origin(command.origin());
  decision.set_author(std::string(user));
  decision.set_reason(command.note());
  return decision;
}

// Calls `change` on a record whose decisions all have their details. Returns true if that changes anything.
template <typename Change>
bool ChangeOverrides(InstanceRecord* record, const Change& change) {
  if (HasOldDecision(*record)) {
    *record->mutable_overrides() = OverridesOf(*record);
    record->clear_note();
  }
  UpdateOverrides(record);
  const std::string before = record->SerializeAsString();
  change(*record->mutable_overrides());
  UpdateOverrides(record);
  return record->SerializeAsString() != before;
}

bool IsTakenOutByOwnApi(const InstanceRecord& record) {
  return record.overrides().state().origin() == internal::ORIGIN_CAIRN && !IsHealthy(record.set_state());
}

std::string AddressInSpec(const InstanceRecord& record) {
  v1::Instance spec;
  CAIRN_CHECK(spec.ParseFromString(record.spec())) << "a stored instance does not parse";
  return spec.address();
}

RemovedInstanceRecord ParseRemoved(const TableValue& value) {
  RemovedInstanceRecord removed;
  CAIRN_CHECK(removed.ParseFromString(*value.bytes)) << "the decisions on a removed instance do not parse";
  return removed;
}

// Otherwise a user could pass the limit on bytes with removed instances.
Owned OwnedAfterRemoval(const RemovedInstanceRecord& removed) {
  const InstanceOverrides& all = removed.overrides();
  const size_t reasons = all.state().reason().size() + all.maintenance().reason().size() +
                         all.host_maintenance().reason().size();
  return {removed.owner(), {.bytes = static_cast<int64_t>(2 * kPutOverhead + reasons)}};
}

}  // namespace

std::string RemovedKeyOf(std::string_view instance_key) {
  return std::string(1, kRemovedTable).append(instance_key.substr(1));
}

bool Decide(const internal::InstanceDrain& command, std::string_view user, InstanceRecord* record) {
  if (command.origin() == internal::ORIGIN_UNKNOWN) {
    if (record->draining() != command.cancel() && (command.cancel() || record->note() == command.note()))
      return false;
    record->set_draining(!command.cancel());
    record->set_note(command.note());
    return true;
  }
  return ChangeOverrides(record, [&](InstanceOverrides& overrides) {
    if (!command.cancel()) {
      Override drain = OverrideBy(command, user);
      if (record->draining() && command.note().empty() && !overrides.drain().reason().empty()) {
        drain.set_author(overrides.drain().author());
        drain.set_reason(overrides.drain().reason());
      }
      // A deployment's drain must not shorten Eureka's override.
      if (overrides.drain().origin() == internal::ORIGIN_EUREKA) drain.set_origin(internal::ORIGIN_EUREKA);
      *overrides.mutable_drain() = std::move(drain);
    } else if (record->draining() && command.origin() == internal::ORIGIN_CAIRN && !command.note().empty()) {
      record->set_note(command.note());
    }
    record->set_draining(!command.cancel());
  });
}

bool Decide(const internal::InstanceStatus& command, std::string_view user, InstanceRecord* record) {
  const bool clears = command.state() == v1::INSTANCE_STATE_UNSPECIFIED;
  if (command.origin() == internal::ORIGIN_UNKNOWN) {
    if (record->set_state() == command.state() && (clears || record->note() == command.note())) return false;
    record->set_set_state(command.state());
    record->set_note(command.note());
    return true;
  }
  return ChangeOverrides(record, [&](InstanceOverrides& overrides) {
    if (command.origin() == internal::ORIGIN_CONSUL) {
      if (!clears) {
        *(command.of_host() ? overrides.mutable_host_maintenance() : overrides.mutable_maintenance()) =
            OverrideBy(command, user);
        return;
      }
      command.of_host() ? overrides.clear_host_maintenance() : overrides.clear_maintenance();
      // Below level 15, both kinds of maintenance were a state.
      if (overrides.state().origin() == internal::ORIGIN_UNKNOWN &&
          overrides.state().reason().starts_with(kNodeMaintenance) == command.of_host())
        record->clear_set_state();
      return;
    }
    const bool is_own_api = command.origin() == internal::ORIGIN_CAIRN;
    if (!is_own_api && IsTakenOutByOwnApi(*record)) return;
    if (is_own_api && clears) {
      if (SetStateOf(*record) != command.state() && !command.note().empty()) record->set_note(command.note());
      overrides.clear_maintenance();
      overrides.clear_host_maintenance();
    }
    record->set_set_state(command.state());
    *overrides.mutable_state() = OverrideBy(command, user);
  });
}

bool Decide(const internal::InstanceEdit& command, std::string_view user, InstanceRecord* record) {
  if (command.origin() == internal::ORIGIN_UNKNOWN) {
    record->set_spec(command.spec());
    return true;
  }
  return ChangeOverrides(record, [&](InstanceOverrides& overrides) {
    overrides.set_edited_fields(command.fields());
    *overrides.mutable_edit() = OverrideBy(command, user);
  });
}

void EndDecisions(const internal::InstanceRegistration& command, InstanceRecord* record) {
  if (command.relation() == internal::RELATION_AMENDS) return;
  const bool is_unchanged = command.relation() == internal::RELATION_REPEATS;
  if (record->overrides().has_edit() && (!is_unchanged || record->overrides().edit().has_failed()))
    record->mutable_overrides()->clear_edited_fields();
  if (!record->draining()) return;
  const Override& drain = record->overrides().drain();
  if (command.relation() == internal::RELATION_UNKNOWN) return record->set_draining(command.if_unchanged());
  // A drain from below level 15 may be Eureka's override.
  if (command.origin() == internal::ORIGIN_EUREKA && drain.origin() != internal::ORIGIN_CAIRN) return;
  record->set_draining(is_unchanged && !drain.has_failed() && drain.origin() != internal::ORIGIN_UNKNOWN);
  if (record->draining()) record->mutable_overrides()->mutable_drain()->set_was_repeated(true);
}

void UpdateOverrides(InstanceRecord* record) {
  if (!record->has_overrides()) return;
  InstanceOverrides& overrides = *record->mutable_overrides();
  if (!record->draining()) overrides.clear_drain();
  if (record->set_state() == v1::INSTANCE_STATE_UNSPECIFIED) overrides.clear_state();
  if (overrides.edited_fields().empty()) overrides.clear_edit();
  if (HasRunOut(*record) || TrueState(*record) == v1::INSTANCE_STATE_CRITICAL) {
    if (overrides.has_drain()) overrides.mutable_drain()->set_has_failed(true);
    if (overrides.has_edit()) overrides.mutable_edit()->set_has_failed(true);
  }
  if (overrides.ByteSizeLong() == 0) record->clear_overrides();
}

void RememberDecisions(std::string_view instance_key, const InstanceRecord& record,
                       internal::RemovalCause cause, TableTxn* txn) {
  if (!record.has_overrides() && !record.is_of_agent()) return;
  RemovedInstanceRecord removed;
  if (record.is_of_agent()) removed.set_cause(cause);
  InstanceOverrides& lasting = *removed.mutable_overrides() = record.overrides();
  lasting.clear_drain();
  lasting.clear_edit();
  lasting.clear_edited_fields();
  if (!IsTakenOutByOwnApi(record)) lasting.clear_state();
  if (lasting.ByteSizeLong() == 0 && removed.cause() == internal::REMOVAL_CAUSE_OTHER) return;
  if (lasting.has_state()) removed.set_set_state(record.set_state());
  removed.set_address(AddressInSpec(record));
  removed.set_owner(record.owner());
  ForgetDecisions(instance_key, txn);
  txn->Put(Space::kSystem, RemovedKeyOf(instance_key), removed.SerializeAsString(),
           txn->GrantLease(kDecisionsOutlastRemovalS));
  CountChange({}, OwnedAfterRemoval(removed), txn);
}

void RecallDecisions(std::string_view instance_key, InstanceRecord* record, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, RemovedKeyOf(instance_key));
  if (!value.has_value()) return;
  const RemovedInstanceRecord removed = ParseRemoved(*value);
  if (removed.address() != AddressInSpec(*record)) return;
  record->set_set_state(removed.set_state());
  *record->mutable_overrides() = removed.overrides();
  ForgetDecisions(instance_key, txn);
}

bool ForgetDecisions(std::string_view instance_key, TableTxn* txn) {
  const std::string key = RemovedKeyOf(instance_key);
  const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
  if (!value.has_value()) return false;
  ExpireDecisions(key, txn);
  txn->EndLease(value->lease);
  return true;
}

void ExpireDecisions(const std::string& removed_key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, removed_key);
  CAIRN_CHECK(value.has_value()) << "a lease holds decisions that are not there";
  const RemovedInstanceRecord removed = ParseRemoved(*value);
  txn->Delete(Space::kSystem, removed_key);
  CountChange(OwnedAfterRemoval(removed), {}, txn);
}

}  // namespace cairn::storage
