#include "common/dns/dns_responder.h"

#include <algorithm>
#include <map>
#include <set>

#include "gmock/gmock.h"
#include "server/services/registry/nodes.h"
#include "tests/unit/server/api/dns/dns_messages.h"
#include "tests/unit/server/api/dns/fixed_registry.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class DnsResponderTest : public ::testing::Test {
 protected:
  DnsResponderOptions Options() {
    DnsResponderOptions options;
    options.domain = {"cairn"};
    options.ttl = absl::Seconds(3);
    options.name_servers = [] {
      return std::vector{boost::asio::ip::make_address("10.1.1.1"), boost::asio::ip::make_address("::2")};
    };
    options.serving = [this] { return serving_; };
    return options;
  }

  ReadAnswer Ask(absl::string_view name, DnsType type, const QueryParts& parts = {},
                 DnsTransport transport = DnsTransport::kUdp) {
    const std::string query = MakeQuery(name, type, parts);
    const std::string wire(responder_.Respond(query, transport));
    AnswerReader reader(wire);
    ReadAnswer answer = reader.Read();
    EXPECT_TRUE(reader.AtEnd());
    EXPECT_EQ(answer.question, name);
    EXPECT_EQ(answer.id, parts.id);
    return answer;
  }

  void AddWeb(int count) {
    for (int i = 1; i <= count; ++i) {
      registry_.Set(MakeInstance("web", "w" + std::to_string(i), "10.0.0." + std::to_string(i), 8000 + i));
    }
  }

  // The data of the records, in any order.
  static std::set<std::string> DataOf(const std::vector<ReadRecord>& records) {
    std::set<std::string> data;
    for (const ReadRecord& record : records) data.insert(record.data);
    return data;
  }

  void AddNode(const std::string& name, const std::string& address) {
    cairn::v1::Instance node = MakeInstance(name, name + "/", address, 0);
    node.set_namespace_(kConsulNodes);
    (*node.mutable_metadata())[kNodeAddressKey] = address;
    registry_.Set(node);
  }

  bool serving_ = true;
  FixedRegistry registry_;
  RegistryDnsSource source_{registry_};
  DnsResponder responder_{Options(), source_, 11};
};

TEST_F(DnsResponderTest, SrvRecordsComeWithTheirAddresses) {
  cairn::v1::Instance web = MakeInstance("web", "a", "10.0.0.7", 8080);
  web.set_priority(2);
  web.set_weight(30);
  registry_.Set(web);
  const ReadAnswer answer = Ask("web.service.cairn", DnsType::kSrv, {.udp_bytes = 1232});
  EXPECT_EQ(answer.code, 0);
  EXPECT_TRUE(answer.authoritative);
  ASSERT_THAT(answer.answers, SizeIs(1));
  EXPECT_EQ(answer.answers[0].type, 33);
  EXPECT_EQ(answer.answers[0].ttl, 3u);
  EXPECT_EQ(answer.answers[0].data, Big16(2) + Big16(30) + Big16(8080) + Wire("0a000007.addr.cairn"));
  ASSERT_THAT(answer.additional, SizeIs(1));
  EXPECT_EQ(answer.additional[0].owner, "0a000007.addr.cairn");
  EXPECT_EQ(answer.additional[0].data, std::string("\x0a\0\0\x07", 4));
  EXPECT_EQ(Ask("0a000007.addr.cairn", DnsType::kA).answers.at(0).data, std::string("\x0a\0\0\x07", 4));
  EXPECT_THAT(Ask("0a000007.addr.cairn", DnsType::kAaaa).answers, IsEmpty());
}

TEST_F(DnsResponderTest, SeveralPortsOfOneAddressShareItsRecord) {
  registry_.Set(MakeInstance("web", "a", "10.0.0.7", 1));
  registry_.Set(MakeInstance("web", "b", "10.0.0.7", 2));
  const ReadAnswer answer = Ask("_web._tcp.service.cairn", DnsType::kSrv);
  EXPECT_THAT(answer.answers, SizeIs(2));
  EXPECT_THAT(answer.additional, SizeIs(1));
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(1));
}

