// What `cairn doctor` says about the health checks that one member runs.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_CHECK_FINDINGS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_CHECK_FINDINGS_H_

#include <string>

#include "proto/cairn/v1/admin.pb.h"
#include "server/services/health/health_service.h"

namespace cairn::server {

void AddCheckFindings(const std::string& member_name, raft::NodeId member, const HealthCheckStats& stats,
                      v1::DiagnoseResponse* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_CHECK_FINDINGS_H_
