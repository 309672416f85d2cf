#include "common/mdns/group.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>

#include "common/mdns/message.h"

namespace cairn::mdns {
namespace {

using boost::asio::ip::udp;

constexpr int kHops = 255;

template <typename Value>
boost::system::error_code SetIpOption(udp::socket& socket, int option, const Value& value) {
  if (setsockopt(socket.native_handle(), IPPROTO_IP, option, &value, sizeof value) == 0) return {};
  return {errno, boost::system::system_category()};
}

ip_mreqn MembershipOf(const Interface& interface) {
  ip_mreqn membership{};
  membership.imr_multiaddr.s_addr = htonl(Group().address().to_v4().to_uint());
  membership.imr_address.s_addr = htonl(interface.addresses.front().own.to_uint());
  membership.imr_ifindex = interface.index;
  return membership;
}

}  // namespace

udp::endpoint Group() { return {boost::asio::ip::address_v4({224, 0, 0, 251}), kPort}; }

boost::system::error_code BindToGroup(udp::socket& socket) {
  boost::system::error_code error;
  error = socket.open(udp::v4(), error);
  if (!error) error = socket.set_option(udp::socket::reuse_address(true), error);
  // A socket on 0.0.0.0 would take the unicast queries that are meant for Avahi.
  if (!error) error = socket.bind(Group(), error);
  if (!error) error = socket.non_blocking(true, error);
  return error;
}

boost::system::error_code SendThrough(udp::socket& socket, const Interface& interface) {
  boost::system::error_code error = SetIpOption(socket, IP_MULTICAST_IF, MembershipOf(interface));
  if (!error) error = SetIpOption(socket, IP_MULTICAST_TTL, kHops);
  if (!error) error = SetIpOption(socket, IP_TTL, kHops);
  return error;
}

boost::system::error_code JoinGroup(udp::socket& socket, const Interface& interface) {
  const boost::system::error_code error = SetIpOption(socket, IP_MULTICAST_ALL, 0);
  return error ? error : SetIpOption(socket, IP_ADD_MEMBERSHIP, MembershipOf(interface));
}

}  // namespace cairn::mdns
