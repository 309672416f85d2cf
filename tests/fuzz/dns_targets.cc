// DNS and multicast DNS. Each part of an input is a packet.
#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/dns/dns_responder.h"
#include "common/dns/dns_sd.h"
#include "common/mdns/cluster_records.h"
#include "common/mdns/lookup.h"
#include "common/mdns/responder.h"
#include "gtest/gtest.h"
#include "tests/fuzz/target.h"
#include "tests/unit/server/api/dns/dns_messages.h"

namespace cairn::fuzz {
namespace {

using server::DnsType;

// Has the service `web` in every namespace, with too many instances for a plain UDP answer.
class WebSource final : public server::DnsSource {
 public:
  WebSource() {
    for (int i = 1; i <= 16; ++i) {
      v1::Instance& instance = instances_.emplace_back();
      const std::string number = std::to_string(i);
      instance.set_service("web");
      instance.set_id("w" + number);
      instance.set_address(i == 1 ? "web.example.com" : (i % 4 == 0 ? "fd00::" : "10.0.0.") + number);
      instance.add_ports()->set_number(8000 + i);
      instance.set_zone(i % 2 == 0 ? "a" : "b");
      instance.add_tags("blue");
      instance.set_state(v1::INSTANCE_STATE_PASSING);
    }
  }
  bool Knows(const server::DnsSubject& /*subject*/) const override { return true; }
  void Visit(const std::string& /*name_space*/, const std::string& service,
             const Visitor& visit) const override {
    if (!service.empty() && service != "web") return;
    for (const v1::Instance& instance : instances_) {
      if (!visit(instance)) return;
    }
  }
  Version VersionOf(const std::string& /*name_space*/, const std::string& /*service*/) const override {
    return {1, 1};
  }
  uint32_t Serial() const override { return 1; }
  std::optional<std::string> AddressOfNode(const std::string& node) override {
    return node.size() % 2 == 0 ? "10.0.0.1" : "node.example.com";
  }
  std::optional<std::string> NodeAt(const boost::asio::ip::address& /*address*/) override { return "node"; }

 private:
  std::vector<v1::Instance> instances_;
};

void FuzzDns(std::string_view input) {
  static WebSource source;
  server::DnsResponderOptions options;
  options.domain = {"cairn"};
  options.name_servers = [] { return std::vector{boost::asio::ip::make_address("10.1.1.1")}; };
  options.serving = [] { return true; };
  options.lists_services = true;
  server::DnsResponder responder(options, source, 1);
  while (!input.empty()) {
    const std::string packet(TakePart(&input));
    const server::DnsQuery query = server::ParseDnsQuery(packet);
    const std::string answer(responder.Respond(packet, server::DnsTransport::kUdp));
    EXPECT_LE(answer.size(), std::max<size_t>(server::kDnsPlainUdpBytes, query.edns ? query.udp_bytes : 0));
    EXPECT_EQ(server::ParseDnsQuery(answer).verdict, server::DnsQuery::Verdict::kIgnore)
        << "two servers would answer each other forever";
    EXPECT_EQ(responder.Respond(packet, server::DnsTransport::kTcp).empty(), answer.empty());
    EXPECT_LE(responder.RespondTruncated(packet).size(), server::kDnsPlainUdpBytes);
  }
}

Inputs DnsSeeds() {
  Inputs seeds;
  for (const std::string& name :
       LiteralsOf({"server/api/dns/dns_responder_test.cc", "server/api/dns/dns_name_test.cc"})) {
    if (!name.ends_with("cairn") && !name.ends_with("arpa")) continue;
    seeds.push_back(server::MakeQuery(name, DnsType::kA));
    seeds.push_back(server::MakeQuery(name, DnsType::kSrv, {.udp_bytes = 1232}));
  }
  seeds.push_back(server::MakeQuery("_web._tcp.service.cairn", DnsType::kPtr));
  seeds.push_back(server::MakeQuery(server::DnsSdLabel("w2") + "._web._tcp.service.cairn", DnsType::kTxt));
  return seeds;
}

std::set<mdns::Record> MemberRecords() {
  std::set<mdns::Record> records = mdns::ClientPortRecords("m1", "prod", 2379, false, {"m1", "m2"});
  records.insert({mdns::NameOfMember("m1", "prod"), DnsType::kA, std::string("\x0a\0\0\1", 4)});
  return records;
}

void FuzzMdns(std::string_view input) {
  mdns::Responder responder;
  mdns::Time now;
  responder.Set(MemberRecords(), now);
  std::set<mdns::Record> heard;
  while (!input.empty()) {
    const std::string packet(TakePart(&input));
    if (const std::optional<mdns::Response> response = mdns::ParseResponse(packet))
      heard.insert(response->records.begin(), response->records.end());
    const std::optional<mdns::Query> query = mdns::ParseQuery(packet);
    if (!query.has_value()) continue;
    responder.Receive(*query, now);
    now += std::chrono::milliseconds(600);
    std::vector<std::string> answers = responder.TakeDue(now);
    answers.push_back(responder.AnswerOneShot(*query, now));
    for (const std::string& answer : answers) {
      EXPECT_LE(answer.size(), mdns::kResponseBytes);
      EXPECT_TRUE(answer.empty() || mdns::ParseResponse(answer).has_value());
    }
  }
  (void)mdns::AddressesOf(heard, mdns::NameOfMember("m1", "prod"));
  for (const server::Url& url : mdns::ClientUrlsIn(heard, "prod", /*tls=*/false))
    EXPECT_TRUE(mdns::MemberOfHost(url.host, "prod").has_value()) << url.host;
}

Inputs MdnsSeeds() {
  Inputs seeds;
  mdns::ResponseWriter writer;
  writer.AddQuestion({mdns::NameOfClientService(), DnsType::kPtr});
  for (const mdns::Record& record : MemberRecords()) {
    seeds.push_back(mdns::WriteQuery(1, {record.name, record.type}));
    writer.AddAnswer({record, mdns::kTtlSeconds});
  }
  seeds.insert(seeds.end(), 2, writer.bytes());
  seeds.back()[2] = 0;  // This makes a query with known answers.
  return seeds;
}

const bool kHasDns = AddTarget("dns", {FuzzDns, DnsSeeds});
const bool kHasMdns = AddTarget("mdns", {FuzzMdns, MdnsSeeds});

}  // namespace
}  // namespace cairn::fuzz
