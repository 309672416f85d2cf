#include "common/mdns/cluster_records.h"

#include <random>
#include <string>
#include <vector>

#include "common/mdns/lookup.h"
#include "common/mdns/responder.h"
#include "gtest/gtest.h"

namespace cairn::mdns {
namespace {

std::set<Record> AllOf(std::vector<std::set<Record>> parts) {
  std::set<Record> all;
  for (std::set<Record>& part : parts) all.merge(part);
  return all;
}

// Returns the packet with which the owner of `records` answers a client.
std::string AnswerToBrowsing(const std::set<Record>& records) {
  Responder responder;
  responder.Set(records, Time());
  return responder.AnswerOneShot(
      ParseQuery(WriteQuery(7, {NameOfClientService(), DnsType::kPtr})).value_or(Query()), Time());
}

std::set<Record> RecordsIn(const std::string& packet) {
  const Response response = ParseResponse(packet).value_or(Response());
  return {response.records.begin(), response.records.end()};
}

TEST(ClusterRecordsTest, OneAnswerNamesAllMembersAndTheAnsweringOneComesFirst) {
  const std::string packet =
      AnswerToBrowsing(ClientPortRecords("m2", "prod", 2379, true, {"m1", "m2", "m3"}));
  EXPECT_EQ(server::JoinUrls(ClientUrlsIn(RecordsIn(packet), "prod", true)),
            "https://m2-prod.local:2379,https://m1-prod.local:2379,https://m3-prod.local:2379");
}

TEST(ClusterRecordsTest, KeepsClustersAndSchemesApart) {
  const std::set<Record> records =
      AllOf({ClientPortRecords("m1", "prod", 1, true, {"m1", "m2"}),
             ClientPortRecords("m2", "prod", 2, true, {"m1", "m2"}),
             ClientPortRecords("m3", "prod", 3, false, {}), ClientPortRecords("m4", "dev", 4, true, {"m4"})});
  EXPECT_EQ(server::JoinUrls(ClientUrlsIn(records, "prod", true)),
            "https://m1-prod.local:1,https://m2-prod.local:2");
  EXPECT_EQ(server::JoinUrls(ClientUrlsIn(records, "prod", false)), "http://m3-prod.local:3");
}

TEST(ClusterRecordsTest, AnAnswerCannotNameAHostOutsideTheCluster) {
  const std::set<Record> records =
      ClientPortRecords("m1", "prod", 2379, true, {"example.com:443/", "a.b", "-", ""});
  EXPECT_EQ(server::JoinUrls(ClientUrlsIn(records, "prod", true)), "https://m1-prod.local:2379");
  EXPECT_EQ(MemberOfHost("m1-prod.local", "prod"), "m1");
  for (const char* host : {"m1-dev.local", "-prod.local", "a.m1-prod.local", "m1-prod.local.example.com"})
    EXPECT_EQ(MemberOfHost(host, "prod"), std::nullopt) << host;
}

TEST(ClusterRecordsTest, TheLongestNamesFit) {
  const std::string longest(31, 'a');
  const std::string packet =
      AnswerToBrowsing(ClientPortRecords(longest, longest, 1, true, std::vector<std::string>(15, longest)));
  EXPECT_EQ(ClientUrlsIn(RecordsIn(packet), longest, true).size(), 1U);
  EXPECT_FALSE(CheckNamePart(longest + "a").ok());
}

TEST(ClusterRecordsTest, GeneratedResponsesGiveOnlyHostsOfTheCluster) {
  std::set<Record> records = ClientPortRecords("m1", "prod", 2379, true, {"m1", "m2", "m3"});
  records.insert({NameOfMember("m1", "prod"), DnsType::kA, "abcd"});
  const std::string valid = AnswerToBrowsing(records);
  ASSERT_EQ(AddressesOf(RecordsIn(valid), NameOfMember("m1", "prod")).size(), 1U);
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  int with_urls = 0;
  for (int i = 0; i < 50'000; ++i) {
    std::string packet = valid;
    for (auto changes = 1 + random() % 4; changes > 0; --changes) {
      // 0xc0 begins a pointer to another name.
      packet[random() % packet.size()] = static_cast<char>(random() % 3 == 0 ? 0xc0 : random());
    }
    if (random() % 4 == 0) packet.resize(random() % (2 * packet.size()));
    const std::set<Record> parsed = RecordsIn(packet);
    for (const auto& address : AddressesOf(parsed, NameOfMember("m1", "prod"))) {
      const auto bytes = address.to_bytes();
      ASSERT_TRUE(parsed.contains({NameOfMember("m1", "prod"), DnsType::kA, {bytes.begin(), bytes.end()}}));
    }
    const std::vector<server::Url> urls = ClientUrlsIn(parsed, "prod", true);
    with_urls += urls.empty() ? 0 : 1;
    for (const server::Url& url : urls)
      ASSERT_TRUE(url.tls && MemberOfHost(url.host, "prod").has_value()) << url.host;
  }
  EXPECT_GT(with_urls, 500);
  EXPECT_LT(with_urls, 49'000);
}

}  // namespace
}  // namespace cairn::mdns
