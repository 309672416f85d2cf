#include "server/wire/transport/transport.h"

#include <gmock/gmock.h>
#include <sys/resource.h>

#include <algorithm>
#include <future>
#include <random>

#include "absl/strings/str_cat.h"
#include "server/wire/transport/member_inquiry.h"
#include "storage/disk/file_util.h"
#include "tests/unit/server/wire/transport/transport_fixture.h"

namespace cairn::server {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;

TEST_F(TransportTest, ConnectsAllMembersAndCarriesBatchesBothWays) {
  Member a(loop_, random_, 1), b(loop_, random_, 2), c(loop_, random_, 3);
  EXPECT_FALSE(a.Send(b, "too early"));
  Start({&a, &b, &c});
  RunUntil([&] {
    for (Member* m : {&a, &b, &c}) {
      for (Member* other : {&a, &b, &c}) {
        if (m != other && !m->up[other->self.id]) return false;
      }
    }
    return true;
  });
  EXPECT_TRUE(a.Send(b, "a to b"));
  EXPECT_TRUE(b.Send(a, "b to a"));
  EXPECT_TRUE(c.Send(b, "c to b"));
  RunUntil([&] { return a.received.size() == 1 && b.received.size() == 2; });
  EXPECT_EQ(b.received[c.self.id].front(), "c to b");
  EXPECT_THAT(a.log.lines, Contains(HasSubstr("peer connected")));
}

TEST_F(TransportTest, DeliversInOrder) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id]; });
  std::mt19937_64 random(5);
  std::vector<std::string> sent;
  for (int i = 0; i < 2000; ++i) {
    sent.push_back(std::to_string(i) + std::string(random() % 3000, 'x'));
    ASSERT_TRUE(a.Send(b, sent.back()));
  }
  RunUntil([&] { return b.received[a.self.id].size() == sent.size(); });
  EXPECT_EQ(b.received[a.self.id], sent);
}

// Each is a sign of life, and can be acknowledged, while the next ones are still on their way.
TEST_F(TransportTest, ManyLargeAppendsArriveOneByOne) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id]; });
  const auto payload = std::make_shared<const std::string>(1 << 20, 'x');
  PeerBatch batch;
  for (uint64_t i = 1; i <= 16; ++i) {
    raft::Message& append = batch.raft.emplace_back();
    append.type = raft::MessageType::kAppend;
    append.from = a.self.id;
    append.to = b.self.id;
    append.index = raft::LogIndex(i - 1);
    append.entries = {{raft::Term(1), raft::LogIndex(i), raft::EntryType::kCommand, payload}};
  }
  batch.forward = {std::make_shared<const std::string>("with the last")};
  ASSERT_TRUE(a.transport->Send(b.self.id, std::move(batch)));
  RunUntil([&] { return !b.received[a.self.id].empty(); });
  ASSERT_EQ(b.raft_batches.size(), 16u);
  for (uint64_t i = 0; i < 16; ++i) {
    ASSERT_EQ(b.raft_batches[i].size(), 1u);
    EXPECT_EQ(b.raft_batches[i][0].index, raft::LogIndex(i));
  }
}

