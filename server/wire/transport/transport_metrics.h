// The series of /metrics about the network between members.
#ifndef CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_METRICS_H_
#define CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_METRICS_H_

#include "raft/types.h"
#include "server/telemetry/families.h"
#include "server/wire/transport/transport_stats.h"

namespace cairn::server {

void AddTransportMetrics(raft::NodeId self, const TransportStats& stats, MetricFamilies* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_METRICS_H_
