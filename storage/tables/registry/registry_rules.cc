#include "storage/tables/registry/registry_rules.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <string_view>

#include "common/check.h"
#include "storage/ports/old_rules.h"
#include "storage/tables/registry/flap_damping.h"
#include "storage/tables/registry/health_rules.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/last_resort.h"
#include "storage/tables/registry/overrides.h"
#include "storage/tables/registry/quiet_time.h"
#include "storage/tables/registry/returns.h"
#include "storage/tables/registry/service_floor.h"
#include "storage/tables/registry/ttl_checks.h"

namespace cairn::storage {

namespace {

using cairn::internal::InstanceKey;
using cairn::internal::InstanceRecord;
using cairn::internal::RegistryCommand;
using cairn::internal::RegistryResult;
using cairn::v1::InstanceState;

constexpr uint32_t kRemoveAfterTtls = 3;
// While failures of a service are held back its instances stay, for this long: what is really gone must go.
constexpr uint32_t kMostPutOffS = 86'400;
// … and each time for as long as they have so far, but for no longer than this: each is a revision, and an
// event for all who watch.
constexpr uint32_t LongestPutOffS(Level level) { return old_rules::PutsOffRemovalsLong(level) ? 600 : 60; }

bool IsName(std::string_view name) { return !name.empty() && name.find('\0') == std::string_view::npos; }
// The APIs say what is wrong with a name. Here it is only kept from being mistaken for another.
bool HasNames(const InstanceKey& key) {
  return IsName(key.namespace_()) && IsName(key.service()) && IsName(key.id());
}

// What an instance may say of itself, or be set to by hand.
bool IsOwnState(InstanceState state) {
  return state >= cairn::v1::INSTANCE_STATE_STARTING && state <= cairn::v1::INSTANCE_STATE_CRITICAL;
}
bool IsOwnStateOrNone(InstanceState state) {
  return state == cairn::v1::INSTANCE_STATE_UNSPECIFIED || IsOwnState(state);
}

uint32_t RemoveAfter(const cairn::internal::InstanceRegistration& command) {
  if (command.remove_after_s() != 0) return command.remove_after_s();
  constexpr uint32_t kMost = std::numeric_limits<uint32_t>::max();
  return command.ttl_s() > kMost / kRemoveAfterTtls ? kMost : command.ttl_s() * kRemoveAfterTtls;
}

std::string RecordKey(const InstanceKey& key) {
  return InstanceKeyOf({key.namespace_(), key.service(), key.id()});
}

// Counts each TTL that had run out in `before` and that a registration has started again.
void CountReturns(const InstanceRecord& before, const InstanceChange& change, TableTxn* txn) {
  if (before.expired() && change.record().ttl_s() != 0) CountTtlChange(change, kInstanceTtl, txn);
  for (const cairn::internal::CheckRecord& former : before.checks()) {
    if (!HasRunOut(former)) continue;
    for (const cairn::internal::CheckRecord& check : change.record().checks()) {
      if (check.id() == former.id() && check.lease() != 0) CountTtlChange(change, check.id(), txn);
    }
  }
}

ClientError Register(const cairn::internal::InstanceRegistration& command, std::string_view user,
                     TableTxn* txn, RegistryResult* result) {
  if (!IsOwnStateOrNone(command.state())) return ClientError::kInstanceInvalid;
  InstanceChange change(RecordKey(command.key()), txn);
  if (command.if_unchanged()) {
    const ClientError error = change.CheckUnchanged(command.key().generation());
    if (error != ClientError::kOk) return error;
  }
  InstanceRecord& record = change.record();
  const int64_t former_generation = record.generation();
  if (!change.found()) record.set_create_revision(txn->revision().value());
  // Greater than that of any earlier life of the id, also of one that was removed since: what is late of
  // those never meets a record.
  record.set_generation(txn->revision().value());
  record.set_owner(OwnerFor(user, *txn));
  // Commands from below level 14 have no time, so both fields stay 0 there.
  if (record.create_revision() == former_generation) record.set_first_registered_ms(record.registered_ms());
  record.set_registered_ms(command.time_ms());
  record.set_spec(command.spec());
  record.set_is_of_agent(command.is_of_agent());
  record.set_ttl_s(command.ttl_s());
  record.set_remove_after_s(command.ttl_s() == 0 ? 0 : RemoveAfter(command));
  record.set_reported(command.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED
                          ? cairn::v1::INSTANCE_STATE_PASSING
                          : command.state());
  const bool had_run_out = HasRunOut(record);
  const InstanceRecord before = had_run_out ? record : InstanceRecord();
  record.set_expired(false);
  record.set_expiry_kept_back(false);
  change.found() ? EndDecisions(command, &record) : RecallDecisions(change.key(), &record, txn);
  if (!HasOldDecision(record)) record.clear_note();
  record.set_put_off_s(0);
  const bool same_checks = ReplaceChecks(command, &change, txn);
  change.PutWithLease(command.ttl_s());
  const bool has_ttl = command.ttl_s() > 0 || HasTtlChecks(record);
  if (had_run_out && CountsFlaps(change, txn)) {
    CountReturns(before, change, txn);
  } else if (had_run_out && !HasRunOut(record) && same_checks && has_ttl) {
    BeginQuietTimeOfExpiry(change, txn);
  }
  change.Describe(result);
  return ClientError::kOk;
}

// As in Consul, a maintenance ends with the service.
void EndMaintenance(InstanceRecord* record) {
  if (record->has_overrides()) record->mutable_overrides()->clear_maintenance();
}

ClientError Deregister(const cairn::internal::InstanceRemoval& command, TableTxn* txn,
                       RegistryResult* result) {
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  if (error != ClientError::kOk) return error;
  const bool is_by_consul = command.origin() == internal::ORIGIN_CONSUL;
  if (is_by_consul) EndMaintenance(&change.record());
  change.Delete(is_by_consul ? internal::REMOVAL_CAUSE_OTHER : internal::REMOVAL_CAUSE_OPERATOR);
  if (result != nullptr) result->set_generation(change.record().generation());
  return ClientError::kOk;
}

ClientError Drain(const cairn::internal::InstanceDrain& command, std::string_view user, TableTxn* txn,
                  RegistryResult* result) {
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  if (error != ClientError::kOk) return error;
  if (Decide(command, user, &change.record())) change.Put();
  change.Describe(result);
  return ClientError::kOk;
}

ClientError SetStatus(const cairn::internal::InstanceStatus& command, std::string_view user, TableTxn* txn,
                      RegistryResult* result) {
  if (!IsOwnStateOrNone(command.state())) return ClientError::kInstanceInvalid;
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  const bool forgets = command.origin() == internal::ORIGIN_CAIRN &&
                       command.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED &&
                       error != ClientError::kInstanceReplaced && ForgetDecisions(change.key(), txn);
  if (error != ClientError::kOk) return forgets ? ClientError::kOk : error;
  if (Decide(command, user, &change.record())) change.Put();
  change.Describe(result);
  return ClientError::kOk;
}

ClientError EditSpec(const cairn::internal::InstanceEdit& command, std::string_view user, TableTxn* txn,
                     RegistryResult* result) {
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  if (error != ClientError::kOk) return error;
  if (change.mod_revision().value() != command.mod_revision()) return ClientError::kInstanceReplaced;
  if (Decide(command, user, &change.record())) change.Put();
  change.Describe(result);
  return ClientError::kOk;
}

ClientError Report(const cairn::internal::InstanceReport& command, TableTxn* txn, RegistryResult* result) {
  if (!IsOwnStateOrNone(command.state())) return ClientError::kInstanceInvalid;
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  if (error != ClientError::kOk) return error;
  if (!command.check().empty()) return ReportTtlCheck(command, &change, txn, result);
  InstanceRecord& record = change.record();
  const bool other_state =
      command.state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED && command.state() != record.reported();
  if (other_state) {
    record.set_reported(command.state());
    if (!HasOldDecision(record)) record.set_note(command.note());
  }
  if (record.expired()) {
    record.set_expired(false);
    record.set_put_off_s(0);
    const bool counts_flaps = CountsFlaps(change, txn);
    if (counts_flaps) CountInstanceTtlChange(&change, txn);
    const bool begins_quiet_time = !counts_flaps && !KeepExpiryBack(&change, txn);
    change.PutWithLease(record.ttl_s());
    if (begins_quiet_time) BeginQuietTimeOfExpiry(change, txn);
  } else if (other_state) {
    change.Put();
  }
  change.Describe(result);
  return ClientError::kOk;
}

ClientError MarkHost(const cairn::internal::HostMark& command, TableTxn* txn) {
  InstanceChange change(RecordKey(command.key()), txn);
  const ClientError error = change.Check(command.key().generation());
  if (error != ClientError::kOk || change.record().host_is_out() == command.is_out()) return error;
  change.record().set_host_is_out(command.is_out());
  change.Put();
  return ClientError::kOk;
}

ClientError EndLastResort(const InstanceKey& key, TableTxn* txn) {
  InstanceChange change(RecordKey(key), txn);
  const ClientError error = change.Check(key.generation());
  if (error != ClientError::kOk || !FindFailure(change.key(), txn).has_value()) return error;
  ForgetFailure(change.key(), txn);
  if (change.record().held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED) change.Put();
  return ClientError::kOk;
}

// Whether an instance whose time is over stays for the moment, and for how long more: if those that fell
// first went, the rest would be too few for the floor, and would be shown as failed.
uint32_t PutOff(const std::string& instance_key, uint32_t remove_after_s, uint32_t put_off_s, TableTxn* txn) {
  if (put_off_s >= kMostPutOffS || !ServiceFloor(instance_key, txn).Holds()) return 0;
  const uint32_t more = std::max(remove_after_s, std::min(put_off_s, LongestPutOffS(txn->level())));
  return std::min(more, kMostPutOffS - put_off_s);
}

// A check has been critical for the whole of its time.
void EndCriticalTime(const std::string& critical_key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, critical_key);
  CAIRN_CHECK(value.has_value()) << "a lease holds the time of a critical check that is not there";
  cairn::internal::CriticalRecord critical;
  CAIRN_CHECK(critical.ParseFromString(*value->bytes)) << "the stored time of a check does not parse";
  InstanceChange change(InstanceKeyOfCheck(critical_key), txn);
  CAIRN_CHECK(change.found()) << "an instance left the time of a critical check behind";
  uint32_t more = 0;
  for (const cairn::internal::CheckRecord& check : change.record().checks()) {
    if (CriticalKeyOf(change.key(), check.id()) != critical_key) continue;
    more = PutOff(change.key(), check.remove_after_s(), critical.put_off_s(), txn);
  }
  if (more == 0) {
    txn->Delete(Space::kSystem, critical_key);
    EndMaintenance(&change.record());
    return change.Delete(internal::REMOVAL_CAUSE_CRITICAL_CHECK);
  }
  critical.set_put_off_s(critical.put_off_s() + more);
  txn->Put(Space::kSystem, critical_key, critical.SerializeAsString(), txn->GrantLease(more));
}

ClientError ApplyToInstance(const RegistryCommand& command, const InstanceKey& key, std::string_view user,
                            TableTxn* txn, RegistryResult* result) {
  switch (command.change_case()) {
    case RegistryCommand::kRegister:
      return Register(command.register_(), user, txn, result);
    case RegistryCommand::kDeregister:
      return Deregister(command.deregister(), txn, result);
    case RegistryCommand::kDrain:
      return Drain(command.drain(), user, txn, result);
    case RegistryCommand::kSetStatus:
      return SetStatus(command.set_status(), user, txn, result);
    case RegistryCommand::kEdit:
      return EditSpec(command.edit(), user, txn, result);
    case RegistryCommand::kReport:
      return Report(command.report(), txn, result);
    case RegistryCommand::kCheckResult:
      return ApplyCheckResult(command.check_result(), txn);
    case RegistryCommand::kExpectFailures:
      ServiceFloor(RecordKey(key), txn)
          .Expect(internal::ServiceCount::FAILURES, command.expect_failures().seconds());
      break;
    case RegistryCommand::kAddressTaken:
      return EndLastResort(key, txn);
    case RegistryCommand::kHostMark:
      return MarkHost(command.host_mark(), txn);
    case RegistryCommand::kHealthPlan:
    case RegistryCommand::kSteps:
    case RegistryCommand::CHANGE_NOT_SET:
      break;
  }
  return ClientError::kOk;
}

void ExpireRecord(const std::string& key, TableTxn* txn) {
  if (key[0] == kRemovedTable) return ExpireDecisions(key, txn);
  if (key[0] == kQuietTable) return EndQuietTime(key, txn);
  if (key[0] == kFlapTable) return EndFlapWindow(key, txn);
  if (key[0] == kLastResortTable) return ExpireFailure(key, txn);
  if (key[0] == kServiceCountTable) return ServiceFloor::EndSlowRelease(key, txn);
  if (key[0] == kCriticalTable) return EndCriticalTime(key, txn);
  if (key[0] == kTtlCheckTable) return ExpireTtlCheck(key, txn);
  InstanceChange change(key, txn);
  CAIRN_CHECK(change.found()) << "a lease holds a record that is not there";
  InstanceRecord& record = change.record();
  if (!record.expired()) {
    record.set_expired(true);
    if (CountsFlaps(change, txn)) {
      CountInstanceTtlChange(&change, txn);
    } else {
      KeepExpiryBack(&change, txn);
    }
    change.PutAfterExpiry(record.remove_after_s());
    return;
  }
  const uint32_t more = PutOff(key, record.remove_after_s(), record.put_off_s(), txn);
  if (more == 0) {
    change.DeleteAfterExpiry();
    return;
  }
  record.set_put_off_s(record.put_off_s() + more);
  change.PutAfterExpiry(more);
}

ClientError ApplySteps(const cairn::internal::RegistrySteps& command, std::string_view user, TableTxn* txn) {
  std::set<std::string> checked;
  for (const RegistryCommand& step : command.steps()) {
    const InstanceKey* key = InstanceNamedBy(step);
    if (key == nullptr || !HasNames(*key)) return ClientError::kInstanceInvalid;
    if (!checked.insert(RecordKey(*key)).second) continue;
    const InstanceChange stored(RecordKey(*key), txn);
    const ClientError error =
        step.has_register_() ? stored.CheckUnchanged(key->generation()) : stored.Check(key->generation());
    if (error != ClientError::kOk) return error;
  }
  for (const RegistryCommand& step : command.steps()) {
    txn->EndRevision();  // Each registration needs a generation of its own.
    ApplyRegistryCommand(step, txn, nullptr, user);
  }
  return ClientError::kOk;
}

}  // namespace