TEST_F(TransportTest, TellsAtOnceWhenAPeerIsGoneAndFindsItAgain) {
  Member a(loop_, random_, 1);
  auto b = std::make_unique<Member>(loop_, random_, 2);
  Start({&a, b.get()});
  const raft::NodeId b_id = b->self.id;
  RunUntil([&] { return a.up[b_id] && b->up[a.self.id]; });
  const uint16_t port = b->port;
  b->transport->Stop();
  RunUntil([&] { return !a.up[b_id]; });
  EXPECT_EQ(a.downs[b_id], 1);
  EXPECT_FALSE(a.Send(*b, "lost"));
  // At once: by the end of the connection, not by a time limit.
  EXPECT_THAT(a.log.lines, Contains(AllOf(HasSubstr("peer lost"), HasSubstr("closed by the other side"))));

  // The same data directory, started again on the same port.
  const PeerAddress b_member = b->self;
  b.reset();
  TransportOptions options;
  options.cluster_id = kCluster;
  options.self = b_id;
  options.start.incarnation = b_id.value() + 1000;
  RecordingLogger log;
  struct Sink : NetEvents {
    bool up = false;
    void OnPeerBatch(raft::NodeId, PeerBatch) override {}
    void OnPeerBytes(raft::NodeId) override {}
    absl::Status JudgePeer(raft::NodeId, const PeerStart&) override { return absl::OkStatus(); }
    void OnPeerUp(raft::NodeId, const PeerStart&) override { up = true; }
    void OnPeerDown(raft::NodeId) override { up = false; }
    void OnRemoved(raft::NodeId) override {}
    void OnOutdated(raft::NodeId, const std::string&) override {}
  } sink;
  Transport again(options, loop_, random_, log);
  ASSERT_TRUE(again.Listen(Url{"127.0.0.1", port}).ok());
  again.SetPeers({a.self, b_member}, {});
  again.Start(&sink, [] { return internal::MemberAnswer(); });
  RunUntil([&] { return a.up[b_id] && sink.up; });
  EXPECT_EQ(a.ups[b_id], 2);
}

TEST_F(TransportTest, RefusesToQueueWithoutLimitForAPeerThatDoesNotRead) {
  TransportOptions options;
  options.max_queued_bytes = 1 << 20;
  Member a(loop_, random_, 1, options), b(loop_, random_, 2);
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id]; });
  // The loop does not turn, so nobody reads.
  const std::string text(100'000, 'x');
  int sent = 0;
  while (a.Send(b, text)) ASSERT_LT(++sent, 100'000);
  EXPECT_GE(sent, 10);
  RunUntil([&] { return b.received[a.self.id].size() == static_cast<size_t>(sent); });
  EXPECT_TRUE(a.Send(b, "again"));
}

TEST_F(TransportTest, ANameThatNobodyAnswersForHoldsUpNeitherOtherPeersNorTheEnd) {
  std::promise<void> answer;
  TransportOptions options;
  options.resolve = [answered = answer.get_future().share()](const std::string& host, const std::string& port,
                                                             boost::system::error_code& failed) {
    if (host != "silent.test") return NameLookups::AskTheSystem("127.0.0.1", port, failed);
    answered.wait();
    return NameLookups::Found();
  };
  TransportOptions quick = options;
  quick.handshake_timeout = absl::Milliseconds(50);
  {
    AsioLoop loop(1);
    std::optional<absl::StatusOr<internal::MemberAnswer>> told;
    MemberInquiry inquiry(loop, quick, Url{"silent.test", 1}, 0,
                          [&](auto result) { told = std::move(result); });
    Member a(loop, random_, 1, options), b(loop, random_, 3);
    const PeerAddress silent{raft::NodeId(2), "n2", {"http://silent.test:1"}, 0};
    PeerAddress by_name = b.self;
    by_name.peer_urls = {"http://b.test:" + std::to_string(b.port)};
    a.Start({a.self, silent, by_name});
    b.Start({a.self, b.self});
    while (!a.up[b.self.id] || !told.has_value()) loop.io().run_one();
    EXPECT_THAT(std::string(told->status().message()), HasSubstr("no answer within"));
  }
  answer.set_value();  // who waited for it until here would have done so for ever
}

TEST_F(TransportTest, ClosesWhatDoesNotSpeakTheProtocol) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  a.Start({a.self, b.self});
  std::mt19937_64 random(9);
  std::string noise(10'000, '\0');
  for (char& c : noise) c = static_cast<char>(random());
  std::string batch_first;
  ASSERT_TRUE(BatchEncoder().Append(PeerBatch(), &batch_first));
  std::string bad_checksum = Frame(GoodHello(a, 2));
  bad_checksum[8] = static_cast<char>(bad_checksum[8] ^ 1);
  for (const std::string& bytes :
       {noise, std::string("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), batch_first, bad_checksum}) {
    tcp::socket socket = Connect(a);
    boost::asio::write(socket, boost::asio::buffer(bytes));
    ExpectClosed(socket);
  }
  EXPECT_THAT(a.log.lines, Contains(HasSubstr("wrong checksum")));
  EXPECT_TRUE(a.ups.empty());
}

TEST_F(TransportTest, ClosesStrangersThatKeepSilent) {
  TransportOptions options;
  options.handshake_timeout = absl::Milliseconds(50);
  Member a(loop_, random_, 1, options), b(loop_, random_, 2);
  a.Start({a.self, b.self});
  tcp::socket silent = Connect(a);
  ExpectClosed(silent);
  tcp::socket half = Connect(a);
  boost::asio::write(half, boost::asio::buffer(Frame(GoodHello(a, 2)).substr(0, 10)));
  ExpectClosed(half);
  EXPECT_THAT(a.log.lines, Contains(HasSubstr("no hello in time")));
  EXPECT_EQ(Refused(a, PeerRefusal::kNoHello), 2u);
}

TEST_F(TransportTest, AFloodOfSilentConnectionsDoesNotLockMembersOut) {
  TransportOptions options;
  options.max_strangers = 8;
  Member a(loop_, random_, 1, options), b(loop_, random_, 2);
  std::vector<tcp::socket> flood;
  for (int i = 0; i < 100; ++i) flood.push_back(Connect(a));
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id] && b.up[a.self.id]; });
  ExpectClosed(flood.front());
}