TEST_F(DnsResponderTest, AddressesByFamily) {
  registry_.Set(MakeInstance("web", "a", "10.0.0.7", 1));
  registry_.Set(MakeInstance("web", "b", "2001:db8::1", 1));
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA).answers.at(0).data.size(), 4u);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kAaaa).answers.at(0).data.size(), 16u);
}

TEST_F(DnsResponderTest, OnlyTheBestPriorityHasAddresses) {
  registry_.Set(MakeInstance("web", "a", "10.0.0.1", 1));
  cairn::v1::Instance spare = MakeInstance("web", "b", "10.0.0.2", 1);
  spare.set_priority(1);
  registry_.Set(spare);
  cairn::v1::Instance unwanted = MakeInstance("web", "c", "10.0.0.3", 1);
  unwanted.set_weight(0);
  registry_.Set(unwanted);
  const ReadAnswer answer = Ask("web.service.cairn", DnsType::kA);
  ASSERT_THAT(answer.answers, SizeIs(1));
  EXPECT_EQ(answer.answers[0].data.back(), 1);
  // Of weight 0 only when there is nothing else, whatever its priority: as everywhere.
  cairn::v1::Instance gone = MakeInstance("web", "a", "10.0.0.1", 1);
  gone.set_state(cairn::v1::INSTANCE_STATE_CRITICAL);
  registry_.Set(gone);
  const ReadAnswer then = Ask("web.service.cairn", DnsType::kA);
  ASSERT_THAT(then.answers, SizeIs(1));
  EXPECT_EQ(then.answers[0].data.back(), 2);
}

TEST_F(DnsResponderTest, AServiceOfNamesIsAnAlias) {
  registry_.Set(MakeInstance("web", "a", "web.example.com", 80));
  const ReadAnswer answer = Ask("web.service.cairn", DnsType::kA);
  ASSERT_THAT(answer.answers, SizeIs(1));
  EXPECT_EQ(answer.answers[0].type, 5);
  EXPECT_EQ(answer.answers[0].data, Wire("web.example.com"));
  const ReadAnswer srv = Ask("web.service.cairn", DnsType::kSrv);
  ASSERT_THAT(srv.answers, SizeIs(1));
  EXPECT_THAT(srv.additional, IsEmpty());
}

TEST_F(DnsResponderTest, WhatIsNotThereIsSaidWithTheZone) {
  AddWeb(1);
  for (const char* name : {"other.service.cairn", "web.cairn", "web.service.shop.ns.cairn"}) {
    const ReadAnswer answer = Ask(name, DnsType::kSrv);
    EXPECT_EQ(answer.code, 3) << name;
    ASSERT_THAT(answer.authority, SizeIs(1));
    EXPECT_EQ(answer.authority[0].type, 6);
    EXPECT_EQ(answer.authority[0].owner, "cairn");
    EXPECT_EQ(answer.authority[0].ttl, 3u);
  }
  for (const char* name : {"service.cairn", "blue.web.service.cairn", "cairn"}) {
    const ReadAnswer answer = Ask(name, DnsType::kA);
    EXPECT_EQ(answer.code, 0) << name;
    EXPECT_THAT(answer.answers, IsEmpty());
    EXPECT_THAT(answer.authority, SizeIs(1));
  }
}

TEST_F(DnsResponderTest, TheZoneNamesItsServers) {
  EXPECT_EQ(Ask("cairn", DnsType::kSoa).answers.at(0).type, 6);
  const ReadAnswer servers = Ask("cairn", DnsType::kNs);
  EXPECT_THAT(servers.answers, SizeIs(2));
  EXPECT_THAT(servers.additional, SizeIs(2));
}

