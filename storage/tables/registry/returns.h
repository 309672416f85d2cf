// Two rules keep a healthy instance out of use on a suspicion. Neither may leave a service short.
//
// A drain outlasts an unchanged registration, but that can also be a restart which no check has noticed. A
// deployment would then leave one instance after the other drained. So such drains end when they outnumber
// the healthy instances. Flap damping delays a recovery only while another instance is healthy.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_RETURNS_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_RETURNS_H_

#include "storage/ports/tables.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::storage {

// Call it after each change of an instance, when no InstanceChange of its service exists any more.
void ReturnNeededInstances(const InstanceName& changed, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_RETURNS_H_
