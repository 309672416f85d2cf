#include "server/wire/transport/transport_metrics.h"

#include "server/wire/transport/identity.h"

namespace cairn::server {

void AddTransportMetrics(raft::NodeId self, const TransportStats& stats, MetricFamilies* out) {
  // A family's series stand together.
  const auto counters = [&](const char* name, const char* help, const char* label,
                            uint64_t PeerTraffic::* field) {
    for (const auto& [id, traffic] : stats.peers) {
      out->Counter(name, help, traffic.*field, {{label, FormatEtcdId(id.value())}});
    }
  };
  counters("etcd_network_peer_sent_bytes_total", "Bytes sent to a member.", "To", &PeerTraffic::sent_bytes);
  counters("etcd_network_peer_received_bytes_total", "Bytes received from a member.", "From",
           &PeerTraffic::received_bytes);
  counters("etcd_network_peer_sent_failures_total", "Batches of messages that could not be sent to a member.",
           "To", &PeerTraffic::sent_failures);
  counters("etcd_network_peer_received_failures_total",
           "Messages of a member that were broken; each ends the connection.", "From",
           &PeerTraffic::received_failures);
  for (const auto& [id, traffic] : stats.peers) {
    out->Counter("etcd_network_disconnected_peers_total", "Connections with a member that were lost.",
                 traffic.disconnects,
                 {{"Local", FormatEtcdId(self.value())}, {"Remote", FormatEtcdId(id.value())}});
  }
  for (const auto& [id, traffic] : stats.peers) {
    if (traffic.round_trip == absl::ZeroDuration()) continue;
    out->Gauge("cairn_peer_round_trip_seconds", "The way to a member and back, as TCP measures it, smoothed.",
               absl::ToDoubleSeconds(traffic.round_trip), {{"To", FormatEtcdId(id.value())}});
  }
  for (const auto& [id, traffic] : stats.peers) {
    out->Histogram(
        "etcd_network_peer_round_trip_time_seconds",
        "The way to a member and back, as TCP measures it, looked at once a second while something is sent.",
        traffic.round_trips, {{"To", FormatEtcdId(id.value())}});
  }
  out->Counter("etcd_server_heartbeat_send_failures_total",
               "Heartbeats that left more than two intervals after the previous one.", stats.late_heartbeats);
  constexpr const char* kReasons[kPeerRefusals] = {"wrong_cluster", "removed",  "outdated",
                                                   "mismatch",      "unlisted", "no_hello"};
  for (size_t i = 0; i < kPeerRefusals; ++i) {
    out->Counter("cairn_peer_refusals_total", "Callers on the peer port that were not let in, by the reason.",
                 stats.refused[i], {{"reason", kReasons[i]}});
  }
}

}  // namespace cairn::server