TEST_F(DnsResponderTest, RefusesWhatIsNotItsOwn) {
  AddWeb(1);
  EXPECT_EQ(Ask("example.com", DnsType::kA).code, 5);
  EXPECT_EQ(Ask("", DnsType::kNs).code, 5);
  EXPECT_EQ(Ask("cairn", DnsType::kAxfr).code, 5);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA, {.cls = 3}).code, 5);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA, {.opcode = 2}).code, 4);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA, {.udp_bytes = 1232, .edns_version = 1}).extended_code, 1);
  std::string malformed = MakeQuery("web.service.cairn", DnsType::kA);
  malformed.resize(20);
  EXPECT_EQ(ReadDnsAnswer(responder_.Respond(malformed, DnsTransport::kUdp)).code, 1);
  EXPECT_THAT(std::string(responder_.Respond("scrap", DnsTransport::kUdp)), IsEmpty());
}

TEST_F(DnsResponderTest, AMemberThatCannotBeTrustedSaysSo) {
  AddWeb(1);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA).code, 0);
  serving_ = false;
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA).code, 2);
}

TEST_F(DnsResponderTest, APartOfTheCatalogIsNoAnswer) {
  AddWeb(1);
  registry_.whole = false;
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA).code, 2);
  EXPECT_EQ(Ask("other.service.cairn", DnsType::kA).code, 2) << "it may be among the rest";
  registry_.whole = true;
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(1));
}

TEST_F(DnsResponderTest, ManyInstancesAreCutOverUdpAndWholeOverTcp) {
  AddWeb(200);
  const ReadAnswer cut = Ask("web.service.cairn", DnsType::kA, {.udp_bytes = 1232});
  EXPECT_TRUE(cut.truncated);
  EXPECT_GT(cut.answers.size(), 50u);
  const ReadAnswer whole = Ask("web.service.cairn", DnsType::kA, {}, DnsTransport::kTcp);
  EXPECT_FALSE(whole.truncated);
  EXPECT_THAT(whole.answers, SizeIs(200));
}

TEST_F(DnsResponderTest, AnAnswerThatFitsTheClientsSizeComesWhole) {
  AddWeb(60);
  const ReadAnswer answer = Ask("_web._tcp.service.cairn", DnsType::kSrv, {.udp_bytes = 8192});
  EXPECT_FALSE(answer.truncated);
  EXPECT_THAT(answer.answers, SizeIs(60));
  EXPECT_THAT(answer.additional, SizeIs(60));
  constexpr uint16_t kExactBytes = 12 + 23 + 60 * 16 + 11;  // header, question, addresses, EDNS
  EXPECT_FALSE(Ask("web.service.cairn", DnsType::kA, {.udp_bytes = kExactBytes}).truncated);
  const ReadAnswer cut = Ask("web.service.cairn", DnsType::kA, {.udp_bytes = kExactBytes - 1});
  EXPECT_TRUE(cut.truncated);
  EXPECT_THAT(cut.answers, SizeIs(59));
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA, {.udp_bytes = 1}).answers, SizeIs(29)) << "512 bytes";
}

TEST_F(DnsResponderTest, OnlyTheSizeOfAMessageLimitsAnAnswer) {
  for (int i = 0; i < 2000; ++i) {
    const std::string address = "10.0." + std::to_string(i / 256) + "." + std::to_string(i % 256);
    registry_.Set(MakeInstance("web", address, address, 80));
  }
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA, {.udp_bytes = 65535}).answers, SizeIs(2000));
  const std::string query = MakeQuery("web.service.cairn", DnsType::kSrv, {.udp_bytes = 65535});
  EXPECT_LE(responder_.Respond(query, DnsTransport::kUdp).size(), kDnsLargestUdpBytes);
  const ReadAnswer over_tcp = Ask("web.service.cairn", DnsType::kSrv, {}, DnsTransport::kTcp);
  EXPECT_FALSE(over_tcp.truncated);
  EXPECT_THAT(over_tcp.answers, SizeIs((65535 - 12 - 23) / 39));
}

