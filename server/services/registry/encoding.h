// Answers of the registry as wire bytes, put together from instances that stand encoded already.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_ENCODING_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_ENCODING_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "storage/ports/types.h"

namespace cairn::server {

// Who answers; constant.
struct Answerer {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;

  cairn::v1::RegistryHeader Header(storage::Revision revision, uint64_t age_ms = 0) const;
};

// A serialized DiscoverResponse of the header and `instances` (elements of its field), `more` and `degraded`
// set or not.
std::string EncodeDiscover(const cairn::v1::RegistryHeader& header, std::string_view instances, bool more,
                           bool degraded);

// One change of a watch. `instance` null: it is gone, or matches no more.
struct WatchChange {
  std::string id;
  CatalogInstancePtr instance;
  storage::Revision revision;  // of the change
};

using WireParts = std::vector<std::shared_ptr<const std::string>>;

// The response of a watch to which nothing has happened.
std::shared_ptr<const std::string> EncodeProgress(const cairn::v1::RegistryHeader& header, bool degraded);
// Responses that bring the changes; all but the last say `before` for their revision, the last that of
// `header`.
WireParts EncodeChanges(cairn::v1::RegistryHeader header, storage::Revision before,
                        const ServiceName& service, bool degraded, const std::vector<WatchChange>& changes);
// Responses that bring everything that is selected, at least one; all but the last have no revision.
WireParts EncodeFullState(const cairn::v1::RegistryHeader& header, const CatalogService* service,
                          const InstanceSelector& selector, bool reset);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_ENCODING_H_
