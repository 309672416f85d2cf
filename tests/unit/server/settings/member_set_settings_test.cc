#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/settings/options_world.h"

namespace cairn::server {
namespace {

// The arguments override a complete set of settings.
World InSet(std::vector<std::string> arguments) {
  return {std::move(arguments),
          {{"CAIRN_NAME", "my-cairn-1"},
           {"CAIRN_MEMBER_SET_SIZE", "3"},
           {"CAIRN_MEMBER_SET_DOMAIN", "cairn.prod.svc"},
           {"CAIRN_PEER_CERT_FILE", "peer.crt"},
           {"CAIRN_PEER_KEY_FILE", "peer.key"},
           {"CAIRN_PEER_TRUSTED_CA_FILE", "peer-ca.crt"}}};
}

TEST(MemberSetSettingsTest, TheUrlsFollowFromTheName) {
  const Options options =
      InSet({"--listen-client-urls=http://0.0.0.0:2379", "--insecure-listen"}).MustParse();
  const MemberSet set = options.member_set.value_or(MemberSet());
  EXPECT_EQ(set.own, 1U);
  EXPECT_EQ(set.NumberOf("https://my-cairn-4.cairn.prod.svc:2380"), 4U);
  EXPECT_EQ(set.NumberOf("https://my-cairn-4.cairn.test.svc:2380"), std::nullopt);
  EXPECT_EQ(JoinUrls(options.advertise_client_urls), "http://my-cairn-1.cairn.prod.svc:2379");
  EXPECT_EQ(options.initial_cluster.size(), 3U);
  EXPECT_TRUE(CheckInitialCluster(options).ok());
}

TEST(MemberSetSettingsTest, RefusesWhatCouldLetAStrangerInOrSplitTheCluster) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"--insecure-listen", "--peer-trusted-ca-file="}, "even with --insecure-listen"},
      {{"--insecure-listen", "--listen-peer-urls=http://0.0.0.0:2380"}, "needs https"},
      {{"--member-set-size", ""}, "needs --member-set-size"},
      {{"--member-set-size=10"}, "from 1 to 9"},
      {{"--name=cairn"}, "a name like cairn-0"},
      {{"--name=cairn-01"}, "a name like cairn-0"},
      {{"--name=cairn-9"}, "a name like cairn-0"},
      {{"--member-set-domain=a/b"}, "a domain like"},
      {{"--initial-cluster=my-cairn-1=https://a:2380"}, "excludes --initial-cluster"},
      {{"--initial-cluster-state=existing"}, "by itself"}};
  for (const auto& [arguments, reason] : cases)
    EXPECT_THAT(InSet(arguments).Refusal(), testing::HasSubstr(reason));
}

}  // namespace
}  // namespace cairn::server