TEST_F(DnsResponderTest, ACutAnswerKeepsItsInstancesInChangingOrder) {
  AddWeb(100);
  for (const DnsType type : {DnsType::kSrv, DnsType::kA, DnsType::kAny}) {
    const std::set<std::string> shown = DataOf(Ask("web.service.cairn", type, {.udp_bytes = 1232}).answers);
    std::set<std::string> first;
    for (int i = 0; i < 20; ++i) {
      registry_.Set(MakeInstance("web", "w1", "10.0.0.1", 8001));  // discards the cached answer
      const ReadAnswer answer = Ask("web.service.cairn", type, {.udp_bytes = 1232});
      EXPECT_TRUE(answer.truncated);
      EXPECT_EQ(DataOf(answer.answers), shown);
      first.insert(answer.answers.at(0).data);
    }
    EXPECT_GT(first.size(), 1U);
  }
}

TEST_F(DnsResponderTest, AFurtherInstanceDisplacesOneAtMost) {
  AddWeb(50);
  for (int count = 51; count < 70; ++count) {
    const std::set<std::string> before = DataOf(Ask("web.service.cairn", DnsType::kSrv).answers);
    AddWeb(count);
    const std::set<std::string> after = DataOf(Ask("web.service.cairn", DnsType::kSrv).answers);
    EXPECT_LE(std::ranges::count_if(before, [&](const std::string& one) { return !after.contains(one); }), 1);
  }
}

TEST_F(DnsResponderTest, TheSameAdditionalRecordsRemain) {
  AddWeb(25);
  const ReadAnswer first = Ask("web.service.cairn", DnsType::kSrv, {.udp_bytes = 1232});
  ASSERT_THAT(first.answers, SizeIs(25));
  ASSERT_LT(first.additional.size(), 25U);
  for (int i = 0; i < 8; ++i) {
    EXPECT_EQ(DataOf(Ask("web.service.cairn", DnsType::kSrv, {.udp_bytes = 1232}).additional),
              DataOf(first.additional));
  }
}

TEST_F(DnsResponderTest, AServiceMayBeginWithAnUnderscore) {
  registry_.Set(MakeInstance("_web", "a", "10.0.0.1", 80));
  EXPECT_THAT(Ask("_web.service.cairn", DnsType::kA).answers, SizeIs(1));
  EXPECT_THAT(Ask("__web._tcp.service.cairn", DnsType::kSrv).answers, SizeIs(1));
  EXPECT_EQ(Ask("_http.service.cairn", DnsType::kA).code, 0) << "_NAME._http.service is below it";
}

TEST_F(DnsResponderTest, NodesResolveByName) {
  cairn::v1::Instance service = MakeInstance("web", "app1/web", "10.0.0.9", 80);
  (*service.mutable_metadata())[kNodeAddressKey] = "10.0.0.1";
  registry_.Set(service);
  AddNode("DB1.example", "10.0.0.2");
  AddNode("far", "db.example.com");
  EXPECT_EQ(Ask("App1.node.cairn", DnsType::kA).answers.at(0).data.back(), 1);
  EXPECT_EQ(Ask("db1.Example.node.dc1.cairn", DnsType::kA).answers.at(0).data.back(), 2);
  EXPECT_EQ(Ask("far.node.cairn", DnsType::kA).answers.at(0).data, Wire("db.example.com"));
  for (const char* name : {"app1.node.cairn", "example.node.cairn"}) {
    const ReadAnswer answer = Ask(name, DnsType::kAaaa);
    EXPECT_EQ(answer.code, 0) << name;
    EXPECT_THAT(answer.answers, IsEmpty());
  }
  EXPECT_EQ(Ask("other.node.cairn", DnsType::kA).code, 3);
  AddNode("DB1.example", "10.0.0.3");
  EXPECT_EQ(Ask("db1.example.node.cairn", DnsType::kA).answers.at(0).data.back(), 3);
}

