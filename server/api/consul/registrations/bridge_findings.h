// What `cairn doctor` and the metrics say about `cairn migrate bridge`, for Consul and for Eureka.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_BRIDGE_FINDINGS_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_BRIDGE_FINDINGS_H_

#include "server/core/kernel/visible.h"
#include "server/services/registry/registry.h"
#include "server/telemetry/families.h"

namespace cairn::v1 {
class DiagnoseResponse;
}  // namespace cairn::v1

namespace cairn::server {

// Warns of each bridge that has stopped before `cairn migrate finish`, or that reports a problem.
void AddBridgeFindings(const InstanceSource& registry, const Visible& visible, v1::DiagnoseResponse* out);
// `registry` is null at a member whose data may be old, which counts no bridge.
void AddBridgeMetrics(const InstanceSource* registry, MetricFamilies* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_BRIDGE_FINDINGS_H_
