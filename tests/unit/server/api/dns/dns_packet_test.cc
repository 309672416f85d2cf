#include "common/dns/dns_packet.h"

#include "common/balance/random.h"
#include "gmock/gmock.h"
#include "tests/unit/server/api/dns/dns_messages.h"
#include "tests/unit/server/api/dns/fixed_registry.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using Verdict = DnsQuery::Verdict;

TEST(DnsQueryTest, ReadsAQuestion) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("Web.service.cairn", DnsType::kSrv, {.id = 77}));
  ASSERT_EQ(query.verdict, Verdict::kQuery);
  EXPECT_EQ(query.id, 77);
  EXPECT_THAT(query.name, ElementsAre("Web", "service", "cairn"));
  EXPECT_EQ(query.name_bytes, Wire("Web.service.cairn").size());
  EXPECT_EQ(query.type, DnsType::kSrv);
  EXPECT_EQ(query.cls, kDnsInternet);
  EXPECT_TRUE(query.recursion_desired);
  EXPECT_FALSE(query.edns);
}

TEST(DnsQueryTest, ReadsEdns) {
  const DnsQuery query =
      ParseDnsQuery(MakeQuery("cairn", DnsType::kA, {.udp_bytes = 4096, .edns_version = 1}));
  ASSERT_EQ(query.verdict, Verdict::kQuery);
  EXPECT_TRUE(query.edns);
  EXPECT_EQ(query.udp_bytes, 4096);
  EXPECT_EQ(query.edns_version, 1);
}

TEST(DnsQueryTest, TheRootHasNoLabels) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("", DnsType::kNs));
  ASSERT_EQ(query.verdict, Verdict::kQuery);
  EXPECT_THAT(query.name, IsEmpty());
}

TEST(DnsQueryTest, AnswersAndScrapsAreNoQueries) {
  EXPECT_EQ(ParseDnsQuery("").verdict, Verdict::kIgnore);
  EXPECT_EQ(ParseDnsQuery(std::string(11, '\0')).verdict, Verdict::kIgnore);
  std::string answer = MakeQuery("cairn", DnsType::kA);
  answer[2] = static_cast<char>(answer[2] | 0x80);
  EXPECT_EQ(ParseDnsQuery(answer).verdict, Verdict::kIgnore);
}

TEST(DnsQueryTest, MalformedOnesKeepTheirId) {
  std::string none = MakeQuery("cairn", DnsType::kA, {.id = 5}).substr(0, kDnsHeaderBytes);
  EXPECT_EQ(ParseDnsQuery(none).verdict, Verdict::kMalformed);  // says one question, has none
  EXPECT_EQ(ParseDnsQuery(none).id, 5);
  none[5] = 0;
  EXPECT_EQ(ParseDnsQuery(none).verdict, Verdict::kMalformed);  // has none, and says so
  std::string cut = MakeQuery("cairn", DnsType::kA);
  cut.pop_back();
  EXPECT_EQ(ParseDnsQuery(cut).verdict, Verdict::kMalformed);
}

TEST(DnsQueryTest, ANameThatPointsElsewhereIsMalformed) {
  std::string query = MakeQuery("", DnsType::kA);
  query.replace(kDnsHeaderBytes, 1, std::string("\xc0\x00", 2));  // into the header
  EXPECT_EQ(ParseDnsQuery(query).verdict, Verdict::kMalformed);
  query.replace(kDnsHeaderBytes, 2, std::string("\xc0\x0c", 2));  // at itself
  EXPECT_EQ(ParseDnsQuery(query).verdict, Verdict::kMalformed);
}

// Every message that differs from a good one by a few bytes is refused or read; none ends the process.
TEST(DnsQueryTest, SurvivesAnyBytes) {
  balance::Random random(7);
  size_t good = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string query = MakeQuery("blue.web.service.eu.zone.cairn", DnsType::kSrv, {.udp_bytes = 1232});
    for (uint64_t n = random.Next() % 4; n > 0; --n) {
      query[random.Next() % query.size()] = static_cast<char>(random.Next());
    }
    query.resize(query.size() - random.Next() % 3);
    const DnsQuery read = ParseDnsQuery(query);
    if (read.verdict == Verdict::kQuery) ++good;
    EXPECT_LE(RenderDnsAnswer(read, DnsAnswer(), kDnsPlainUdpBytes).size(), kDnsPlainUdpBytes);
  }
  EXPECT_GT(good, 1000u);
}

DnsAnswer Answers(size_t count, size_t additional) {
  DnsAnswer answer;
  const auto data = DnsAddressData(boost::asio::ip::make_address("10.0.0.1"));
  for (size_t i = 0; i < count; ++i) answer.answers.push_back({{"a", "cairn"}, DnsType::kA, 5, data});
  for (size_t i = 0; i < additional; ++i) {
    answer.additional.push_back({{"x" + std::to_string(i), "cairn"}, DnsType::kA, 5, data});
  }
  return answer;
}

TEST(DnsAnswerTest, SaysWhatWasAsked) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA, {.id = 9, .udp_bytes = 1232}));
  const std::string wire = RenderDnsAnswer(query, Answers(2, 1), kDnsEdnsUdpBytes);
  AnswerReader reader(wire);
  const ReadAnswer answer = reader.Read();
  EXPECT_TRUE(reader.AtEnd());
  EXPECT_EQ(answer.id, 9);
  EXPECT_TRUE(answer.response);
  EXPECT_TRUE(answer.authoritative);
  EXPECT_TRUE(answer.recursion_desired);
  EXPECT_FALSE(answer.truncated);
  EXPECT_EQ(answer.question, "a.cairn");
  ASSERT_THAT(answer.answers, SizeIs(2));
  EXPECT_EQ(answer.answers[0].owner, "a.cairn");
  EXPECT_EQ(answer.answers[0].ttl, 5u);
  EXPECT_EQ(answer.answers[0].data, std::string("\x0a\0\0\x01", 4));
  ASSERT_THAT(answer.additional, SizeIs(1));
  EXPECT_EQ(answer.additional[0].owner, "x0.cairn");
  EXPECT_TRUE(answer.edns);
}

