// Each rule of ZooKeeper's history must detect its violation.
#include "tests/simulation/zookeeper_history.h"

#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::sim {
namespace {

using ::testing::HasSubstr;
using zookeeper::Code;
using zookeeper::EventType;
using zookeeper::Op;

constexpr int64_t kSession = 2;
constexpr absl::Duration kTimeout = absl::Seconds(3);

class ZooKeeperHistoryTest : public ::testing::Test {
 protected:
  // The session begins at zxid 2, and creates the ephemeral node /a at zxid 3.
  ZooKeeperHistoryTest() {
    Apply({.attached = {kSession}});
    Reconnect();
    Send({.op = Op::kCreate, .path = "/a", .data = "0", .mode = zookeeper::CreateMode::kEphemeral});
    ApplySet("0");
    Answer({.zxid = 3});
  }

  void Apply(const ZkRevision& revision, absl::Duration now = {}) {
    history_.OnApplied(++zxid_, revision, now);
  }
  void ApplySet(const std::string& data) { Apply({.nodes = {{"/a", data, kSession}}}); }
  void Expire(absl::Duration now) { Apply({.nodes = {{"/a"}}, .ended = {kSession}}, now); }
  void Reconnect() {
    connection_ = history_.Connected(kSession, kTimeout);
    answered_ = sent_;
  }
  void Send(ZkOperation operation) { history_.Sent(connection_, {++sent_, {std::move(operation)}}); }
  void SendSet(std::string data) { Send({.op = Op::kSetData, .path = "/a", .data = std::move(data)}); }
  void SendGet(bool watch = false) { Send({.op = Op::kGetData, .path = "/a", .watch = watch}); }
  void Answer(ZkAnswer answer) {
    answer.xid = ++answered_;
    history_.Answered(connection_, answer);
  }
  // Leaves the set at zxid 4 unanswered.
  void WatchAndSet() {
    SendGet(/*watch=*/true);
    Answer({.zxid = 3});
    SendSet("1");
    ApplySet("1");
  }
  void Notify() { history_.Notified(connection_, {EventType::kDataChanged, "/a", 4}); }
  void ExpectViolation(const char* text) { EXPECT_THAT(history_.violation(), HasSubstr(text)); }

