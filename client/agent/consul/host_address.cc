#include "client/agent/consul/host_address.h"

#include <set>
#include <string>

#include "boost/asio/ip/udp.hpp"

namespace cairn::agent {

std::optional<boost::asio::ip::address> AddressTowards(boost::asio::io_context& io,
                                                       const std::vector<server::CheckUrl>& members) {
  using boost::asio::ip::udp;
  for (const server::CheckUrl& member : members) {
    boost::system::error_code error;
    std::set<udp::endpoint> ordered;
    for (const auto& entry : udp::resolver(io).resolve(member.host, std::to_string(member.port),
                                                       udp::resolver::numeric_service, error))
      ordered.insert(entry.endpoint());
    // A name server that is away would let each further name wait too.
    if (error == boost::asio::error::host_not_found_try_again) break;
    for (const udp::endpoint& endpoint : ordered) {
      udp::socket socket(io);
      if (socket.connect(endpoint, error)) continue;
      boost::asio::ip::address source = socket.local_endpoint(error).address();
      if (!error && !source.is_loopback()) return source;
    }
  }
  return std::nullopt;
}

bool IsOfThisMachine(boost::asio::io_context& io, const boost::asio::ip::address& address) {
  boost::system::error_code error;
  boost::asio::ip::udp::socket socket(io);
  const boost::asio::ip::udp::endpoint endpoint(address, 0);
  if (!socket.open(endpoint.protocol(), error)) error = socket.bind(endpoint, error);
  return error != boost::system::errc::address_not_available;
}

}  // namespace cairn::agent