const InstanceKey* InstanceNamedBy(const RegistryCommand& command) {
  switch (command.change_case()) {
    case RegistryCommand::kRegister:
      return &command.register_().key();
    case RegistryCommand::kDeregister:
      return &command.deregister().key();
    case RegistryCommand::kDrain:
      return &command.drain().key();
    case RegistryCommand::kSetStatus:
      return &command.set_status().key();
    case RegistryCommand::kEdit:
      return &command.edit().key();
    case RegistryCommand::kReport:
      return &command.report().key();
    case RegistryCommand::kCheckResult:
      return &command.check_result().key();
    case RegistryCommand::kExpectFailures:
      return &command.expect_failures().key();
    case RegistryCommand::kAddressTaken:
      return &command.address_taken();
    case RegistryCommand::kHostMark:
      return &command.host_mark().key();
    case RegistryCommand::kHealthPlan:
    case RegistryCommand::kSteps:
    case RegistryCommand::CHANGE_NOT_SET:
      break;
  }
  return nullptr;
}

ClientError ApplyRegistryCommand(const RegistryCommand& command, TableTxn* txn, RegistryResult* result,
                                 std::string_view user) {
  if (command.has_health_plan()) return ApplyHealthPlan(command.health_plan(), txn);
  if (command.has_steps()) return ApplySteps(command.steps(), user, txn);
  const InstanceKey* key = InstanceNamedBy(command);
  CAIRN_CHECK(key != nullptr) << "a command of the registry is of an unknown kind";
  if (!HasNames(*key)) return ClientError::kInstanceInvalid;
  const ClientError error = ApplyToInstance(command, *key, user, txn, result);
  if (error == ClientError::kOk) ReturnNeededInstances({key->namespace_(), key->service(), key->id()}, txn);
  return error;
}

