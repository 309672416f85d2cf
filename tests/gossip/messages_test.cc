// What the parser and the state machine do with messages that no correct agent sends.
#include <optional>
#include <string>
#include <vector>

#include "client/gossip/node.h"
#include "client/gossip/wire.h"
#include "gtest/gtest.h"
#include "tests/gossip/seed.h"
#include "tests/gossip/simulated_pool.h"

namespace cairn::gossip {
namespace {

Entry LiveEntry(int agent, const std::string& record = "") {
  Entry entry;
  entry.set_agent(SimulatedPool::IdOf(agent));
  entry.set_version(1);
  entry.set_run(1);
  entry.set_digest(HashOf(record));
  entry.set_size(static_cast<uint32_t>(record.size()));
  if (record.size() <= kInlineRecordBytes) entry.set_record(record);
  return entry;
}

class Messages : public ::testing::Test {
 protected:
  Message From(int agent) const {
    Message message;
    message.set_from(SimulatedPool::IdOf(agent));
    message.set_from_run(1);
    message.set_to_run(node_.table().self().run);
    return message;
  }

  uint32_t Below(uint64_t bound) { return static_cast<uint32_t>(random_.Below(bound)); }
  // Mostly small, so that generated messages refer to each other.
  uint32_t AnyNumber() { return Below(8) == 0 ? static_cast<uint32_t>(random_.Next()) : Below(4); }
  std::string AnyRecord() { return std::string(size_t{Below(5)} * 480, 'r'); }

  Entry AnyEntry() {
    Entry entry = LiveEntry(static_cast<int>(Below(8)), AnyRecord());
    entry.set_version(static_cast<uint64_t>(now_ / kSecond) + Below(4));
    entry.set_state(static_cast<State>(Below(4)));
    entry.set_run(1 + Below(2));
    if (Below(16) == 0) entry.set_size(AnyNumber());
    if (Below(2) == 0) entry.set_accuser(SimulatedPool::IdOf(static_cast<int>(Below(8))));
    return entry;
  }

  Message AnyMessage() {
    Message message = From(static_cast<int>(Below(8)));
    for (uint32_t i = Below(3); i > 0; --i) *message.add_rumours() = AnyEntry();
    const std::string agent = SimulatedPool::IdOf(static_cast<int>(Below(8)));
    switch (Below(10)) {
      case 0:
        message.mutable_ping()->set_number(AnyNumber());
        break;
      case 1:
        message.mutable_ack()->set_number(AnyNumber());
        message.mutable_ack()->set_table_hash(AnyNumber());
        break;
      case 2:
        message.mutable_ping_for()->set_target(agent);
        break;
      case 3:
        message.mutable_nack()->set_number(AnyNumber());
        break;
      case 4:
        message.mutable_hello();
        break;
      case 5:
        for (size_t i = Below(8) == 0 ? 1 : 0; i < kBuckets; ++i)
          message.mutable_repair()->add_bucket_hashes(AnyNumber());
        break;
      case 6:
        message.mutable_repair_answer()->set_number(AnyNumber());
        message.mutable_repair_answer()->set_index(AnyNumber());
        message.mutable_repair_answer()->set_count(AnyNumber());
        message.mutable_repair_answer()->set_complete(true);
        *message.mutable_repair_answer()->add_entries() = AnyEntry();
        break;
      case 7:
        message.mutable_pull()->set_agent(agent);
        message.mutable_pull()->set_digest(HashOf(AnyRecord()));
        message.mutable_pull()->set_parts(AnyNumber());
        break;
      default:
        message.mutable_part()->set_agent(agent);
        message.mutable_part()->set_digest(HashOf(AnyRecord()));
        message.mutable_part()->set_index(AnyNumber());
        message.mutable_part()->set_data(std::string(size_t{Below(3)} * 480, Below(4) == 0 ? 'x' : 'r'));
    }
    return message;
  }

  void Damage(std::string* bytes) {
    const size_t at = Below(bytes->size());
    switch (Below(3)) {
      case 0:
        (*bytes)[at] = static_cast<char>(random_.Next());
        break;
      case 1:
        bytes->erase(at, 1 + Below(8));
        break;
      default:
        bytes->insert(at, bytes->substr(Below(bytes->size()), Below(32)));
    }
  }

