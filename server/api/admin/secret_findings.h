// What one member tells `cairn doctor` about its keys for secrets.
//
// Thread safety: a pure function.

#ifndef CAIRN_SERVER_API_ADMIN_SECRET_FINDINGS_H_
#define CAIRN_SERVER_API_ADMIN_SECRET_FINDINGS_H_

#include <cstdint>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/services/config/config.h"

namespace cairn::server {

std::vector<v1::Finding> JudgeSecretKeys(uint64_t member, const ConfigHealth& health);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_SECRET_FINDINGS_H_
