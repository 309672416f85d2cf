// Checks that the instance's owner reports, each with a time to live of its own: an empty record attached to
// a lease, which every heartbeat that names the check renews.
//
// What the owner says of one is shown at once, and so is that its TTL has run out. Below level 15,
// that waits if the TTL flaps (flap_damping.h). Whether it has run out is to be seen from the
// record alone: it has a TTL and no lease then.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_TTL_CHECKS_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_TTL_CHECKS_H_

#include <string>

#include "proto/errors.h"
#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/registry/instance_change.h"

namespace cairn::storage {

bool HasTtlChecks(const cairn::internal::InstanceRecord& record);

// What the check has come to, whether or not that is shown.
cairn::v1::InstanceState StateOfTtlCheck(const cairn::internal::CheckRecord& check);
// False: it is shown already.
bool ShowTtlCheck(cairn::internal::CheckRecord* check);

// Of a new registration; `former` is what it goes on from (nullptr: it is new). Its TTL begins anew, unless
// that has run out and the owner says nothing else.
void TakeOverTtlCheck(const cairn::internal::CheckRecord* former, cairn::internal::CheckRecord* check,
                      InstanceChange* change);

// `report` names a check of the instance. kInstanceNotFound: it has none such; kInstanceInvalid: no state is
// given. Both change nothing.
ClientError ReportTtlCheck(const cairn::internal::InstanceReport& report, InstanceChange* change,
                           TableTxn* txn, cairn::internal::RegistryResult* result);

// The lease of the check's TTL has expired.
void ExpireTtlCheck(const std::string& ttl_key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_TTL_CHECKS_H_
