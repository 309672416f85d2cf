#include "storage/tables/zookeeper/node_access.h"

#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace cairn::zookeeper {
namespace {

Identities IdentitiesOf(const std::string& scheme, const std::string& id) {
  Identities identities;
  identities.Add()->set_scheme(scheme);
  identities.Mutable(0)->set_id(id);
  return identities;
}

// Asks the scan, and then a checker until it has its index.
void ExpectAnswer(const AclEntry& entry, const Identities& identities, bool expected) {
  const std::string acl = EncodeAcl(std::vector<AclEntry>{{kMayWrite, "world", "anyone"}, entry});
  EXPECT_EQ(AclAllows(acl, kMayRead, {identities}), expected) << entry.id << " and " << identities[0].id();
  AclChecker checker(acl, kMayRead);
  for (int asked = 0; asked < 40; ++asked)
    ASSERT_EQ(checker.Allows({identities}), expected) << entry.id << " and " << identities[0].id();
}

TEST(NodeAccessTest, AnIpv4RangeContainsTheAddressesWithItsFirstBits) {
  std::mt19937 random(1);
  const auto text = [](uint32_t ip) {
    return absl::StrCat(ip >> 24, ".", ip >> 16 & 255, ".", ip >> 8 & 255, ".", ip & 255);
  };
  for (int round = 0; round < 500; ++round) {
    const auto network = static_cast<uint32_t>(random());
    const auto address = static_cast<uint32_t>(network ^ (random() >> (random() % 33)));
    const uint64_t length = random() % 33;
    const bool expected = uint64_t{network ^ address} >> (32 - length) == 0;
    const Identities asker = IdentitiesOf("ip", text(address));
    ExpectAnswer({kMayRead, "ip", absl::StrCat(text(network), "/", length)}, asker, expected);
    ExpectAnswer({kMayRead, "ip", text(network)}, asker, network == address);
  }
}

TEST(NodeAccessTest, OtherEntriesNameOnlyTheirOwnKind) {
  const Identities six = IdentitiesOf("ip", "2001:db8::1");
  ExpectAnswer({kMayRead, "ip", "2001:DB8:0::/33"}, six, true);
  ExpectAnswer({kMayRead, "ip", "2001:db8:8000::/33"}, six, false);
  ExpectAnswer({kMayRead, "ip", "0.0.0.0/0"}, six, false);
  ExpectAnswer({kMayRead, "ip", "::/0"}, IdentitiesOf("ip", "10.0.0.1"), false);
  ExpectAnswer({kMayRead, "ip", "10.0.0.0/008"}, IdentitiesOf("ip", "10.0.0.1"), true);
  ExpectAnswer({kMayRead, "world", "anyone"}, six, true);
  ExpectAnswer({kMayRead, "digest", "a:b="}, IdentitiesOf("digest", "a:b="), true);
  ExpectAnswer({kMayRead, "x509", "a:b="}, IdentitiesOf("digest", "a:b="), false);
  ExpectAnswer({kMayAdmin, "digest", "a:b="}, IdentitiesOf("digest", "a:b="), false);
}

}  // namespace
}  // namespace cairn::zookeeper
