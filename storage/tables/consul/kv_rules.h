// What the operations of Consul's key-value store do, one transaction at a time.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONSUL_KV_RULES_H_
#define CAIRN_STORAGE_TABLES_CONSUL_KV_RULES_H_

#include <cstddef>

#include "proto/internal/consul.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// Keys that one get-tree or delete-tree may meet; beyond it the operation fails.
inline constexpr size_t kMaxConsulTree = 10'000;
// Of keys and values that one transaction may read: every member puts them together when it applies it.
inline constexpr size_t kMaxConsulReadBytes = 8 << 20;

// Errors are in the result, by operation; then nothing is changed.
cairn::internal::ConsulResult ApplyConsulTxn(const cairn::internal::ConsulTxn& request, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONSUL_KV_RULES_H_
