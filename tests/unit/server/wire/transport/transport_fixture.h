// Transports of several members on one loop, on loopback, and what each has told.
//
// Thread safety: the test's thread.
#ifndef CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_TRANSPORT_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_TRANSPORT_FIXTURE_H_

#include <gtest/gtest.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/loop/system_random.h"
#include "server/wire/transport/peer_codec.h"
#include "server/wire/transport/transport.h"

namespace cairn::server {

// Of this process alone. Else a member that another run of these tests calls in vain is taken for one of ours
// as soon as its port is.
inline const uint64_t kCluster = static_cast<uint64_t>(getpid()) << 8 | 77;

class RecordingLogger final : public Logger {
 public:
  bool Enabled(LogLevel) const override { return true; }
  std::vector<std::string> lines;

 protected:
  void Write(LogLevel level, std::string_view message, std::span<const LogField> fields) override {
    lines.push_back(FormatLogLine(LogFormat::kText, absl::UnixEpoch(), level, message, fields));
  }
};

// One member's transport, and all that it has told.
struct Member : public NetEvents {
  int reports_of_bytes = 0;
  void OnPeerBytes(raft::NodeId) override { ++reports_of_bytes; }

  Member(AsioLoop& loop, Random& random, uint64_t id, TransportOptions options = {}) {
    options.self = raft::NodeId(id);
    if (options.cluster_id == 0) options.cluster_id = kCluster;
    if (options.start.incarnation == 0) options.start.incarnation = id + 1000;
    transport = std::make_unique<Transport>(options, loop, random, log);
    const absl::StatusOr<uint16_t> bound = transport->Listen(Url{"127.0.0.1", port});
    EXPECT_TRUE(bound.ok()) << bound.status();
    port = bound.value_or(0);
    self = {raft::NodeId(id), "n" + std::to_string(id), {"http://127.0.0.1:" + std::to_string(port)}, 0};
  }

  void Start(const std::vector<PeerAddress>& members, const std::vector<raft::NodeId>& removed = {}) {
    transport->SetPeers(members, removed);
    transport->Start(this, [this] { return description; });
  }

  void OnPeerBatch(raft::NodeId from, PeerBatch batch) override {
    for (const raft::Payload& payload : batch.forward) received[from].push_back(*payload);
    if (!batch.raft.empty()) raft_batches.push_back(std::move(batch.raft));
    if (on_batch) on_batch();
  }
  absl::Status JudgePeer(raft::NodeId peer, const PeerStart& shown) override {
    judged[peer] = shown;
    return judge ? judge(peer, shown) : absl::OkStatus();
  }
  void OnPeerUp(raft::NodeId peer, const PeerStart& shown) override {
    EXPECT_FALSE(up[peer]);
    EXPECT_EQ(judged[peer], shown);
    up[peer] = true;
    ++ups[peer];
    incarnations[peer] = shown.incarnation;
  }
  void OnPeerDown(raft::NodeId peer) override {
    EXPECT_TRUE(up[peer]);
    up[peer] = false;
    ++downs[peer];
  }
  void OnRemoved(raft::NodeId by) override { removed_by.push_back(by); }
  void OnOutdated(raft::NodeId by, const std::string& why) override { outdated_by[by] = why; }
  bool Send(const Member& to, std::string text) {
    PeerBatch batch;
    batch.forward = {std::make_shared<const std::string>(std::move(text))};
    return transport->Send(to.self.id, std::move(batch));
  }

  RecordingLogger log;
  uint16_t port = 0;
  PeerAddress self;
  internal::MemberAnswer description;
  std::map<raft::NodeId, bool> up;
  std::map<raft::NodeId, uint64_t> incarnations;
  std::map<raft::NodeId, PeerStart> judged;
  std::function<absl::Status(raft::NodeId, const PeerStart&)> judge;
  std::vector<raft::NodeId> removed_by;
  std::map<raft::NodeId, std::string> outdated_by;
  std::map<raft::NodeId, int> ups, downs;
  std::map<raft::NodeId, std::vector<std::string>> received;
  std::vector<std::vector<raft::Message>> raft_batches;
  std::function<void()> on_batch;
  std::unique_ptr<Transport> transport;
};

class TransportTest : public testing::Test {
 protected:
  using tcp = boost::asio::ip::tcp;

  // Runs the loop until `condition` holds; fails the test when it does not within ten seconds.
  void RunUntil(const std::function<bool()>& condition) {
    const absl::Duration limit = loop_.Now() + absl::Seconds(10);
    const auto wake = loop_.After(absl::Seconds(10), [] {});
    while (!condition() && loop_.Now() < limit) loop_.io().run_one();
    ASSERT_TRUE(condition());
  }

  void Start(std::initializer_list<Member*> members) {
    std::vector<PeerAddress> all;
    for (Member* member : members) all.push_back(member->self);
    for (Member* member : members) member->Start(all);
  }

  tcp::socket Connect(const Member& member) {
    tcp::socket socket(loop_.io());
    socket.connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), member.port));
    return socket;
  }

  // What the member answers a stranger who says `hello`.
  internal::Hello Answer(tcp::socket& socket, const std::string& bytes) {
    boost::asio::write(socket, boost::asio::buffer(bytes));
    std::optional<internal::Hello> answer;
    FrameReader reader(kMaxHelloBytes);
    std::function<void()> read = [&] {
      const std::span<char> space = reader.Space();
      socket.async_read_some(boost::asio::buffer(space.data(), space.size()),
                             [&](const boost::system::error_code& error, size_t n) {
                               ASSERT_FALSE(error) << error.message();
                               reader.Commit(n);
                               const auto frame = reader.Next();
                               ASSERT_TRUE(frame.ok());
                               if (!frame->has_value()) return read();
                               answer.emplace();
                               EXPECT_TRUE(answer->ParseFromString(std::string((*frame)->body)));
                             });
    };
    read();
    RunUntil([&] { return answer.has_value(); });
    return answer.value_or(internal::Hello());
  }

  // Runs until the member has closed `socket`.
  void ExpectClosed(tcp::socket& socket) {
    bool closed = false;
    char byte;
    socket.async_read_some(boost::asio::buffer(&byte, 1),
                           [&](const boost::system::error_code& error, size_t) { closed = bool(error); });
    RunUntil([&] { return closed; });
  }

  static uint64_t Refused(const Member& member, PeerRefusal kind) {
    return member.transport->stats().refused[static_cast<size_t>(kind)];
  }

  static internal::Hello GoodHello(const Member& to, uint64_t from) {
    internal::Hello hello;
    hello.set_protocol_version(kPeerProtocolVersion);
    hello.set_cluster_id(kCluster);
    hello.set_member_id(from);
    hello.set_to_member_id(to.self.id.value());
    hello.set_incarnation_id(5);
    return hello;
  }

  static std::string Frame(const internal::Hello& hello) {
    std::string bytes;
    AppendHello(hello, &bytes);
    return bytes;
  }

  AsioLoop loop_{1};
  SystemRandom random_;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_TRANSPORT_FIXTURE_H_
