// The findings of `cairn doctor` on rollouts' metrics, protections and emergencies.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_ADMIN_RELEASE_FINDINGS_H_
#define CAIRN_SERVER_API_ADMIN_RELEASE_FINDINGS_H_

#include <cstdint>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/services/config/config.h"

namespace cairn::server {

std::vector<v1::Finding> JudgeReleaseGuards(uint64_t member, const ConfigHealth& config);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_RELEASE_FINDINGS_H_
