// Describes the changes of configurations for the journal of events.
//
// Thread safety: as TableTxn.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_
#define CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_

#include "proto/internal/config.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// Call this after the command has succeeded. `ended` is the rollout that a publication has aborted, or null.
void NoteConfigChange(const internal::ConfigCommand& command, const internal::ConfigResult& result,
                      const internal::ConfigRolloutRecord* ended, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_
