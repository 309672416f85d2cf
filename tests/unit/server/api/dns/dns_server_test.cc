// Real sockets on loopback, driven by hand: the loop runs when the test says so.
#include "common/dns/dns_server.h"

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/read.hpp"
#include "boost/asio/write.hpp"
#include "gmock/gmock.h"
#include "server/wire/rpc/tcp_listener.h"
#include "tests/unit/server/api/dns/dns_messages.h"
#include "tests/unit/server/api/dns/fixed_registry.h"

namespace cairn::server {
namespace {

using boost::asio::ip::tcp;
using boost::asio::ip::udp;
using ::testing::SizeIs;

class DnsServerTest : public ::testing::Test {
 protected:
  DnsServerTest() { registry_.Set(MakeInstance("web", "a", "10.0.0.7", 8080)); }
  ~DnsServerTest() override {
    listener_.reset();
    server_.reset();
    loop_.run();  // nothing may be left to wait for
  }

  uint16_t Listen(const DnsServerOptions& options = {}, const std::string& address = "127.0.0.1") {
    server_ = std::make_unique<DnsServer>(loop_, options, responder_);
    // Another program may hold the UDP port that has the number of a free TCP port.
    for (boost::system::error_code error;;) {
      listener_ = rpc::TcpListener::Open(loop_, address, 0, [this](wire::Socket socket) {
                    server_->ServeTcp(std::move(socket.tcp()));
                  }).value();
      const udp::endpoint endpoint(boost::asio::ip::make_address(address), listener_->port());
      udp::socket socket(loop_, endpoint.protocol());
      if (socket.bind(endpoint, error) == boost::asio::error::address_in_use) continue;
      EXPECT_FALSE(error) << error.message();
      EXPECT_TRUE(server_->ServeUdp(std::move(socket)).ok());
      return listener_->port();
    }
  }

  // Runs the loop until `done` holds; a turn that never comes is a failure of the test's time limit.
  template <typename Done>
  void RunUntil(const Done& done) {
    while (!done()) loop_.run_one();
  }

  // Asks over UDP at `address`, and hears nobody else.
  ReadAnswer AskUdp(const std::string& address, uint16_t port) {
    udp::socket client(loop_);
    client.connect(udp::endpoint(boost::asio::ip::make_address(address), port));
    client.send(boost::asio::buffer(MakeQuery("web.service.cairn", DnsType::kA)));
    std::array<char, 2000> answer{};
    std::optional<size_t> received;
    client.async_receive(boost::asio::buffer(answer), [&](auto error, size_t bytes) {
      EXPECT_FALSE(error) << error.message();
      received = bytes;
    });
    RunUntil([&] { return received.has_value(); });
    return ReadDnsAnswer(std::string_view(answer.data(), *received));
  }

  std::string AskTcp(tcp::socket& client, const std::string& query) {
    boost::asio::write(client, boost::asio::buffer(Big16(static_cast<uint16_t>(query.size())) + query));
    std::array<uint8_t, 2> length{};
    bool have_length = false;
    boost::asio::async_read(client, boost::asio::buffer(length), [&](auto, size_t) { have_length = true; });
    RunUntil([&] { return have_length; });
    std::string answer(static_cast<size_t>(length[0]) << 8 | length[1], '\0');
    boost::asio::read(client, boost::asio::buffer(answer));
    return answer;
  }

  static DnsResponderOptions Options() {
    DnsResponderOptions options;
    options.domain = {"cairn"};
    options.name_servers = [] { return std::vector<boost::asio::ip::address>(); };
    options.serving = [] { return true; };
    return options;
  }

