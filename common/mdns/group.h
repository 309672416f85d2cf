// Points a UDP socket at the group of multicast DNS on one interface.
//
// Thread safety: free functions.

#ifndef CAIRN_COMMON_MDNS_GROUP_H_
#define CAIRN_COMMON_MDNS_GROUP_H_

#include "boost/asio/ip/udp.hpp"
#include "common/mdns/interfaces.h"

namespace cairn::mdns {

boost::asio::ip::udp::endpoint Group();

// Opens a socket that does not block, on the group's address and port. It shares the port with other
// programs.
boost::system::error_code BindToGroup(boost::asio::ip::udp::socket& socket);
// The socket then sends its multicasts through the interface, which needs no multicast route.
boost::system::error_code SendThrough(boost::asio::ip::udp::socket& socket, const Interface& interface);
// The socket then receives the group's packets of this interface, and of no interface that it has not joined.
boost::system::error_code JoinGroup(boost::asio::ip::udp::socket& socket, const Interface& interface);

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_GROUP_H_
