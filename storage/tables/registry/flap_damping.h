// Flap damping from feature level 3 on. Every change is shown at once, except the recovery of a check that
// flaps while another instance of its service is healthy. Below level 15, every change of such a check waits.
//
// Each check has a counter of its own, and so has the instance's TTL. A restart that fails three checks is
// therefore not mistaken for flapping. The first change opens a window of one minute: a record attached to a
// lease, so that no rule reads a clock. From the fifth change in a window on, a recovery is held in that
// record. When the window ends, the latest state is shown. If the window had five changes or more, another
// window follows that holds every recovery. A check that keeps flapping thus recovers once a minute.
//
// The first result of a new check is not a change. The owner's reports and registrations are never held.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_FLAP_DAMPING_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_FLAP_DAMPING_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/registry/instance_change.h"

namespace cairn::storage {

inline constexpr int64_t kFlapWindowSeconds = 60;
inline constexpr uint32_t kFlappingChanges = 5;
// Stands for the instance's own TTL where a check id is expected.
inline constexpr std::string_view kInstanceTtl;

// True if these rules apply to the instance. Otherwise the quiet times of quiet_time.h apply: below level
// 3, and until a quiet time from before the rise has ended.
bool CountsFlaps(const InstanceChange& change, TableTxn* txn);

// Counts the expiry of a TTL, or the return from it. Returns true if an expiry is to be held.
bool CountTtlChange(const InstanceChange& change, std::string_view check, TableTxn* txn);

// Counts the expiry of the instance's own TTL, or the return from it. Call it after changing `expired` and
// before writing the record.
void CountInstanceTtlChange(InstanceChange* change, TableTxn* txn);

// Shows or holds the result of a check that the members run. `check` points into the record of `change`.
void ShowOrHoldResult(const cairn::internal::CheckResult& result, cairn::internal::CheckRecord* check,
                      InstanceChange* change, TableTxn* txn);

// Returns the latest result of a check that the members run, whether it is shown or held.
cairn::v1::InstanceState LatestResult(const InstanceChange& change, const cairn::internal::CheckRecord& check,
                                      TableTxn* txn);

// Shows what is held of the instances whose keys have this prefix. Their windows go on.
void ShowDelayedRecoveries(std::string instance_prefix, TableTxn* txn);

// The lease of a window has expired.
void EndFlapWindow(const std::string& flap_key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_FLAP_DAMPING_H_
