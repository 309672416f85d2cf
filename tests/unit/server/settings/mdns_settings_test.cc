#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/settings/options_world.h"

namespace cairn::server {
namespace {

// The arguments override a complete set of settings.
World ByMulticast(std::vector<std::string> arguments) {
  return {std::move(arguments),
          {{"CAIRN_NAME", "m2"},
           {"CAIRN_DISCOVERY_MDNS", "prod"},
           {"CAIRN_DISCOVERY_NAMES", "m1,m2,m3"},
           {"CAIRN_PEER_CERT_FILE", "peer.crt"},
           {"CAIRN_PEER_KEY_FILE", "peer.key"},
           {"CAIRN_PEER_TRUSTED_CA_FILE", "peer-ca.crt"}}};
}

uint64_t ClusterIdOf(const Options& options) {
  return MakeClusterIdentity(options.initial_cluster, options.initial_cluster_token, options.name)
      .value_or(ClusterIdentity())
      .cluster_id;
}

TEST(MdnsSettingsTest, TheNamesAloneDecideTheCluster) {
  const Options options = ByMulticast({}).MustParse();
  EXPECT_EQ(JoinUrls(options.listen_peer_urls), "https://0.0.0.0:2380");
  EXPECT_EQ(JoinUrls(options.initial_advertise_peer_urls), "https://m2-prod.local:2380");
  EXPECT_EQ(JoinUrls(options.advertise_client_urls), "http://127.0.0.1:2379");
  EXPECT_TRUE(CheckInitialCluster(options).ok());
  const World other =
      ByMulticast({"--name=m3", "--discovery-names=m3, m1,m2", "--listen-peer-urls=https://10.0.0.3:2380"});
  EXPECT_EQ(ClusterIdOf(other.MustParse()), ClusterIdOf(options));
  EXPECT_NE(ClusterIdOf(ByMulticast({"--discovery-mdns=dev"}).MustParse()), ClusterIdOf(options));
}

TEST(MdnsSettingsTest, AnUnlistedMemberCanOnlyJoin) {
  EXPECT_FALSE(CheckInitialCluster(ByMulticast({"--name=m4"}).MustParse()).ok());
  EXPECT_TRUE(
      CheckInitialCluster(ByMulticast({"--name=m4", "--initial-cluster-state=existing"}).MustParse()).ok());
  // These are the flags that `cairn member add` prints.
  const World printed =
      ByMulticast({"--name=m4", "--initial-cluster-state=existing",
                   "--initial-cluster=m1=https://m1-prod.local:2380,m4=https://m4-prod.local:2380",
                   "--initial-advertise-peer-urls=https://m4-prod.local:2380",
                   "--listen-peer-urls=https://0.0.0.0:2380"});
  EXPECT_TRUE(CheckInitialCluster(printed.MustParse()).ok());
}

TEST(MdnsSettingsTest, RefusesWhatCouldLetAStrangerInOrSplitTheCluster) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"--insecure-listen", "--peer-trusted-ca-file="}, "cairn cert issue m2 --host m2-prod.local"},
      {{"--insecure-listen", "--peer-auto-tls", "--peer-cert-file=", "--peer-key-file="},
       "even with --insecure-listen"},
      {{"--insecure-listen", "--listen-peer-urls=https://0.0.0.0:2380,http://0.0.0.0:2380"}, "needs https"},
      {{"--discovery-names", ""}, "needs the names of all members"},
      {{"--discovery-mdns", ""}, "needs --discovery-mdns"},
      {{"--discovery-names=m1,m2,m2"}, "twice"},
      {{"--discovery-names=m1,m2,M.3"}, "lower-case letters"},
      {{"--discovery-srv=example.com"}, "excludes --discovery-srv"},
      {{"--initial-cluster=m2=https://m2-prod.local:2380"}, "excludes --initial-cluster"},
      {{"--initial-advertise-peer-urls=https://10.0.0.2:2380"}, "it is https://m2-prod.local:2380"}};
  for (const auto& [arguments, reason] : cases)
    EXPECT_THAT(ByMulticast(arguments).Refusal(), testing::HasSubstr(reason));
}

}  // namespace
}  // namespace cairn::server