  boost::asio::io_context loop_;
  FixedRegistry registry_;
  RegistryDnsSource source_{registry_};
  DnsResponder responder_{Options(), source_, 3};
  std::unique_ptr<DnsServer> server_;
  std::unique_ptr<rpc::TcpListener> listener_;
};

TEST_F(DnsServerTest, AnswersOverUdp) {
  const uint16_t port = Listen();
  udp::socket client(loop_, udp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
  client.connect(udp::endpoint(boost::asio::ip::address_v4::loopback(), port));
  // More than are read at once.
  constexpr int kQueries = 100;
  for (int i = 0; i < kQueries; ++i) {
    client.send(
        boost::asio::buffer(MakeQuery("web.service.cairn", DnsType::kSrv, {.id = static_cast<uint16_t>(i)})));
  }
  client.send(boost::asio::buffer(std::string("no query")));
  std::set<int> ids;
  std::array<char, 2000> answer{};
  std::function<void()> receive = [&] {
    client.async_receive(boost::asio::buffer(answer), [&](auto error, size_t bytes) {
      if (error) return;
      ids.insert(ReadDnsAnswer(std::string_view(answer.data(), bytes)).id);
      receive();
    });
  };
  receive();
  RunUntil([&] { return ids.size() == kQueries && server_->stats().udp_packets == kQueries + 1; });
  client.close();
}

TEST_F(DnsServerTest, AnswersFromTheAddressThatWasAsked) {
  const uint16_t port = Listen({}, "0.0.0.0");
  EXPECT_THAT(AskUdp("127.0.0.2", port).answers, SizeIs(1));
  EXPECT_THAT(AskUdp("127.0.0.1", port).answers, SizeIs(1));
}

TEST_F(DnsServerTest, AnswersFromTheAddressThatWasAskedOnASocketOfBothFamilies) {
  boost::system::error_code error;
  udp::socket probe(loop_);
  probe.open(udp::v6(), error);
  if (!error) probe.bind(udp::endpoint(boost::asio::ip::address_v6::loopback(), 0), error);
  if (error) GTEST_SKIP() << "no IPv6 here: " << error.message();
  const uint16_t port = Listen({}, "::");
  EXPECT_THAT(AskUdp("::1", port).answers, SizeIs(1));
  EXPECT_THAT(AskUdp("127.0.0.2", port).answers, SizeIs(1));
}

TEST_F(DnsServerTest, AnswersOneAfterTheOtherOverTcp) {
  const uint16_t port = Listen();
  tcp::socket client(loop_);
  client.connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), port));
  for (uint16_t id = 1; id <= 3; ++id) {
    const ReadAnswer answer =
        ReadDnsAnswer(AskTcp(client, MakeQuery("web.service.cairn", DnsType::kA, {.id = id})));
    EXPECT_EQ(answer.id, id);
    EXPECT_THAT(answer.answers, SizeIs(1));
  }
  EXPECT_EQ(server_->stats().tcp_queries, 3u);
  EXPECT_EQ(server_->stats().tcp_connections, 1u);
}

TEST_F(DnsServerTest, AQueryThatIsNoneClosesTheConnection) {
  const uint16_t port = Listen();
  tcp::socket client(loop_);
  client.connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), port));
  boost::asio::write(client, boost::asio::buffer(Big16(60'000)));
  bool closed = false;
  std::array<char, 1> byte{};
  client.async_receive(boost::asio::buffer(byte), [&](auto error, size_t) { closed = bool(error); });
  RunUntil([&] { return closed; });
  EXPECT_EQ(server_->stats().tcp_connections, 0u);
}

TEST_F(DnsServerTest, OneConnectionTooManyClosesTheQuietest) {
  DnsServerOptions options;
  options.max_connections = 2;
  const uint16_t port = Listen(options);
  std::vector<tcp::socket> clients;
  for (int i = 0; i < 3; ++i) {
    clients.emplace_back(loop_);
    clients.back().connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), port));
  }
  bool closed = false;
  std::array<char, 1> byte{};
  clients[0].async_receive(boost::asio::buffer(byte), [&](auto error, size_t) { closed = bool(error); });
  RunUntil([&] { return closed; });
  EXPECT_EQ(server_->stats().tcp_connections, 2u);
  EXPECT_THAT(ReadDnsAnswer(AskTcp(clients[2], MakeQuery("web.service.cairn", DnsType::kA))).answers,
              SizeIs(1));
}

}  // namespace
}  // namespace cairn::server
