#include "common/dns/dns_name.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Kind = DnsSubject::Kind;

const DnsLabels kDomain = {"cairn"};

DnsSubject Parse(absl::string_view name, const DnsLabels& domain = kDomain,
                 const std::string& datacenter = "dc1") {
  return ParseDnsName(absl::StrSplit(name, '.'), domain, datacenter);
}

TEST(DnsNameTest, AServiceByItsName) {
  const DnsSubject web = Parse("web.service.cairn");
  EXPECT_EQ(web.kind, Kind::kService);
  EXPECT_EQ(web.service, "web");
  EXPECT_EQ(web.name_space, "default");
  EXPECT_EQ(web.tag, "");
  EXPECT_EQ(web.protocol, "");
}

TEST(DnsNameTest, TagZoneAndNamespaceNarrowIt) {
  const DnsSubject web = Parse("blue.web.service.eu-1.zone.shop.ns.cairn");
  EXPECT_EQ(web.kind, Kind::kService);
  EXPECT_EQ(web.tag, "blue");
  EXPECT_EQ(web.service, "web");
  EXPECT_EQ(web.zone, "eu-1");
  EXPECT_EQ(web.name_space, "shop");
}

TEST(DnsNameTest, Rfc2782NamesServiceAndProtocol) {
  const DnsSubject web = Parse("_web._http.service.cairn");
  EXPECT_EQ(web.kind, Kind::kService);
  EXPECT_EQ(web.service, "web");
  EXPECT_EQ(web.protocol, "http");
  EXPECT_EQ(Parse("v1.0.1.web.service.cairn").tag, "v1.0.1");
  EXPECT_EQ(Parse("_web.tcp.service.cairn").kind, Kind::kUnknown);
  EXPECT_EQ(Parse("web._tcp.service.cairn").kind, Kind::kUnknown);
}

TEST(DnsNameTest, ConsulsClientsMayNameTheDatacenter) {
  for (const char* name : {"blue.web.service.dc1.cairn", "Blue.Web.Service.DC1.cairn"}) {
    const DnsSubject web = Parse(name);
    EXPECT_EQ(web.kind, Kind::kService) << name;
    EXPECT_EQ(absl::AsciiStrToLower(web.service), "web");
    EXPECT_EQ(absl::AsciiStrToLower(web.tag), "blue");
  }
  EXPECT_EQ(Parse("_web._tcp.service.dc1.cairn").protocol, "tcp");
  EXPECT_EQ(Parse("dc1.service.cairn").service, "dc1");
  EXPECT_EQ(Parse("web.service.dc2.cairn").kind, Kind::kUnknown);
  EXPECT_EQ(Parse("dc1.cairn").kind, Kind::kEmpty);
}

TEST(DnsNameTest, ConsulsNodesAreNamedAfterTheirAddress) {
  for (const char* name : {"10.1.2.3.node.cairn", "10.1.2.3.node.dc1.cairn"}) {
    ASSERT_EQ(Parse(name).kind, Kind::kAddress) << name;
    EXPECT_EQ(Parse(name).address.to_string(), "10.1.2.3");
  }
  EXPECT_EQ(Parse("node.cairn").kind, Kind::kEmpty);
  EXPECT_EQ(Parse("n1.node.cairn").kind, Kind::kNode);
  EXPECT_EQ(Parse("n1.example.com.node.dc1.cairn").node, "n1.example.com");
}

TEST(DnsNameTest, TheDatacenterHasTheConfiguredName) {
  EXPECT_EQ(Parse("web.service.North.cairn", kDomain, "north").service, "web");
  EXPECT_EQ(Parse("web.service.north.shop.ns.cairn", kDomain, "north").service, "web");
  EXPECT_EQ(Parse("7f000001.addr.north.cairn", kDomain, "north").kind, Kind::kAddress);
  EXPECT_EQ(Parse("web.service.dc1.cairn", kDomain, "north").kind, Kind::kUnknown);
}

TEST(DnsNameTest, FixedWordsAndDomainMatchInAnyCase) {
  const DnsSubject web = Parse("Web.SERVICE.Shop.Ns.CaIrN");
  EXPECT_EQ(web.kind, Kind::kService);
  EXPECT_EQ(web.service, "Web");
  EXPECT_EQ(web.name_space, "Shop");
}

TEST(DnsNameTest, WhatHasNamesBelowItExists) {
  for (const char* name :
       {"service.cairn", "addr.cairn", "zone.cairn", "shop.ns.cairn", "eu.zone.cairn",
        "eu.zone.shop.ns.cairn", "zone.shop.ns.cairn", "service.eu.zone.cairn", "_tcp.service.cairn"}) {
    EXPECT_EQ(Parse(name).kind, Kind::kEmpty) << name;
  }
}

TEST(DnsNameTest, WhatCannotBeThereIsUnknown) {
  for (const char* name : {"web.cairn", "a.b._c.service.cairn", "zz.addr.cairn", "7f00001.addr.cairn",
                           "x.7f000001.addr.cairn", "web.services.cairn"}) {
    EXPECT_EQ(Parse(name).kind, Kind::kUnknown) << name;
  }
}

TEST(DnsNameTest, OtherDomainsAreOutside) {
  EXPECT_EQ(Parse("web.service.consul").kind, Kind::kOutside);
  EXPECT_EQ(Parse("cairn.example").kind, Kind::kOutside);
  EXPECT_EQ(Parse("web.service.cairn", {"services", "cairn"}).kind, Kind::kOutside);
  EXPECT_EQ(Parse("web.service.services.cairn", {"services", "cairn"}).kind, Kind::kService);
  EXPECT_EQ(Parse("cairn").kind, Kind::kApex);
  EXPECT_EQ(ParseDnsName({}, kDomain, "dc1").kind, Kind::kOutside);
}

TEST(DnsNameTest, AnAddressIsThereAndBack) {
  for (const char* text : {"127.0.0.1", "10.200.3.4", "::1", "2001:db8::17"}) {
    const auto address = boost::asio::ip::make_address(text);
    const DnsSubject subject = ParseDnsName({AddressLabel(address), "addr", "cairn"}, kDomain, "dc1");
    ASSERT_EQ(subject.kind, Kind::kAddress) << text;
    EXPECT_EQ(subject.address, address);
  }
  EXPECT_EQ(AddressLabel(boost::asio::ip::make_address("127.0.0.1")), "7f000001");
}

TEST(DnsDomainTest, TakesWhatIsADomain) {
  EXPECT_THAT(*ParseDnsDomain("cairn"), ElementsAre("cairn"));
  EXPECT_THAT(*ParseDnsDomain("services.Example.com."), ElementsAre("services", "Example", "com"));
}

TEST(DnsDomainTest, SaysWhatIsWrong) {
  for (const char* text : {"", ".", "a..b", "-a", "a-", "under_score", "a b", "ä"}) {
    EXPECT_THAT(std::string(ParseDnsDomain(text).status().message()), HasSubstr("is no domain")) << text;
  }
  EXPECT_FALSE(ParseDnsDomain(std::string(64, 'a')).ok());
  EXPECT_FALSE(ParseDnsDomain(std::string(60, 'a') + "." + std::string(60, 'a') + ".abcdefghij").ok());
}

}  // namespace
}  // namespace cairn::server
