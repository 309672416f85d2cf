#include "server/api/consul/shared/callers.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

std::string NodeOfRequest(const std::string& peer, const std::vector<std::string>& forwarded_for = {}) {
  HttpRequest request;
  request.peer = peer;
  for (const std::string& value : forwarded_for) request.headers.emplace_back("x-forwarded-for", value);
  return ConsulCallers("10.9.9.9", *ParseCidrs("10.0.0.2,10.0.0.1,fd00::/64")).Of(request).node;
}

TEST(ConsulCallersTest, OnlyAKnownProxyNamesItsClient) {
  EXPECT_EQ(NodeOfRequest("10.0.0.1:1", {"10.1.1.1"}), "10.1.1.1");
  EXPECT_EQ(NodeOfRequest("10.0.0.3:1", {"10.1.1.1"}), "10.0.0.3");
  EXPECT_EQ(NodeOfRequest("127.0.0.1:1", {"10.1.1.1"}), "10.9.9.9");
}

TEST(ConsulCallersTest, ProxiesThatNameNobodyAreOneNode) {
  for (const char* peer : {"10.0.0.1:1", "10.0.0.2:1", "[::ffff:10.0.0.1]:1", "[fd00::7]:1"}) {
    EXPECT_EQ(NodeOfRequest(peer), "10.0.0.2") << peer;
    EXPECT_EQ(NodeOfRequest(peer, {"10.1.1.1, unknown"}), "10.0.0.2") << peer;
  }
}

TEST(ConsulCallersTest, TheLastHopThatIsNoProxyCounts) {
  EXPECT_EQ(NodeOfRequest("10.0.0.1:1", {"10.6.6.6, 10.1.1.1:4000", "10.0.0.2"}), "10.1.1.1");
  EXPECT_EQ(NodeOfRequest("10.0.0.1:1", {"[2001:db8::1]:4000"}), "2001:db8::1");
  EXPECT_EQ(NodeOfRequest("10.0.0.1:1", {"2001:db8::1"}), "2001:db8::1");
}

TEST(ConsulCallersTest, AProgramOnAProxysMachineIsThatMachine) {
  EXPECT_EQ(NodeOfRequest("10.0.0.1:1", {"127.0.0.1"}), "10.0.0.1");
  EXPECT_EQ(NodeOfRequest("10.0.0.2:1", {"10.0.0.1"}), "10.0.0.1");
}

}  // namespace
}  // namespace cairn::server
