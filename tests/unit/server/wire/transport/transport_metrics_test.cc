#include "server/wire/transport/transport_metrics.h"

#include <string>

#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(TransportMetricsTest, EachPeerHasItsRoundTripsAsDashboardsForEtcdReadThem) {
  TransportStats stats;
  stats.peers[raft::NodeId(2)].round_trips.Add(absl::Microseconds(900));
  stats.peers[raft::NodeId(2)].round_trips.Add(absl::Milliseconds(200));
  stats.peers[raft::NodeId(3)] = PeerTraffic();
  MetricFamilies families;
  AddTransportMetrics(raft::NodeId(1), stats, &families);
  const std::string text = families.Text();
  const std::string name = "\netcd_network_peer_round_trip_time_seconds";
  const std::string to = "{To=\"2\"";
  EXPECT_THAT(text, HasSubstr(name + "_bucket" + to + ",le=\"0.001\"} 1\n"));
  EXPECT_THAT(text, HasSubstr(name + "_bucket" + to + ",le=\"0.256\"} 2\n"));
  EXPECT_THAT(text, HasSubstr(name + "_count" + to + "} 2\n"));
  EXPECT_THAT(text, HasSubstr(name + "_count{To=\"3\"} 0\n"));
  EXPECT_THAT(text, Not(HasSubstr("\ncairn_peer_round_trip_seconds{")));  // no connection stands
}

}  // namespace
}  // namespace cairn::server
