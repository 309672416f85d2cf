// The end of a namespace. One revision takes away what anybody sees of it, and is small however much there
// was: the head, which stays as a tombstone so that numbers never go back, and the records of its drafts.
// Releases, parts and edits are noted as left over (ConfigLeftover) and go a little at a time, sweep by
// sweep: there may be gigabytes of them.
//
//   deletion ──▶ tombstone (current 0, oldest 0, newest N) + leftover ──sweep──▶ … ──sweep──▶ tombstone
//                    └──publication──▶ release N + 1, whose history begins with it
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_DELETION_H_
#define CAIRN_STORAGE_TABLES_CONFIG_DELETION_H_

#include <cstdint>

#include "proto/errors.h"
#include "proto/internal/config.pb.h"
#include "storage/tables/config/config_tables.h"

namespace cairn::storage {

// Nothing but its numbers is left: all its releases are gone, if they are not swept up yet.
inline bool IsTombstone(const cairn::internal::ConfigHead& head) {
  return head.newest() != 0 && head.oldest() == 0;
}

// … and no draft has been begun since: clients see nothing of the namespace.
inline bool IsGone(const cairn::internal::ConfigHead& head, const ConfigTables& tables) {
  return IsTombstone(head) && tables.DraftNames().empty();
}

// Whether the release is in the history. Others may still be stored.
inline bool Keeps(const cairn::internal::ConfigHead& head, uint64_t number) {
  return head.oldest() != 0 && number >= head.oldest() && number <= head.newest();
}

// kConfigNotFound, kConfigConflict, kConfigRolloutRunning, kConfigHasChildren.
ClientError DeleteNamespace(const cairn::internal::ConfigDeletion& deletion, ConfigTables* tables,
                            cairn::internal::ConfigResult* result);

// One sweep: the edits of one draft, or releases with their parts until config_limits::kSweptParts are
// reached. Nothing is left over: changes nothing.
void Sweep(ConfigTables* tables);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_DELETION_H_