  ZooKeeperHistory history_{ZooKeeperHistory::Terms{}};
  size_t connection_ = 0;
  int64_t zxid_ = 1;
  int32_t sent_ = 0;
  int32_t answered_ = 0;
};

TEST_F(ZooKeeperHistoryTest, AcceptsACorrectHistory) {
  WatchAndSet();
  Reconnect();
  EXPECT_THAT(history_.WatchesOf(kSession).data, ::testing::ElementsAre("/a"));
  Send({.op = Op::kSetWatches2});
  Notify();
  Answer({.zxid = 4});
  SendGet();
  Answer({.zxid = 4, .text = "1"});
  history_.Heard(connection_, {absl::Seconds(1), absl::Seconds(1)});
  Expire(absl::Seconds(3));
  history_.ToldExpired(kSession);
  EXPECT_EQ(history_.violation(), "");
  EXPECT_EQ(history_.CheckEnd({}, absl::Seconds(1), absl::Minutes(1)), "");
}

TEST_F(ZooKeeperHistoryTest, DetectsMembersThatDiffer) {
  history_.OnApplied(3, {}, absl::ZeroDuration());
  ExpectViolation("two members apply different changes");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnswersOutOfOrder) {
  SendGet();
  SendGet();
  history_.Answered(connection_, {.xid = sent_, .zxid = 3});
  ExpectViolation("out of order");
}

TEST_F(ZooKeeperHistoryTest, DetectsASkippedWrite) {
  SendSet("1");
  SendSet("2");
  ApplySet("2");
  ExpectViolation("form no prefix");
}

TEST_F(ZooKeeperHistoryTest, DetectsAWriteThatIsAppliedTwice) {
  SendSet("1");
  ApplySet("1");
  ApplySet("1");
  ExpectViolation("no unanswered request changes /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsALostWrite) {
  SendSet("1");
  Apply({});
  Answer({.zxid = 4});
  ExpectViolation("is not at zxid 4");
}

TEST_F(ZooKeeperHistoryTest, DetectsARefusedWriteThatWasApplied) {
  SendSet("1");
  ApplySet("1");
  Answer({.zxid = 4, .code = Code::kQuotaExceeded});
  ExpectViolation("was applied, but is refused");
}

TEST_F(ZooKeeperHistoryTest, DetectsWrongData) {
  SendGet();
  Answer({.zxid = 3, .text = "1"});
  ExpectViolation("other data of /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsAWrongStat) {
  SendGet();
  Answer({.zxid = 3, .stat = zookeeper::Stat{.czxid = 3}});
  ExpectViolation("other Stat fields of /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsAWrongError) {
  SendGet();
  Answer({.zxid = 3, .code = Code::kNoNode});
  ExpectViolation("unlike the model");
}

TEST_F(ZooKeeperHistoryTest, DetectsAStaleReadAfterASync) {
  Apply({});
  Send({.op = Op::kSync});
  SendGet();
  Answer({.zxid = 3});
  Answer({.zxid = 3});
  ExpectViolation("after a sync that began at zxid 4");
}

TEST_F(ZooKeeperHistoryTest, DetectsAFallingZxidOnAnotherMember) {
  Reconnect();
  SendGet();
  Answer({.zxid = 2, .code = Code::kNoNode});
  ExpectViolation("falls from 3 to 2");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnEventBeforeTheAnswerThatSetsItsWatch) {
  SendGet(/*watch=*/true);
  SendSet("1");
  ApplySet("1");
  Notify();
  ExpectViolation("none of its watches awaits");
}

TEST_F(ZooKeeperHistoryTest, DetectsAWatchThatFiresTwice) {
  WatchAndSet();
  Notify();
  ASSERT_EQ(history_.violation(), "");
  Notify();
  ExpectViolation("none of its watches awaits");
}

TEST_F(ZooKeeperHistoryTest, DetectsChangedDataBeforeItsEvent) {
  WatchAndSet();
  Answer({.zxid = 4});
  ExpectViolation("sees zxid 4 without event 3 of /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnEventThatAReconnectLoses) {
  WatchAndSet();
  Reconnect();
  Send({.op = Op::kSetWatches2});
  Answer({.zxid = 4});
  ExpectViolation("sees zxid 4 without event 3 of /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsAWriteOfAnOldConnection) {
  SendSet("1");
  Reconnect();
  ApplySet("1");
  ExpectViolation("an old connection of session 2");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnEphemeralNodeThatOutlivesItsSession) {
  Apply({.ended = {kSession}});
  ExpectViolation("/a outlives its session");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnEphemeralNodeThatIsDeletedBeforeItsSession) {
  Apply({.nodes = {{"/a"}}});
  ExpectViolation("no unanswered request changes /a");
}

TEST_F(ZooKeeperHistoryTest, DetectsAnExpiryWhileTheClientIsConnected) {
  history_.Heard(connection_, {absl::Seconds(1), absl::Seconds(1)});
  Expire(absl::Milliseconds(2900));
  ExpectViolation("trusts its locks");
}

TEST_F(ZooKeeperHistoryTest, AFrameForASilentClientPromisesOneTimeoutAfterItsLastPacket) {
  history_.Heard(connection_, {.sent = absl::Seconds(3), .last_input = absl::Seconds(1)});
  Expire(absl::Seconds(4));
  EXPECT_EQ(history_.violation(), "");
  history_.Heard(connection_, {.sent = absl::Seconds(3), .last_input = absl::Milliseconds(1100)});
  ExpectViolation("trusts its locks");
}

TEST_F(ZooKeeperHistoryTest, DetectsAFrameAfterTheExpiry) {
  Expire(absl::Seconds(4));
  history_.Heard(connection_, {absl::Seconds(5), absl::Seconds(5)});
  ExpectViolation("trusts its locks");
}

TEST_F(ZooKeeperHistoryTest, DetectsALiveSessionThatIsCalledExpired) {
  history_.ToldExpired(kSession);
  ExpectViolation("is called expired");
}

TEST_F(ZooKeeperHistoryTest, DetectsASessionThatNeverExpires) {
  EXPECT_EQ(history_.CheckEnd({kSession}, absl::Seconds(1), absl::Minutes(1)), "");
  EXPECT_THAT(history_.CheckEnd({}, absl::Seconds(1), absl::Minutes(1)), HasSubstr("still lives"));
}

}  // namespace
}  // namespace cairn::sim