TEST_F(TransportTest, BreaksTheLinkOnABatchThatMakesNoSense) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  a.Start({a.self, b.self});
  tcp::socket socket = Connect(a);
  ASSERT_EQ(Answer(socket, Frame(GoodHello(a, 2))).refused(), "");
  PeerBatch batch;
  batch.raft.emplace_back().from = raft::NodeId(99);
  std::string bytes;
  ASSERT_TRUE(BatchEncoder().Append(batch, &bytes));
  boost::asio::write(socket, boost::asio::buffer(bytes));
  ExpectClosed(socket);
  const PeerTraffic traffic = a.transport->stats().peers.at(b.self.id);
  EXPECT_EQ(traffic.received_failures, 1u);
  EXPECT_EQ(traffic.received_bytes, bytes.size());
}

TEST_F(TransportTest, CountsWhatGoesToAndComesFromEachPeer) {
  TransportOptions options;
  options.max_queued_bytes = 1 << 20;
  Member a(loop_, random_, 1, options), b(loop_, random_, 2);
  Start({&a, &b});
  EXPECT_FALSE(a.Send(b, "too early"));
  EXPECT_EQ(a.transport->stats().peers.at(b.self.id).sent_failures, 1u);
  EXPECT_EQ(a.transport->stats().peers.at(b.self.id).round_trip, absl::ZeroDuration());
  RunUntil([&] { return a.up[b.self.id] && b.up[a.self.id]; });
  const std::string text(100'000, 'x');
  size_t sent = 0;
  while (a.Send(b, text)) ASSERT_LT(++sent, 100'000u);  // until it does not take more
  RunUntil([&] { return b.received[a.self.id].size() == sent; });
  const PeerTraffic to = a.transport->stats().peers.at(b.self.id);
  const PeerTraffic from = b.transport->stats().peers.at(a.self.id);
  EXPECT_EQ(to.sent_failures, 2u);
  EXPECT_GT(to.sent_bytes, sent * text.size());
  EXPECT_EQ(from.received_bytes, to.sent_bytes);
  EXPECT_EQ(from.received_failures, 0u);
  EXPECT_GT(to.round_trip, absl::ZeroDuration());
  EXPECT_EQ(to.disconnects, 0u);
  b.transport->Stop();
  RunUntil([&] { return !a.up[b.self.id]; });
  EXPECT_EQ(a.transport->stats().peers.at(b.self.id).disconnects, 1u);
}

TEST_F(TransportTest, LooksAtTheRoundTripWhileSomethingIsSent) {
  TransportOptions options;
  options.round_trip_interval = absl::Milliseconds(1);
  Member a(loop_, random_, 1, options), b(loop_, random_, 2);
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id] && b.up[a.self.id]; });
  const auto looks = [&] { return a.transport->stats().peers.at(b.self.id).round_trips.count(); };
  RunUntil([&] {
    EXPECT_TRUE(a.Send(b, "x"));
    return looks() >= 3;
  });
  EXPECT_GT(a.transport->stats().peers.at(b.self.id).round_trips.sum(), absl::ZeroDuration());
  EXPECT_EQ(b.transport->stats().peers.at(a.self.id).round_trips.count(), 0u);  // it has sent nothing
}

