// Which parts of a check need which feature level.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_CHECK_LEVELS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_CHECK_LEVELS_H_

#include "absl/status/status.h"
#include "proto/cairn/v1/registry.pb.h"
#include "storage/ports/level.h"

namespace cairn::server {

// Returns FAILED_PRECONDITION if a check has a part that a build for `level` would ignore. That build would
// then run another check than the one that was registered.
absl::Status CheckLevelOfChecks(const cairn::v1::Instance& instance, storage::Level level);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_CHECK_LEVELS_H_
