// Judges the steps of docs/operation/production.md that a member can see, for `cairn doctor --production`.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_PRODUCTION_STEPS_H_
#define CAIRN_SERVER_API_ADMIN_PRODUCTION_STEPS_H_

#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/api/shared/protocol.h"

namespace cairn::server {

// Returns DiagnoseResponse::production.
std::vector<v1::Finding> JudgeProductionSteps(const ApiContext& context);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_PRODUCTION_STEPS_H_
