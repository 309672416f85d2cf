// What the results of checks do to an instance, and who may report them.
//
// From feature level 3 on, flap_damping.h decides which changes are shown. The quiet times below are the rule
// of levels 1 and 2. A quiet time that runs when the level rises still applies, but none follows it.
//
// A change of what a check has come to is shown at once, and begins a quiet time of a minute:
// a record of its own, attached to a lease. What the instance's checks come to meanwhile is kept there and
// shown when the lease expires, if it still differs: one change a minute at most, and no rule reads a clock.
// The first result of a new check is no flap: it is shown at once and begins none.
//
// A TTL counts as a check, but for its first expiry and the return from it: who really has gone is to be seen
// at once, and so is who is back. It is the return that begins a quiet time, in which the state does not
// follow the TTL; and that goes on from minute to minute until nothing has become of the TTL in one. It is
// the same with the TTLs of single checks (ttl_checks.h).
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_HEALTH_RULES_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_HEALTH_RULES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "proto/errors.h"
#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/registry/instance_change.h"

namespace cairn::storage {

inline constexpr int64_t kQuietSeconds = 60;

// Nothing: there is none yet.
std::optional<cairn::internal::HealthPlan> CurrentHealthPlan(TableTxn* txn);

// kHealthPlanOutdated: its epoch is not the next.
ClientError ApplyHealthPlan(const cairn::internal::HealthPlan& plan, TableTxn* txn);

// kInstanceNotFound (the check too), kInstanceReplaced (of another generation), kHealthPlanOutdated (of
// another epoch), kInstanceInvalid. All change nothing.
ClientError ApplyCheckResult(const cairn::internal::CheckResult& result, TableTxn* txn);

// The checks of a new registration: those that mean what they meant before go on from where they were; where
// the owner says how one is, that counts. False: not all mean the same, and the instance's quiet time is
// over.
bool ReplaceChecks(const cairn::internal::InstanceRegistration& registration, InstanceChange* change,
                   TableTxn* txn);

// Whether the instance is in a quiet time in which what becomes of TTLs is kept back. Notes there that
// something has.
bool KeepsExpiry(const InstanceChange& change, TableTxn* txn);
// `expired` of the record has just been changed and is not yet put. True: in a quiet time, so that the state
// does not follow.
bool KeepExpiryBack(InstanceChange* change, TableTxn* txn);
// An instance whose TTL had run out is back, or a check of its.
void BeginQuietTimeOfExpiry(const InstanceChange& change, TableTxn* txn);

// The lease of a quiet time has expired.
void EndQuietTime(const std::string& quiet_key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_HEALTH_RULES_H_