TEST_F(DnsResponderTest, TheAddressOfANodeResolvesToItsName) {
  AddNode("db1", "10.0.0.2");
  AddNode("db2", "::2");
  EXPECT_EQ(Ask("2.0.0.10.in-addr.arpa", DnsType::kPtr).answers.at(0).data, Wire("db1.node.dc1.cairn"));
  std::string v6 = "2.";
  for (int i = 1; i < 32; ++i) v6 += "0.";
  EXPECT_EQ(Ask(v6 + "ip6.arpa", DnsType::kPtr).answers.at(0).data, Wire("db2.node.dc1.cairn"));
  for (const char* name : {"3.0.0.10.in-addr.arpa", "0.10.in-addr.arpa", "x.0.0.10.in-addr.arpa", "arpa"}) {
    EXPECT_EQ(Ask(name, DnsType::kPtr).code, 5) << name;
  }
}

TEST_F(DnsResponderTest, ThePrimaryServerOfTheZoneHasAddresses) {
  EXPECT_TRUE(Ask("cairn", DnsType::kSoa).answers.at(0).data.starts_with(Wire("ns.cairn")));
  EXPECT_THAT(Ask("ns.cairn", DnsType::kA).answers, SizeIs(1));
  EXPECT_THAT(Ask("ns.cairn", DnsType::kAaaa).answers, SizeIs(1));
}

TEST_F(DnsResponderTest, AnyAnswersWithSrvRecordsAndAddresses) {
  AddWeb(1);
  const ReadAnswer answer = Ask("web.service.cairn", DnsType::kAny);
  ASSERT_THAT(answer.answers, SizeIs(2));
  EXPECT_EQ(answer.answers[0].type, 33);
  EXPECT_EQ(answer.answers[1].type, 1);
}

TEST_F(DnsResponderTest, TheAnswerRepeatsTheDnssecBit) {
  AddWeb(1);
  for (int i = 0; i < 12; ++i) {
    const bool asked = i % 3 == 0;
    EXPECT_EQ(Ask("web.service.cairn", DnsType::kA, {.udp_bytes = 1232, .dnssec_ok = asked}).dnssec_ok,
              asked);
  }
}

TEST_F(DnsResponderTest, AChangeIsInTheNextAnswer) {
  AddWeb(2);
  for (int i = 0; i < 50; ++i) EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(2));
  AddWeb(3);
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(3));
  cairn::v1::Instance failed = MakeInstance("web", "w1", "10.0.0.1", 8001);
  failed.set_state(cairn::v1::INSTANCE_STATE_CRITICAL);
  registry_.Set(failed);
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(2));
}

TEST_F(DnsResponderTest, AChangeOfAServiceInUpperCaseIsInTheNextAnswer) {
  registry_.Set(MakeInstance("Billing", "a", "10.0.0.1", 80));
  EXPECT_EQ(Ask("Billing.service.cairn", DnsType::kA).answers.at(0).data.back(), 1);
  registry_.Set(MakeInstance("Billing", "a", "10.0.0.2", 80));
  EXPECT_EQ(Ask("Billing.service.cairn", DnsType::kA).answers.at(0).data.back(), 2);
  EXPECT_EQ(Ask("billing.service.cairn", DnsType::kA).code, 3) << "another name";
}

TEST_F(DnsResponderTest, AnswersAreKeptButNeverForAnotherQuestion) {
  AddWeb(5);
  registry_.visits = 0;
  for (int i = 0; i < 100; ++i) {
    const QueryParts parts{.id = static_cast<uint16_t>(i), .recursion_desired = i % 2 == 0};
    const ReadAnswer answer =
        Ask(i % 3 == 0 ? "WeB.service.CAIRN" : "web.service.cairn", DnsType::kSrv, parts);
    EXPECT_EQ(answer.recursion_desired, i % 2 == 0);
    EXPECT_EQ(answer.answers.at(0).owner, answer.question);
    EXPECT_THAT(answer.answers, SizeIs(5));
    EXPECT_FALSE(answer.edns);
  }
  EXPECT_EQ(registry_.visits, 1);
  EXPECT_TRUE(Ask("web.service.cairn", DnsType::kSrv, {.udp_bytes = 1232}).edns);
  EXPECT_EQ(Ask("web.service.cairn", DnsType::kA).answers.at(0).type, 1);
}

