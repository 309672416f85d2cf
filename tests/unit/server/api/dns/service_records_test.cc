#include "common/dns/service_records.h"

#include <map>

#include "gmock/gmock.h"
#include "tests/unit/server/api/dns/fixed_registry.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

DnsSubject Service(std::string name) {
  DnsSubject subject;
  subject.kind = DnsSubject::Kind::kService;
  subject.service = std::move(name);
  return subject;
}

std::vector<int> Ports(const DnsService& service) {
  std::vector<int> ports;
  for (const DnsEndpoint& endpoint : service.endpoints) ports.push_back(endpoint.port);
  return ports;
}

TEST(ServiceRecordsTest, OnlyHealthyInstancesAreShown) {
  FixedRegistry registry;
  int port = 1;
  for (auto state : {cairn::v1::INSTANCE_STATE_STARTING, cairn::v1::INSTANCE_STATE_PASSING,
                     cairn::v1::INSTANCE_STATE_WARNING, cairn::v1::INSTANCE_STATE_CRITICAL,
                     cairn::v1::INSTANCE_STATE_DRAINING}) {
    cairn::v1::Instance instance = MakeInstance("web", "w" + std::to_string(port), "10.0.0.1", port);
    instance.set_state(state);
    registry.Set(instance);
    ++port;
  }
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), Service("web"))), ElementsAre(2, 3));
}

TEST(ServiceRecordsTest, AServiceWithoutHealthyInstancesExists) {
  FixedRegistry registry;
  cairn::v1::Instance instance = MakeInstance("web", "w", "10.0.0.1", 80);
  instance.set_state(cairn::v1::INSTANCE_STATE_CRITICAL);
  registry.Set(instance);
  const DnsService web = FindDnsService(RegistryDnsSource(registry), Service("web"));
  EXPECT_TRUE(web.exists);
  EXPECT_THAT(web.endpoints, IsEmpty());
  EXPECT_FALSE(FindDnsService(RegistryDnsSource(registry), Service("other")).exists);
}

TEST(ServiceRecordsTest, TagsZonesAndNamespacesSelect) {
  FixedRegistry registry;
  cairn::v1::Instance blue = MakeInstance("web", "a", "10.0.0.1", 1);
  blue.add_tags("Blue");
  blue.set_zone("eu");
  registry.Set(blue);
  registry.Set(MakeInstance("web", "b", "10.0.0.2", 2));
  cairn::v1::Instance elsewhere = MakeInstance("web", "c", "10.0.0.3", 3);
  elsewhere.set_namespace_("shop");
  registry.Set(elsewhere);

  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), Service("web"))), ElementsAre(1, 2));
  DnsSubject subject = Service("web");
  subject.tag = "blue";
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), subject)), ElementsAre(1));
  subject = Service("web");
  subject.zone = "EU";
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), subject)), ElementsAre(1));
  subject = Service("web");
  subject.name_space = "shop";
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), subject)), ElementsAre(3));
}

TEST(ServiceRecordsTest, LowerCaseGoesFirstThenTheSpellingAsked) {
  FixedRegistry registry;
  registry.Set(MakeInstance("Billing", "a", "10.0.0.1", 1));
  registry.Set(MakeInstance("web", "a", "10.0.0.1", 2));
  registry.Set(MakeInstance("WEB", "a", "10.0.0.1", 3));
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), Service("Billing"))), ElementsAre(1));
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), Service("WEB"))), ElementsAre(2));
}

TEST(ServiceRecordsTest, TheProtocolPicksThePort) {
  FixedRegistry registry;
  cairn::v1::Instance instance = MakeInstance("web", "a", "10.0.0.1", 0);
  const auto add = [&](const char* name, uint32_t number, const char* protocol) {
    cairn::v1::Port* port = instance.add_ports();
    port->set_name(name);
    port->set_number(number);
    port->set_protocol(protocol);
  };
  add("gossip", 1, "udp");
  add("api", 2, "http");
  add("admin", 3, "grpc");
  registry.Set(instance);
  const std::pair<const char*, int> expected[] = {{"", 2},     {"tcp", 2},   {"udp", 1}, {"HTTP", 2},
                                                  {"grpc", 3}, {"admin", 3}, {"quic", 0}};
  for (const auto& [protocol, port] : expected) {
    DnsSubject subject = Service("web");
    subject.protocol = protocol;
    EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), subject)), ElementsAre(port)) << protocol;
  }
}

TEST(ServiceRecordsTest, WhereNoPortHasTheProtocolItMayBeATag) {
  FixedRegistry registry;
  cairn::v1::Instance tagged = MakeInstance("rabbitmq", "a", "10.0.0.1", 5672);
  tagged.add_tags("amqp");
  registry.Set(tagged);
  registry.Set(MakeInstance("rabbitmq", "b", "10.0.0.2", 15672));
  DnsSubject subject = Service("rabbitmq");
  subject.protocol = "amqp";
  EXPECT_THAT(Ports(FindDnsService(RegistryDnsSource(registry), subject)),
              ElementsAre(5672, 0));  // 0: in no SRV record
}

TEST(ServiceRecordsTest, AddressesMayBeNames) {
  FixedRegistry registry;
  registry.Set(MakeInstance("web", "a", "web-1.example.com.", 1));
  registry.Set(MakeInstance("web", "b", "2001:db8::1", 2));
  registry.Set(MakeInstance("web", "c", "two..dots", 3));  // can stand in no record
  const DnsService web = FindDnsService(RegistryDnsSource(registry), Service("web"));
  ASSERT_THAT(web.endpoints, SizeIs(2));
  EXPECT_THAT(web.endpoints[0].host, ElementsAre("web-1", "example", "com"));
  EXPECT_FALSE(web.endpoints[0].ip.has_value());
  EXPECT_EQ(web.endpoints[1].ip->to_string(), "2001:db8::1");
}

TEST(ShuffleTest, EachStandsFirstAsOftenAsItsWeightSays) {
  balance::Random random(42);
  std::map<int, int> first;
  constexpr int kDraws = 60'000;
  for (int i = 0; i < kDraws; ++i) {
    std::vector<DnsEndpoint> endpoints(4);
    for (int n = 0; n < 3; ++n) {
      endpoints[n].port = static_cast<uint16_t>(n + 1);
      endpoints[n].weight = static_cast<uint16_t>(n + 1);
    }
    endpoints[3].port = 9;
    endpoints[3].priority = 1;
    endpoints[3].weight = 60'000;
    ShuffleByWeight(&endpoints, random);
    ++first[endpoints[0].port];
    EXPECT_EQ(endpoints[3].port, 9);  // of a worse priority: always last
  }
  EXPECT_NEAR(first[1], kDraws / 6, kDraws * 0.01);
  EXPECT_NEAR(first[2], kDraws / 3, kDraws * 0.01);
  EXPECT_NEAR(first[3], kDraws / 2, kDraws * 0.01);
}

TEST(ShuffleTest, WeightZeroComesLastInItsPriority) {
  balance::Random random(1);
  for (int i = 0; i < 1000; ++i) {
    std::vector<DnsEndpoint> endpoints(3);
    endpoints[0].weight = 0;
    endpoints[0].port = 1;
    ShuffleByWeight(&endpoints, random);
    EXPECT_EQ(endpoints[2].port, 1);
  }
}

}  // namespace
}  // namespace cairn::server