void ExpireInstances(std::span<const std::string> keys, TableTxn* txn) {
  for (const std::string& key : keys) {
    ExpireRecord(key, txn);
    const std::string instance_key = InstanceKeyOfLeased(key);
    if (InstanceName name; ParseInstanceKey(instance_key, &name)) ReturnNeededInstances(name, txn);
  }
}

void NeedsOf(const internal::RegistryCommand& command, NeedVisitor visit) {
  for (const RegistryCommand& step : command.steps().steps()) NeedsOf(step, visit);
  if (command.has_steps()) return;
  const InstanceKey* key = InstanceNamedBy(command);
  if (key == nullptr || command.has_check_result() || command.has_expect_failures() ||
      command.has_address_taken() || command.has_host_mark())
    return visit({Need::Kind::kEverything});
  visit(Need::Service(internal::SERVICE_WRITE, key->namespace_(), key->service()));
}

// Only registrations and edits take space. A member with a full disk must still drain and remove instances.
uint64_t SpaceCost(const internal::RegistryCommand& command) {
  if (command.has_edit()) return kPutOverhead + command.edit().spec().size() + command.edit().fields().size();
  uint64_t of_steps = 0;
  for (const RegistryCommand& step : command.steps().steps()) of_steps += SpaceCost(step);
  if (!command.has_register_()) return of_steps;
  const internal::InstanceRegistration& registration = command.register_();
  const internal::InstanceKey& key = registration.key();
  return kPutOverhead + kLeaseOverhead + key.namespace_().size() + key.service().size() + key.id().size() +
         registration.spec().size();
}

}  // namespace cairn::storage