TEST_F(DnsResponderTest, AnAnswerOfAReplacedStateIsNotKept) {
  AddWeb(1);
  Ask("web.service.cairn", DnsType::kA);
  registry_.visits = 0;
  ++registry_.rebuilt;
  for (int i = 0; i < 2; ++i) EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(1));
  EXPECT_EQ(registry_.visits, 1);
}

TEST_F(DnsResponderTest, AServiceThatHasFailedAsAWholeIsLookedThroughOnce) {
  cairn::v1::Instance failed = MakeInstance("web", "a", "10.0.0.1", 80);
  failed.set_state(cairn::v1::INSTANCE_STATE_CRITICAL);
  registry_.Set(failed);
  registry_.visits = 0;
  for (int i = 0; i < 100; ++i) {
    const ReadAnswer answer = Ask("web.service.cairn", DnsType::kA);
    EXPECT_EQ(answer.code, 0);
    EXPECT_THAT(answer.answers, IsEmpty());
    EXPECT_THAT(Ask("blue.web.service.cairn", DnsType::kSrv).answers, IsEmpty());
  }
  EXPECT_EQ(registry_.visits, 2);
  AddWeb(1);
  EXPECT_THAT(Ask("web.service.cairn", DnsType::kA).answers, SizeIs(1)) << "until it changes";
}

TEST_F(DnsResponderTest, EveryInstanceComesFirstNowAndThen) {
  AddWeb(4);
  std::map<std::string, int> first;
  for (int i = 0; i < 8000; ++i) ++first[Ask("web.service.cairn", DnsType::kA).answers.at(0).data];
  EXPECT_THAT(first, SizeIs(4));
  for (const auto& [address, count] : first) EXPECT_NEAR(count, 2000, 400);
}

TEST_F(DnsResponderTest, WhatIsKeptIsLimitedAndTheRarestGoesFirst) {
  DnsResponderOptions options = Options();
  options.kept_bytes = 64 << 10;
  DnsResponder responder(options, source_, 11);
  const auto ask = [&](const std::string& service) {
    return std::string(
        responder.Respond(MakeQuery(service + ".service.cairn", DnsType::kSrv, {}), DnsTransport::kUdp));
  };
  AddWeb(1);
  for (int i = 0; i < 500; ++i) {
    const std::string service = "s" + std::to_string(i);
    registry_.Set(MakeInstance(service, "a", "10.0.0.1", 80));
    EXPECT_FALSE(ask(service).empty());
    EXPECT_FALSE(ask("web").empty());
    EXPECT_LE(responder.stats().kept_bytes, options.kept_bytes);
  }
  EXPECT_GT(responder.stats().kept_bytes, options.kept_bytes / 2);
  const int visits = registry_.visits;
  ask("web");
  ask("s499");
  EXPECT_EQ(registry_.visits, visits) << "they are still there";
  ask("s0");
  EXPECT_EQ(registry_.visits, visits + 1);
}

TEST_F(DnsResponderTest, NamesThatStrangersMakeUpTakeNoMemory) {
  AddWeb(1);
  const uint64_t before = responder_.stats().rendered;
  for (int i = 0; i < 5000; ++i) Ask("x" + std::to_string(i) + ".service.cairn", DnsType::kA);
  EXPECT_EQ(responder_.stats().rendered - before, 5000u);
  EXPECT_EQ(responder_.stats().by_code[3], 5000u);
}

}  // namespace
}  // namespace cairn::server
