// Consul's sessions: how they begin, and what becomes of the keys that they hold when they end.
//
//   create ──▶ lives: a lease of its TTL, if it has one; renewals renew the lease
//                │
//                ├── destroyed                          ─┐
//                ├── the lease expires                   ├─▶ its keys are released or deleted (behavior)
//                └── a check of its turns critical, or  ─┘   and cannot be locked while the lock-delay,
//                    the instance drains or goes             a lease of its own, lasts
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONSUL_SESSION_RULES_H_
#define CAIRN_STORAGE_TABLES_CONSUL_SESSION_RULES_H_

#include <span>
#include <string>
#include <string_view>

#include "proto/internal/consul.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/shared/holdings.h"

namespace cairn::storage {

Holdings HoldingsOf(const cairn::internal::ConsulSession& session);

// An error in the result: one of its checks is not there, or critical.
cairn::internal::ConsulResult CreateConsulSession(const cairn::internal::ConsulSessionCreation& request,
                                                  std::string_view creator, TableTxn* txn);

// True if a session has ended with this lock, and its delay still lasts.
bool HasLockDelay(std::string_view key, TableTxn* txn);

// Does nothing where there is none.
void EndConsulSession(std::string_view id, TableTxn* txn);

// The instance with this key has changed, or gone: ends the sessions that stand on a check of it which is
// critical now or not there any more. Its other checks end none.
void OnInstanceChanged(std::string_view instance_key, TableTxn* txn);

// The lease to which these records of Consul's tables are attached has ended by expiry.
void ExpireConsulRecords(std::span<const std::string> keys, TableTxn* txn);

// Releases up to da54308 gave a session a lease of only one TTL. Returns the seconds that this session lacks.
int64_t GraceOfConsulSessionS(const TableValue& value);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONSUL_SESSION_RULES_H_