  balance::Random random_{TestSeed()};
  Millis now_ = 0;
  Node node_{{.id = SimulatedPool::IdOf(0), .seed = 1}, now_};
};

TEST_F(Messages, GeneratedAndDamagedOnesKeepTheInvariants) {
  const google::protobuf::LogSilencer quiet;
  constexpr int kRounds = 60'000;
  int accepted = 0;
  for (int round = 0; round < kRounds; ++round) {
    std::string bytes = AnyMessage().SerializeAsString();
    if (Below(2) == 0) Damage(&bytes);
    now_ += Below(20);
    node_.Tick(now_);
    if (const std::optional<Message> message = ParseMessage(bytes)) {
      ++accepted;
      node_.Receive(*message, now_);
    }
    for (const Outgoing& outgoing : node_.TakeOutgoing()) {
      ASSERT_LE(outgoing.message.ByteSizeLong() + kSealBytes, kDatagramBytes);
      ASSERT_TRUE(ParseId(outgoing.to)) << outgoing.to;
    }
    for (const std::string& id : node_.TakeChanged()) {
      const Member* member = node_.table().Find(id);
      if (member == nullptr || member->record == nullptr) continue;
      ASSERT_EQ(HashOf(*member->record), member->record_digest);
    }
    ASSERT_EQ(node_.table().self().state, ALIVE);
  }
  EXPECT_GT(accepted, kRounds / 4);
  EXPECT_LT(accepted, kRounds * 3 / 4);
}

TEST_F(Messages, ForAnEarlierRunChangeNothing) {
  node_.TakeChanged();
  Message message = From(1);
  message.set_to_run(message.to_run() + 1);
  message.mutable_ping();
  *message.add_rumours() = LiveEntry(1);
  node_.Receive(message, now_);
  EXPECT_TRUE(node_.TakeChanged().empty());
  const std::vector<Outgoing> sent = node_.TakeOutgoing();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_TRUE(sent[0].message.has_hello());
  EXPECT_EQ(sent[0].to, message.from());
}

TEST_F(Messages, CannotGrowTheTableBeyondItsLimit) {
  Message message = From(1);
  for (int agent = 1; agent < static_cast<int>(kMostAgents) + 100; ++agent)
    *message.add_rumours() = LiveEntry(agent);
  node_.Receive(message, now_);
  EXPECT_EQ(node_.table().peer_count(), kMostAgents - 1);

  message = From(1);
  *message.add_rumours() = LiveEntry(2);
  message.mutable_rumours(0)->set_state(LEFT);
  *message.add_rumours() = LiveEntry(5000);
  node_.Receive(message, now_);
  EXPECT_EQ(node_.table().Find(SimulatedPool::IdOf(2)), nullptr);
  EXPECT_NE(node_.table().Find(SimulatedPool::IdOf(5000)), nullptr);
}

TEST_F(Messages, CannotRaiseTheSendRateOrSilenceAcks) {
  node_.SetRecord(std::string(kMostRecordBytes, 'r'), now_);
  Message pull = From(1);
  pull.mutable_pull()->set_agent(node_.table().self().id);
  pull.mutable_pull()->set_digest(node_.table().self().digest);
  pull.mutable_pull()->set_parts(UINT32_MAX);
  size_t bytes = 0;
  for (; now_ < kSecond; ++now_) {
    node_.Receive(pull, now_);
    for (const Outgoing& outgoing : node_.TakeOutgoing())
      bytes += outgoing.message.ByteSizeLong() + kSealBytes;
  }
  EXPECT_GT(bytes, size_t{kMostBytesInASecond / 2});
  EXPECT_LE(bytes, size_t{kMostBytesInASecond});
  Message ping = From(1);
  ping.mutable_ping();
  node_.Receive(ping, now_);
  EXPECT_TRUE(node_.TakeOutgoing().at(0).message.has_ack());
}

TEST_F(Messages, NameAgentsInOneSpellingOnly) {
  EXPECT_EQ(IdOf({"fd00:0::0001", 7380}), "[fd00::1]:7380");
  for (const char* id : {"10.0.0.7:7380", "[fd00::1]:1", "[::1]:65535"}) EXPECT_TRUE(ParseId(id)) << id;
  for (const char* id :
       {"", ":", "[:1", "10.0.0.7", "10.0.0.7:0", "10.0.0.7:07380", "10.0.0.7:65536", "name:7380",
        "0.0.0.0:7380", "224.0.0.1:7380", "255.255.255.255:7380", "[fd00:0::1]:7380", "[ff02::1]:7380"}) {
    EXPECT_FALSE(ParseId(id)) << id;
  }
}

}  // namespace
}  // namespace cairn::gossip
