// Converts stored records to the messages that clients get.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_SHOWN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_SHOWN_H_

#include <string>

#include "server/services/config/catalog.h"

namespace cairn::server {

v1::ConfigRelease ShownRelease(Releases& releases, const std::string& name, const internal::ConfigHead& head,
                               const internal::ConfigReleaseRecord& record);
// Has the rejections of all clients, with sealed reasons. Rollouts::Shown() applies a caller's rights.
v1::Rollout ShownRollout(const ConfigCatalog& catalog, const std::string& name,
                         const internal::ConfigHead& head);
v1::ConfigDraft ShownDraft(const std::string& name, const std::string& draft,
                           const internal::ConfigDraftRecord& record, storage::Revision revision);
v1::ConfigRetention ShownRetention(const internal::ConfigHead& head);
v1::ConfigSummary ShownSummary(const ConfigNamespace& name_space);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_SHOWN_H_
