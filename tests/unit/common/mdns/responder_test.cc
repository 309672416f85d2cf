#include "common/mdns/responder.h"

#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace cairn::mdns {
namespace {

using server::DnsNameData;
using std::chrono::milliseconds;

// Makes a query of a response, so that the parser reads its questions and answers.
std::string AsQuery(std::string packet) {
  packet[2] = 0;
  return packet;
}

class ResponderTest : public testing::Test {
 protected:
  Record Pointer(int number) const {
    return {type_, DnsType::kPtr, DnsNameData({std::to_string(number), "_web", "_tcp", "local"})};
  }

  std::vector<Answer> After(int ms) {
    now_ += milliseconds(ms);
    std::vector<Answer> answers;
    for (const std::string& packet : responder_.TakeDue(now_)) {
      EXPECT_LE(packet.size(), kResponseBytes);
      EXPECT_FALSE(ParseQuery(packet).has_value()) << "a response must not cause another";
      sent_bytes_ += static_cast<int64_t>(packet.size());
      const Query parsed = ParseQuery(AsQuery(packet)).value_or(Query());
      answers.insert(answers.end(), parsed.known.begin(), parsed.known.end());
    }
    return answers;
  }

  void Settle(const std::set<Record>& records) {
    responder_.Set(records, now_);
    for (int i = 0; i < 10; ++i) After(1000);
  }

  const std::string type_ = DnsNameData({"_web", "_tcp", "local"});
  const Query browse_{.questions = {{DnsNameData({"_WEB", "_tcp", "local"}), DnsType::kPtr}}, .known = {}};
  Responder responder_;
  Time now_;
  int64_t sent_bytes_ = 0;
};

TEST_F(ResponderTest, AnnouncesTwiceAndSaysGoodbyeOnce) {
  const Record listed{NameOfServiceList(), DnsType::kPtr, type_};
  responder_.Set({Pointer(1), listed}, now_);
  EXPECT_EQ(After(0).size(), 2U);
  EXPECT_TRUE(After(999).empty());
  EXPECT_EQ(After(1).size(), 2U);
  EXPECT_TRUE(After(500'000).empty());
  responder_.Set({}, now_);
  const std::vector<Answer> goodbyes = After(0);
  ASSERT_EQ(goodbyes.size(), 1U);
  EXPECT_EQ(goodbyes[0].record, Pointer(1));
  EXPECT_EQ(goodbyes[0].ttl_s, 0U);
  responder_.Receive(browse_, now_);
  EXPECT_TRUE(After(5000).empty());
}

TEST_F(ResponderTest, LeavesOutAnswersThatTheAskerKnowsForLongEnough) {
  Settle({Pointer(1), Pointer(2)});
  Query query = browse_;
  query.known = {{Pointer(1), kTtlSeconds / 2}, {Pointer(2), kTtlSeconds / 2 - 1}};
  responder_.Receive(query, now_);
  const std::vector<Answer> answers = After(100);
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].record, Pointer(2));
}

TEST_F(ResponderTest, DeniesTheTypesThatItsOwnNamesLack) {
  const std::string host = DnsNameData({"h", "local"});
  Settle({Pointer(1), {host, DnsType::kA, "abcd"}});
  const auto answers_to = [this](const std::string& name, DnsType type) {
    const Query query{.questions = {{name, type}}, .known = {}};
    return ParseResponse(responder_.AnswerOneShot(query, now_)).value_or(Response()).records;
  };
  const Record denial{host, kNsec, host + std::string{0, 1, 0x40}};
  EXPECT_EQ(answers_to(host, DnsType::kAaaa), std::vector{denial});
  EXPECT_EQ(answers_to(host, DnsType::kAny).size(), 1U);
  EXPECT_TRUE(answers_to(type_, DnsType::kA).empty()) << "others share this name";
  EXPECT_TRUE(answers_to(DnsNameData({"other", "local"}), DnsType::kAaaa).empty());
  responder_.Receive({.questions = {{host, DnsType::kAaaa}}, .known = {}}, now_);
  const std::vector<Answer> multicast = After(100);
  ASSERT_EQ(multicast.size(), 1U);
  EXPECT_EQ(multicast[0].record, denial);
}

TEST_F(ResponderTest, SendsARecordOnceASecondAtMost) {
  Settle({Pointer(1)});
  size_t sent = 0;
  for (int i = 0; i < 100; ++i) {
    responder_.Receive(browse_, now_);
    sent += After(100).size();
  }
  EXPECT_EQ(sent, 10U);
}

TEST_F(ResponderTest, AFloodOfQueriesStaysWithinTheRatesAndLetsAGoodbyePass) {
  std::set<Record> records;
  for (int i = 0; i < 3000; ++i) records.insert(Pointer(i));
  Settle(records);
  sent_bytes_ = 0;
  int64_t unicast_bytes = 0;
  int goodbyes = 0;
  for (int i = 0; i < 100; ++i) {
    responder_.Receive(browse_, now_);
    for (int j = 0; j < 10; ++j)
      unicast_bytes += static_cast<int64_t>(responder_.AnswerOneShot(browse_, now_).size());
    if (i == 20) {
      records.erase(std::prev(records.end()));
      responder_.Set(records, now_);
    }
    for (const Answer& answer : After(100)) goodbyes += answer.ttl_s == 0 ? 1 : 0;
  }
  for (const int64_t bytes : {sent_bytes_, unicast_bytes}) {
    EXPECT_LE(bytes, 11 * kBytesPerSecond);
    EXPECT_GE(bytes, 9 * kBytesPerSecond);
  }
  EXPECT_EQ(goodbyes, 1);
}

TEST_F(ResponderTest, GeneratedPacketsNeverChangeTheRecords) {
  const std::string host = DnsNameData({"h", "local"});
  const Record service{Pointer(1).data, DnsType::kSrv, server::DnsSrvData(0, 1, 80, {"h", "local"})};
  const std::set<Record> records = {Pointer(1), service, {host, DnsType::kA, "abcd"}};
  Settle(records);
  const std::string before = responder_.AnswerOneShot(browse_, now_);
  ResponseWriter valid;
  valid.AddQuestion({type_, DnsType::kAny});
  for (const Record& record : records) valid.AddAnswer({record, 5});
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  int accepted = 0;
  for (int i = 0; i < 100'000; ++i) {
    std::string packet = AsQuery(valid.bytes());
    for (auto changes = 1 + random() % 4; changes > 0; --changes) {
      // 0xc0 begins a pointer to another name.
      packet[random() % packet.size()] = static_cast<char>(random() % 3 == 0 ? 0xc0 : random());
    }
    if (random() % 4 == 0) packet.resize(random() % (2 * packet.size()));
    const std::optional<Query> query = ParseQuery(packet);
    if (!query) continue;
    ++accepted;
    responder_.Receive(*query, now_);
    EXPECT_LE(responder_.AnswerOneShot(*query, now_).size(), kResponseBytes);
    for (const Answer& answer : After(10)) {
      ASSERT_TRUE((records.contains(answer.record) || answer.record.type == kNsec) && answer.ttl_s != 0);
    }
  }
  EXPECT_GT(accepted, 1000);
  EXPECT_LT(accepted, 99'000);
  EXPECT_EQ(responder_.AnswerOneShot(browse_, now_ + milliseconds(1000)), before);
}

}  // namespace
}  // namespace cairn::mdns