TEST_F(TransportTest, AFrameThatIsBrokenOnItsWayIsCounted) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  a.Start({a.self, b.self});
  tcp::socket socket = Connect(a);
  ASSERT_EQ(Answer(socket, Frame(GoodHello(a, 2))).refused(), "");
  std::string bytes;
  ASSERT_TRUE(BatchEncoder().Append(PeerBatch(), &bytes));
  bytes[8] = static_cast<char>(bytes[8] ^ 1);
  boost::asio::write(socket, boost::asio::buffer(bytes));
  ExpectClosed(socket);
  const PeerTraffic traffic = a.transport->stats().peers.at(b.self.id);
  EXPECT_EQ(traffic.received_failures, 1u);
  EXPECT_EQ(traffic.received_bytes, 0u);
}

TEST_F(TransportTest, AcceptsAtAllItsAddressesAgainOnceThereAreFileDescriptors) {
  Member a(loop_, random_, 1);
  const uint16_t first_port = a.port;
  a.port = a.transport->Listen(Url{"127.0.0.1", 0}).value();
  tcp::socket second = Connect(a);
  a.port = first_port;
  tcp::socket first = Connect(a);
  {
    std::vector<FileDescriptor> all;
    rlimit limit;
    ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
    const rlimit low{std::min<rlim_t>(limit.rlim_cur, 256), limit.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
    do all.emplace_back(dup(STDERR_FILENO));
    while (all.back().valid());
    a.Start({a.self});
    RunUntil([&] {
      const auto refused = [](const std::string& line) { return line.find("pausing") != std::string::npos; };
      return std::count_if(a.log.lines.begin(), a.log.lines.end(), refused) >= 2;
    });
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  }
  for (tcp::socket* socket : {&first, &second}) {
    boost::asio::write(*socket, boost::asio::buffer(std::string(100, 'x')));
    ExpectClosed(*socket);
  }
}

TEST_F(TransportTest, ListensForIPv4TooWhereItListensOnAllAddresses) {
  boost::system::error_code no_ipv6;
  const tcp::endpoint any(boost::asio::ip::address_v6::any(), 0);
  tcp::socket probe(loop_.io());
  probe.open(any.protocol(), no_ipv6);
  if (!no_ipv6) probe.bind(any, no_ipv6);
  if (no_ipv6) GTEST_SKIP() << "no IPv6 here: " << no_ipv6.message();
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  const absl::StatusOr<uint16_t> port = a.transport->Listen(Url{"::", 0});
  ASSERT_TRUE(port.ok()) << port.status();
  a.port = *port;
  a.Start({a.self, b.self});
  tcp::socket socket = Connect(a);
  EXPECT_EQ(Answer(socket, Frame(GoodHello(a, 2))).refused(), "");
}

TEST_F(TransportTest, SaysWhenItsAddressIsInUse) {
  Member a(loop_, random_, 1);
  RecordingLogger log;
  Transport second(TransportOptions{}, loop_, random_, log);
  const absl::StatusOr<uint16_t> port = second.Listen(Url{"127.0.0.1", a.port});
  ASSERT_FALSE(port.ok());
  EXPECT_THAT(std::string(port.status().message()), HasSubstr("--listen-peer-urls"));
}

TEST_F(TransportTest, MayBeStoppedFromWithinAnEvent) {
  Member a(loop_, random_, 1), b(loop_, random_, 2);
  Start({&a, &b});
  RunUntil([&] { return a.up[b.self.id] && b.up[a.self.id]; });
  b.on_batch = [&] { b.transport->Stop(); };
  ASSERT_TRUE(a.Send(b, "stop"));
  RunUntil([&] { return !a.up[b.self.id]; });
  EXPECT_EQ(b.downs[a.self.id], 0);
}

}  // namespace
}  // namespace cairn::server
