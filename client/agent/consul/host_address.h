// Finds the address that names this host's node. It sends nothing to the members.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_HOST_ADDRESS_H_
#define CAIRN_CLIENT_AGENT_CONSUL_HOST_ADDRESS_H_

#include <optional>
#include <vector>

#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/address.hpp"
#include "common/names/check_url.h"

namespace cairn::agent {

// The source of the route to the first member that is not on loopback, with IPv4 preferred. It is the same at
// each start, whichever members are up. It may wait for DNS.
std::optional<boost::asio::ip::address> AddressTowards(boost::asio::io_context& io,
                                                       const std::vector<server::CheckUrl>& members);

bool IsOfThisMachine(boost::asio::io_context& io, const boost::asio::ip::address& address);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_HOST_ADDRESS_H_
