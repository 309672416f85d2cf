#include "server/api/dns/host_addresses.h"

#include <boost/asio/executor_work_guard.hpp>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

TEST(HostAddressesTest, AnAddressOutlastsTheNameServersButNotItsName) {
  boost::asio::io_context io;
  const auto busy = boost::asio::make_work_guard(io);
  absl::Duration now;
  const auto error = std::make_shared<boost::system::error_code>();
  HostAddresses hosts(
      io, [&now] { return now; },
      [error](const std::string& host, const std::string& port, boost::system::error_code& failed) {
        failed = *error;
        const boost::asio::ip::tcp::endpoint endpoint(boost::asio::ip::make_address("10.0.0.9"), 0);
        return failed ? NameLookups::Found() : NameLookups::Found::create(endpoint, host, port);
      });
  const auto count_after_lookup = [&] {
    now += absl::Minutes(1);
    hosts.Refresh("db", "shop");
    io.run_one();
    EXPECT_TRUE(hosts.Find("db").is_current);
    return std::ssize(hosts.Find("db").addresses);
  };
  EXPECT_EQ(count_after_lookup(), 1);
  now += absl::Seconds(6);
  EXPECT_FALSE(hosts.Find("db").is_current);
  *error = boost::asio::error::host_not_found_try_again;
  EXPECT_EQ(count_after_lookup(), 1);
  *error = boost::asio::error::host_not_found;
  EXPECT_EQ(count_after_lookup(), 0);

  for (size_t i = 0; i < 2 * HostAddresses::kMostHosts; ++i) hosts.Refresh(std::to_string(i), "large");
  hosts.Refresh("other", "small");
  for (int lookup = 0; lookup < 3; ++lookup) io.run_one();
  EXPECT_TRUE(hosts.Find("other").is_current) << "one service takes only two lookups";
  EXPECT_EQ(hosts.size(), HostAddresses::kMostHosts);
}

}  // namespace
}  // namespace cairn::server
