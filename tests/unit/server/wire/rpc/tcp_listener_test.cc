#include "server/wire/rpc/tcp_listener.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/unit/common/low_descriptor_limit.h"

namespace cairn::rpc {
namespace {

using boost::asio::ip::tcp;

TEST(TcpListenerTest, ClientsLeaveDescriptorsForTheLogAndTheState) {
  const LowDescriptorLimit limit(256);
  boost::asio::io_context loop;
  std::vector<tcp::socket> accepted;
  size_t turned_away = 0;
  const auto listener = TcpListener::Open(
      loop, "127.0.0.1", 0, [&](wire::Socket socket) { accepted.push_back(std::move(socket.tcp())); },
      [&] { ++turned_away; });
  ASSERT_TRUE(listener.ok()) << listener.status();
  const tcp::endpoint endpoint(boost::asio::ip::address_v4::loopback(), (*listener)->port());
  const auto call = [&] {
    const size_t before = accepted.size() + turned_away;
    tcp::socket client(loop);
    client.connect(endpoint);
    while (accepted.size() + turned_away == before) loop.run_one();
  };

  std::vector<tcp::socket> others;
  do others.emplace_back(loop, tcp::v4());
  while (others.back().native_handle() < 128);
  call();
  EXPECT_EQ(turned_away, 1u);
  others.clear();
  call();
  EXPECT_EQ(turned_away, 1u);
  EXPECT_EQ(accepted.size(), 1u);
}

TEST(TcpListenerTest, OneTurnTakesManyClientsOfACrowdButNotAll) {
  boost::asio::io_context loop;
  size_t accepted = 0;
  const auto listener = TcpListener::Open(loop, "127.0.0.1", 0, [&](const wire::Socket&) { ++accepted; });
  ASSERT_TRUE(listener.ok()) << listener.status();
  std::vector<tcp::socket> crowd;
  while (crowd.size() < 100)
    crowd.emplace_back(loop).connect({boost::asio::ip::address_v4::loopback(), (*listener)->port()});
  while (accepted == 0) loop.run_one();
  EXPECT_EQ(accepted, 32U);
  while (accepted < crowd.size()) loop.run_one();
}

}  // namespace
}  // namespace cairn::rpc
