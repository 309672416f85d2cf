// Describes the changes of configurations for the journal of events.
//
// Thread safety: as TableTxn.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_
#define CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_

#include "proto/internal/config.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

struct BeforeConfigChange {
  const internal::ConfigRolloutRecord* rollout = nullptr;  // only if a publication aborts it
  bool draft_has_waited = false;                           // as AwaitsReview() said
};

// Call this after the command has succeeded. A `draft.waiting` holds only if a protection demands a review.
void NoteConfigChange(const internal::ConfigCommand& command, const internal::ConfigResult& result,
                      const BeforeConfigChange& before, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_NOTES_H_
