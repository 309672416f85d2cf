// What a change by etcd's v2 keys API does: a pure function of the records, so that all members agree. A
// change that v2 refuses changes nothing.
//
// The tree that v2 shows is made of the keys of etcd's space that IsV2Path: a file for each, a directory for
// each proper prefix at a slash and for each mark in the system space. Where a key of v3 is both, it is a
// file; what is below it can be read and changed by its own path.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_V2KEYS_V2_RULES_H_
#define CAIRN_STORAGE_TABLES_V2KEYS_V2_RULES_H_

#include <span>
#include <string>
#include <string_view>

#include "proto/internal/command.pb.h"
#include "proto/internal/v2keys.pb.h"
#include "storage/ports/need.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// Numbers of errors, as v2's clients know them.
inline constexpr int kV2KeyNotFound = 100;
inline constexpr int kV2CompareFailed = 101;
inline constexpr int kV2NotFile = 102;
inline constexpr int kV2NotDirectory = 104;
inline constexpr int kV2KeyExists = 105;
inline constexpr int kV2RootReadOnly = 107;
inline constexpr int kV2DirectoryNotEmpty = 108;
inline constexpr int kV2InvalidField = 209;

void ApplyV2Command(const cairn::internal::V2Command& command, TableTxn* txn,
                    cairn::internal::V2Result* result);

// The lease to which these records of the table were attached has ended by expiry; keys of etcd's space that
// were attached to it are gone already.
void ExpireV2Records(std::span<const std::string> keys, TableTxn* txn);

// A path of etcd's v2 API, with all keys below it.
struct V2PathUse {
  std::string_view path;
  bool writes;
};
void NeedsOf(const V2PathUse& use, NeedVisitor visit);

// TableCommand describes both functions.
void NeedsOf(const internal::V2Command& command, NeedVisitor visit);
uint64_t SpaceCost(const internal::V2Command& command);

// Returns the command for the log.
internal::Command CommandOf(const internal::V2Command& part);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_V2KEYS_V2_RULES_H_
