// The YAML files of deploy/ are what users start from: each must be taken as it is.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "server/protocols.h"
#include "server/settings/options.h"
#include "server/settings/settings.h"
#include "server/wire/transport/identity.h"
#include "tests/harness/paths.h"

namespace cairn::server {
namespace {

const std::filesystem::path kDeploy = test_paths::InSource("deploy");

Options MustTake(const std::filesystem::path& path) {
  OptionSources sources;
  sources.arguments = {"--config-file", path.string()};
  sources.protocol_settings = ProtocolSettings();
  sources.environment = [](const std::string&) { return std::nullopt; };
  sources.read_file = [](const std::string& name) -> absl::StatusOr<std::string> {
    std::ostringstream text;
    text << std::ifstream(name).rdbuf();
    return text.str();
  };
  const absl::StatusOr<StartRequest> request = ParseOptions(sources);
  EXPECT_TRUE(request.ok()) << request.status();
  return request.ok() ? request->options : Options();
}

TEST(DeployFilesTest, SingleMemberFileSaysWhatTheDefaultsAre) {
  const Options from_file = MustTake(kDeploy / "cairnd.yaml");
  OptionSources none;
  none.environment = [](const std::string&) { return std::nullopt; };
  const Options defaults = ParseOptions(none)->options;
  EXPECT_EQ(from_file.name, defaults.name);
  EXPECT_EQ(from_file.data_dir, defaults.data_dir);
  EXPECT_EQ(from_file.listen_client_urls, defaults.listen_client_urls);
  EXPECT_EQ(from_file.advertise_client_urls, defaults.advertise_client_urls);
  EXPECT_EQ(from_file.listen_peer_urls, defaults.listen_peer_urls);
  EXPECT_EQ(from_file.initial_advertise_peer_urls, defaults.initial_advertise_peer_urls);
  EXPECT_EQ(from_file.initial_cluster_token, defaults.initial_cluster_token);
  EXPECT_EQ(from_file.heartbeat_interval, defaults.heartbeat_interval);
  EXPECT_EQ(from_file.election_timeout, defaults.election_timeout);
  EXPECT_EQ(from_file.max_txn_ops, defaults.max_txn_ops);
  EXPECT_EQ(from_file.max_request_bytes, defaults.max_request_bytes);
  EXPECT_EQ(from_file.watch_progress_notify_interval, defaults.watch_progress_notify_interval);
  EXPECT_FALSE(from_file.health_floor_is_explicit);
}

TEST(DeployFilesTest, SingleMemberFileHasEverySetting) {
  std::ostringstream text;
  text << std::ifstream(kDeploy / "cairnd.yaml").rdbuf();
  const std::set<std::string_view> later = {"datacenter",
                                            "discovery-mdns",
                                            "discovery-names",
                                            "discovery-size",
                                            "discovery-srv",
                                            "member-set-domain",
                                            "member-set-size",
                                            "member-set-take-over",
                                            "member-set-observer",
                                            "max-learners",
                                            "max-connections",
                                            "memory-limit-bytes",
                                            "max-waiting-requests",
                                            "discovery-srv-name",
                                            "dns-browse",
                                            "enable-grpc-gateway",
                                            "eureka-delta-retention",
                                            "finish-upgrades-after",
                                            "grpc-keepalive-interval",
                                            "grpc-keepalive-min-time",
                                            "grpc-keepalive-timeout",
                                            "listen-client-http-urls",
                                            "listen-eureka-urls",
                                            "listen-metrics-urls",
                                            "listen-spring-config-urls",
                                            "listen-zookeeper-urls",
                                            "log-outputs",
                                            "max-concurrent-streams",
                                            "consul-proxies",
                                            "prometheus-authorization-file",
                                            "prometheus-ca-file",
                                            "prometheus-tenant",
                                            "prometheus-url",
                                            "receivers-file",
                                            "runbook-url",
                                            "warning-unary-request-duration",
                                            "zookeeper-login-timeout",
                                            "zookeeper-max-ephemeral-nodes",
                                            "zookeeper-max-frame-bytes",
                                            "zookeeper-max-session-timeout",
                                            "zookeeper-min-session-timeout",
                                            "zookeeper-services-path",
                                            "zookeeper-watch-bytes"};
  for (const Setting& setting : AllSettings(ProtocolSettings())) {
    if (setting.name == "config-file") continue;
    // An older build refuses settings that it does not know, so later settings are commented out.
    const bool is_later = later.contains(setting.name) ||
                          (setting.group == kSecurityGroup && setting.name != "insecure-listen");
    // An explicit health floor selects another rule, even with the default value.
    // An explicit compaction overrides the default of ZooKeeper's port.
    const bool is_comment =
        is_later || setting.name == "health-floor-percent" || setting.name.starts_with("auto-compaction-");
    std::string line = (is_comment ? "\n# " : "\n") + std::string(setting.name) + ":";
    if (!setting.default_value.empty()) line += " " + std::string(setting.default_value) + "\n";
    EXPECT_THAT(text.str(), ::testing::HasSubstr(line));
  }
}

void ExpectOneCluster(const std::filesystem::path& folder, size_t size) {
  std::set<uint64_t> clusters, members;
  std::set<Url> addresses;
  size_t files = 0;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    SCOPED_TRACE(file.path());
    ++files;
    const Options options = MustTake(file.path());
    const auto identity =
        MakeClusterIdentity(options.initial_cluster, options.initial_cluster_token, options.name);
    ASSERT_TRUE(identity.ok()) << identity.status();
    clusters.insert(identity->cluster_id);
    members.insert(identity->self.value());
    EXPECT_EQ(identity->members.size(), size);
    addresses.insert(options.listen_client_urls.begin(), options.listen_client_urls.end());
    addresses.insert(options.listen_peer_urls.begin(), options.listen_peer_urls.end());
  }
  EXPECT_EQ(files, size);
  EXPECT_EQ(clusters.size(), 1u);
  EXPECT_EQ(members.size(), size);
  EXPECT_EQ(addresses.size(), 2 * size);
}

// Five failures in ten seconds are enough for systemd to give a unit up, unless it says otherwise.
TEST(DeployFilesTest, UnitsAreStartedAgainHoweverOftenTheyFail) {
  for (const char* unit :
       {"cairnd.service", "cairn-agent.service", "cairn-backup.service", "cairn-bridge.service"}) {
    std::ostringstream text;
    text << std::ifstream(kDeploy / unit).rdbuf();
    const std::string head = text.str().substr(0, text.str().find("\n[Service]"));
    EXPECT_THAT(head, ::testing::HasSubstr("\nStartLimitIntervalSec=0\n")) << unit;
    EXPECT_THAT(text.str(), ::testing::HasSubstr("\nRestart=on-failure\n")) << unit;
  }
}

TEST(DeployFilesTest, ThreeMemberFilesMakeOneCluster) { ExpectOneCluster(kDeploy / "three-members", 3); }
TEST(DeployFilesTest, FiveMemberFilesMakeOneCluster) { ExpectOneCluster(kDeploy / "five-members", 5); }

}  // namespace
}  // namespace cairn::server
