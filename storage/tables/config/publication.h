// Makes the next release of a namespace.
//
// Retention. History is one run of numbers, oldest … newest; what is dropped is dropped from its old end, and
// never past a release that is in use. When release R goes, the parts that it has and R+1 has not go with it,
// unless a later one has them again (ConfigHead::reused).
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_PUBLICATION_H_
#define CAIRN_STORAGE_TABLES_CONFIG_PUBLICATION_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "proto/errors.h"
#include "proto/internal/config.pb.h"
#include "storage/tables/config/config_tables.h"

namespace cairn::storage {

// kConfigConflict, kConfigRolloutRunning, kConfigReleaseNotFound, kConfigDraftNotFound, kConfigTooLarge,
// kConfigParentNotFound, kConfigCycle, kConfigHistoryFull, kConfigInvalid.
ClientError Publish(const cairn::internal::ConfigPublication& publication,
                    const cairn::internal::ConfigClearance& clearance, int64_t now_ms, ConfigTables* tables,
                    cairn::internal::ConfigResult* result);

// In `head`, which the caller writes: this release is what clients have; its pins count.
void SetCurrent(const cairn::internal::ConfigReleaseRecord& release, ConfigTables* tables,
                cairn::internal::ConfigHead* head);
// … is what a rollout gives to some; nullptr: there is none.
void SetTarget(const cairn::internal::ConfigReleaseRecord* release, ConfigTables* tables,
               cairn::internal::ConfigHead* head);
// The namespace depends on none any more.
void ForgetParents(ConfigTables* tables, cairn::internal::ConfigHead* head);

// What a publication reads. `part` gives the parts of the namespace's current and restored release.
struct PublicationReads {
  std::function<std::optional<cairn::internal::ConfigHead>(const std::string& name_space)> head;
  std::function<std::optional<cairn::internal::ConfigReleaseRecord>(const std::string& name_space,
                                                                    uint64_t number)>
      release;
  std::function<std::shared_ptr<const std::string>(uint64_t id)> part;  // serialized
};
// Returns the release that Publish() would make, and writes nothing. `drafted` has the edits of the
// publication's draft, if it names one. The limit on the history is not checked.
ClientError PreviewPublication(const std::string& name_space,
                               const cairn::internal::ConfigPublication& publication,
                               const cairn::v1::ConfigEdit& drafted, const PublicationReads& reads,
                               cairn::internal::ConfigResult* result);

// Drops from history what `head` no longer keeps.
void DropOld(int64_t now_ms, ConfigTables* tables, cairn::internal::ConfigHead* head);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_PUBLICATION_H_