// Clients drop answers to a question that is not theirs.
TEST(DnsAnswerTest, RepeatsTheClassOfTheQuestion) {
  const std::string asked = MakeQuery("version.bind", DnsType::kA, {.cls = 3});
  const std::string wire = RenderDnsAnswer(ParseDnsQuery(asked), DnsAnswer(), kDnsPlainUdpBytes);
  EXPECT_EQ(wire.substr(kDnsHeaderBytes), asked.substr(kDnsHeaderBytes));
}

TEST(DnsAnswerTest, CodesAboveFifteenStandInTheEdnsRecord) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA, {.udp_bytes = 1232}));
  DnsAnswer bad;
  bad.code = DnsCode::kBadVersion;
  const ReadAnswer answer = ReadDnsAnswer(RenderDnsAnswer(query, bad, kDnsPlainUdpBytes));
  EXPECT_EQ(answer.code, 0);
  EXPECT_EQ(answer.extended_code, 1);
}

TEST(DnsAnswerTest, ADegradedServiceIsSaidToClientsThatKnowEdns) {
  DnsAnswer degraded = Answers(1, 0);
  degraded.degraded = true;
  const std::string option(
      "\0\x0f\0\x0a\0\x03"
      "degraded",
      14);
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA, {.udp_bytes = 1232}));
  const std::string wire = RenderDnsAnswer(query, degraded, kDnsEdnsUdpBytes);
  EXPECT_NE(wire.find(option), std::string::npos);
  EXPECT_TRUE(ReadDnsAnswer(wire).edns);
  const DnsQuery plain = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA));
  EXPECT_EQ(RenderDnsAnswer(plain, degraded, kDnsPlainUdpBytes).find("degraded"), std::string::npos);
}

TEST(DnsAnswerTest, AdditionalRecordsGoFirstAndSilently) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA));
  const std::string wire = RenderDnsAnswer(query, Answers(10, 60), kDnsPlainUdpBytes);
  EXPECT_LE(wire.size(), kDnsPlainUdpBytes);
  const ReadAnswer answer = ReadDnsAnswer(wire);
  EXPECT_FALSE(answer.truncated);
  EXPECT_THAT(answer.answers, SizeIs(10));
  EXPECT_GT(answer.additional.size(), 5u);
  EXPECT_LT(answer.additional.size(), 60u);
}

TEST(DnsAnswerTest, TooManyAnswersAreTruncated) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA));
  const std::string wire = RenderDnsAnswer(query, Answers(200, 10), kDnsPlainUdpBytes);
  EXPECT_LE(wire.size(), kDnsPlainUdpBytes);
  EXPECT_GT(wire.size(), kDnsPlainUdpBytes - 20);  // as many as fit
  EXPECT_TRUE(ReadDnsAnswer(wire).truncated);
  EXPECT_THAT(ReadDnsAnswer(RenderDnsAnswer(query, Answers(200, 10), kDnsTcpBytes)).answers, SizeIs(200));
}

TEST(DnsAnswerTest, RecordsThatCannotFitAreNotRendered) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("a.cairn", DnsType::kA));
  DnsAnswer answer = Answers(100, 0);
  const std::string wire = RenderDnsAnswer(query, answer, kDnsPlainUdpBytes);
  // Rendering it would end the process: no record takes as much.
  answer.answers.push_back({{"a", "cairn"}, DnsType::kA, 5, std::string(70'000, 'x')});
  EXPECT_EQ(RenderDnsAnswer(query, answer, kDnsPlainUdpBytes), wire);
  answer = Answers(1, 100);
  const std::string with_additional = RenderDnsAnswer(query, answer, kDnsPlainUdpBytes);
  answer.additional.push_back({{"a", "cairn"}, DnsType::kA, 5, std::string(70'000, 'x')});
  EXPECT_EQ(RenderDnsAnswer(query, answer, kDnsPlainUdpBytes), with_additional);
}

TEST(DnsAnswerTest, AsManyOfTheSmallestRecordsAsFit) {
  const DnsQuery query = ParseDnsQuery(MakeQuery("", DnsType::kA));
  DnsAnswer answer;
  answer.answers.assign(200, {{}, DnsType::kA, 5, "x"});
  constexpr size_t kRecordBytes = 12;
  const size_t most = (kDnsPlainUdpBytes - RenderTruncated(query).size()) / kRecordBytes;
  const ReadAnswer read = ReadDnsAnswer(RenderDnsAnswer(query, answer, kDnsPlainUdpBytes));
  EXPECT_TRUE(read.truncated);
  EXPECT_THAT(read.answers, SizeIs(most));
  answer.answers.resize(most);
  EXPECT_FALSE(ReadDnsAnswer(RenderDnsAnswer(query, answer, kDnsPlainUdpBytes)).truncated);
}

TEST(DnsAnswerTest, OfAMalformedQueryThereIsNoQuestionToRepeat) {
  DnsQuery query;
  query.verdict = Verdict::kMalformed;
  query.id = 3;
  DnsAnswer refused;
  refused.code = DnsCode::kFormatError;
  const ReadAnswer answer = ReadDnsAnswer(RenderDnsAnswer(query, refused, kDnsPlainUdpBytes));
  EXPECT_EQ(answer.id, 3);
  EXPECT_EQ(answer.code, 1);
  EXPECT_EQ(answer.question, "");
}

}  // namespace
}  // namespace cairn::server
