// The log's part of protections. A member decides whether a change may pass, and the log only makes sure that
// the member has read the protections and parents that are in force.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_PROTECTION_H_
#define CAIRN_STORAGE_TABLES_CONFIG_PROTECTION_H_

#include "proto/errors.h"
#include "proto/internal/config.pb.h"
#include "storage/tables/config/config_tables.h"

namespace cairn::storage {

// kConfigTooManyProtections.
ClientError Protect(const v1::ConfigProtection& protection, ConfigTables* tables);
// kConfigProtectionNotFound.
ClientError Unprotect(ConfigTables* tables);

bool HasOutdatedClearance(const internal::ConfigCommand& command, const ConfigTables& tables);
// Adds the marks of the clearance to those that the release has.
void MarkRelease(const internal::ConfigClearance& clearance, internal::ConfigReleaseRecord* release);
// Call it after the command has succeeded. It marks a promoted release, and remembers an emergency.
void RecordClearance(const internal::ConfigCommand& command, const internal::ConfigResult& result,
                     ConfigTables* tables);

bool HasEditor(const internal::ConfigEditors& editors, const internal::ConfigPerson& person);
// False if it was turned down, or if its editors are unknown, because nobody can release it then.
bool AwaitsReview(const internal::ConfigDraftRecord& draft);
// Gives `next` the editors that the draft has after `edit`. `former` is null for a new draft.
void SetEditors(const internal::ConfigDraftEdit& edit, const internal::ConfigDraftRecord* former,
                internal::ConfigDraftRecord* next);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_PROTECTION_H_
