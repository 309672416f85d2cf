#include "storage/tables/registry/flap_damping.h"

#include <optional>
#include <utility>

#include "common/check.h"
#include "storage/ports/old_rules.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/service_floor.h"
#include "storage/tables/registry/ttl_checks.h"

namespace cairn::storage {

using cairn::internal::CheckRecord;
using cairn::internal::FlapRecord;

namespace {

struct FlapWindow {
  std::string key;
  FlapRecord record;
  int64_t lease = 0;  // 0: no window is open
};

FlapWindow ReadWindow(std::string key, TableTxn* txn) {
  FlapWindow window;
  window.key = std::move(key);
  if (const std::optional<TableValue> value = txn->Get(Space::kSystem, window.key)) {
    CAIRN_CHECK(window.record.ParseFromString(*value->bytes)) << "a stored count of changes does not parse";
    window.lease = value->lease;
  }
  return window;
}

void WriteWindow(const FlapWindow& window, TableTxn* txn) {
  const int64_t lease = window.lease != 0 ? window.lease : txn->GrantLease(kFlapWindowSeconds);
  txn->Put(Space::kSystem, window.key, window.record.SerializeAsString(), lease);
}

// Returns true if the check flaps.
bool CountFlap(FlapRecord* record) {
  record->set_changes(record->changes() + 1);
  return record->follows_flapping() || record->changes() >= kFlappingChanges;
}

bool HoldsFailures(const TableTxn& txn) { return txn.level() < Level::kSafeChoices; }

bool CountFlapOfTtl(const InstanceChange& change, std::string_view check, TableTxn* txn) {
  FlapWindow window = ReadWindow(FlapKeyOf(change.key(), check), txn);
  const bool flaps = CountFlap(&window.record);
  WriteWindow(window, txn);
  return flaps;
}

// Returns false if no other instance of the service is healthy. `is_healthy` is about this one, as stored.
bool DelayRecovery(const InstanceChange& change, bool is_healthy, TableTxn* txn) {
  InstanceName name;
  CAIRN_CHECK(ParseInstanceKey(change.key(), &name)) << "no key of an instance";
  if (CountOfService(name, txn).healthy() <= (is_healthy ? 1U : 0U)) return false;
  SetDelaysRecovery(name, /*delays=*/true, txn);
  return true;
}

void DropHeldResult(FlapRecord* record) {
  record->clear_held_state();
  record->clear_held_note();
  record->clear_held_port_closed();
}

cairn::v1::InstanceState LatestIn(const FlapRecord& record, const CheckRecord& check) {
  return record.held_state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED ? check.state() : record.held_state();
}

// Returns true if that changes the instance's record.
bool ShowHeldChange(const FlapWindow& window, cairn::internal::InstanceRecord* instance) {
  const std::string_view id = CheckIdOfKey(window.key);
  if (id == kInstanceTtl) {
    const bool was_held = instance->expiry_kept_back();
    instance->set_expiry_kept_back(false);
    return was_held;
  }
  for (CheckRecord& check : *instance->mutable_checks()) {
    if (check.id() != id) continue;
    if (check.ttl_s() != 0) return ShowTtlCheck(&check);
    if (LatestIn(window.record, check) == check.state()) return false;
    check.set_state(window.record.held_state());
    check.set_note(window.record.held_note());
    check.set_port_closed(window.record.held_port_closed());
    return true;
  }
  return false;
}

// A check that is critical already has found its port closed. That is no change of state, so it is no flap.
void NoteClosedPort(const std::string& note, FlapWindow window, CheckRecord* check, InstanceChange* change,
                    TableTxn* txn) {
  constexpr auto kFailed = cairn::v1::INSTANCE_STATE_CRITICAL;
  if (window.record.held_state() == kFailed && !window.record.held_port_closed()) {
    window.record.set_held_port_closed(true);
    window.record.set_held_note(note);
    WriteWindow(window, txn);
  }
  if (check->state() != kFailed || check->port_closed()) return;
  check->set_port_closed(true);
  check->set_note(note);
  change->Put();
}

}  // namespace

bool CountsFlaps(const InstanceChange& change, TableTxn* txn) {
  return !old_rules::HasQuietTimes(txn->level()) &&
         !txn->Get(Space::kSystem, QuietKeyOfInstance(change.key())).has_value();
}

bool CountTtlChange(const InstanceChange& change, std::string_view check, TableTxn* txn) {
  return CountFlapOfTtl(change, check, txn) && HoldsFailures(*txn);
}

void CountInstanceTtlChange(InstanceChange* change, TableTxn* txn) {
  cairn::internal::InstanceRecord& record = change->record();
  const bool flaps = CountFlapOfTtl(*change, kInstanceTtl, txn);
  if (HoldsFailures(*txn)) return record.set_expiry_kept_back(record.expiry_kept_back() != flaps);
  const bool recovers = !record.expired() && !record.expiry_kept_back();
  record.set_expiry_kept_back(flaps && recovers && DelayRecovery(*change, /*is_healthy=*/false, txn));
}

void ShowOrHoldResult(const cairn::internal::CheckResult& result, CheckRecord* check, InstanceChange* change,
                      TableTxn* txn) {
  FlapWindow window = ReadWindow(FlapKeyOf(change->key(), check->id()), txn);
  if (LatestIn(window.record, *check) == result.state()) {
    if (result.port_closed()) NoteClosedPort(result.note(), std::move(window), check, change, txn);
    return;
  }
  change->CountCriticalTime(*check, result.state());
  if (check->state() != cairn::v1::INSTANCE_STATE_STARTING) {
    bool is_held = CountFlap(&window.record);
    if (!HoldsFailures(*txn)) {
      is_held = is_held && IsWorse(check->state(), result.state()) &&
                DelayRecovery(*change, CountsAsHealthy(change->record()), txn);
      DropHeldResult(&window.record);
    }
    if (is_held) {
      window.record.set_held_state(result.state());
      window.record.set_held_note(result.note());
      window.record.set_held_port_closed(result.port_closed());
    }
    WriteWindow(window, txn);
    const bool is_shown = check->state() == result.state() && (check->port_closed() || !result.port_closed());
    if (is_held || (is_shown && !HoldsFailures(*txn))) return;
  }
  check->set_state(result.state());
  check->set_note(result.note());
  check->set_port_closed(result.port_closed());
  change->Put();
}

cairn::v1::InstanceState LatestResult(const InstanceChange& change, const CheckRecord& check, TableTxn* txn) {
  return LatestIn(ReadWindow(FlapKeyOf(change.key(), check.id()), txn).record, check);
}

void ShowDelayedRecoveries(std::string instance_prefix, TableTxn* txn) {
  instance_prefix[0] = kFlapTable;
  txn->ChangeEach(Space::kSystem, instance_prefix, [txn](const std::string& flap_key) {
    FlapWindow window = ReadWindow(flap_key, txn);
    if (!window.record.follows_flapping() && window.record.changes() < kFlappingChanges) return;
    InstanceChange change(InstanceKeyOfCheck(flap_key), txn);
    if (!ShowHeldChange(window, &change.record())) return;
    change.Put();
    DropHeldResult(&window.record);
    WriteWindow(window, txn);
  });
}

void EndFlapWindow(const std::string& flap_key, TableTxn* txn) {
  const FlapWindow ended = ReadWindow(flap_key, txn);
  CAIRN_CHECK(ended.lease != 0) << "a lease holds a count of changes that is not there";
  InstanceChange change(InstanceKeyOfCheck(flap_key), txn);
  CAIRN_CHECK(change.found()) << "an instance left a count of changes behind";
  if (ShowHeldChange(ended, &change.record())) change.Put();
  if (ended.record.changes() < kFlappingChanges) {
    txn->Delete(Space::kSystem, flap_key);
    return;
  }
  FlapWindow next;
  next.key = flap_key;
  next.record.set_follows_flapping(true);
  WriteWindow(next, txn);
}

}  // namespace cairn::storage
