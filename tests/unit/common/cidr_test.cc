#include "common/cidr.h"

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

bool IsIn(const char* network, const char* address) {
  const absl::StatusOr<Cidr> cidr = ParseCidr(network);
  EXPECT_TRUE(cidr.ok()) << cidr.status();
  return cidr.ok() && cidr->Contains(boost::asio::ip::make_address(address));
}

TEST(CidrTest, TextsThatAreNoNetworkAreRefused) {
  for (const char* text : {"x", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/", "::1/129", "10.0.0.0/8,,"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseCidrs(text).status())) << text;
  }
  EXPECT_TRUE(ParseCidrs("")->empty());
  EXPECT_EQ(ParseCidrs("10.0.0.0/8, ::1")->size(), 2u);
}

TEST(CidrTest, LeadingBitsDecide) {
  EXPECT_TRUE(IsIn("10.16.0.0/12", "10.31.255.255"));
  EXPECT_FALSE(IsIn("10.16.0.0/12", "10.32.0.0"));
  EXPECT_FALSE(IsIn("10.16.0.0/12", "::1"));
  EXPECT_TRUE(IsIn("::1", "::1"));
  EXPECT_FALSE(IsIn("::1", "::2"));
  EXPECT_TRUE(IsIn("::/0", "2001:db8::1"));
}

TEST(CidrTest, Ipv4IsThePartOfIpv6ThatSocketsForBothHaveItAs) {
  EXPECT_TRUE(IsIn("10.0.0.0/8", "::ffff:10.1.2.3"));
  EXPECT_TRUE(IsIn("::ffff:10.0.0.0/104", "10.1.2.3"));
  EXPECT_FALSE(IsIn("::ffff:10.0.0.0/104", "11.1.2.3"));
  EXPECT_TRUE(IsIn("::ffff:0:0/96", "11.1.2.3"));
  EXPECT_FALSE(IsIn("::ffff:0:0/96", "2001:db8::1"));
  EXPECT_TRUE(IsIn("::/0", "10.1.2.3"));
}

}  // namespace
}  // namespace cairn::server
