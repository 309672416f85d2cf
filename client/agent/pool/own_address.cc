#include "client/agent/pool/own_address.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/udp.hpp"
#include "client/gossip/wire.h"

namespace cairn::agent {
namespace {

struct MachineAddress {
  std::string ip;
  std::string interface;
  unsigned flags = 0;

  bool IsForOthers() const { return (flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING; }
  bool HasMulticast() const { return (flags & (IFF_MULTICAST | IFF_POINTOPOINT)) == IFF_MULTICAST; }
};

std::string IpTextOf(const sockaddr* address) {
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  char text[NI_MAXHOST];
  return getnameinfo(address, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0 ? text : "";
}

// Also lists interfaces without a carrier, so that a pulled cable does not change the address.
absl::StatusOr<std::vector<MachineAddress>> ListMachineAddresses(const AddressSearch& search) {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) {
    return absl::UnavailableError(absl::StrCat("cannot list the network interfaces: ", std::strerror(errno),
                                               "; a systemd unit must allow AF_NETLINK"));
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(first, freeifaddrs);
  std::vector<MachineAddress> addresses;
  for (const ifaddrs* entry = first; entry != nullptr; entry = entry->ifa_next) {
    if (entry->ifa_addr == nullptr || entry->ifa_addr->sa_family != (search.is_ipv6 ? AF_INET6 : AF_INET))
      continue;
    // A further address of eth0 can have the label eth0:1.
    MachineAddress address{
        IpTextOf(entry->ifa_addr), {entry->ifa_name, std::strcspn(entry->ifa_name, ":")}, entry->ifa_flags};
    const bool is_wanted = search.interface.empty() || search.interface == address.interface;
    if (is_wanted && (address.flags & IFF_UP) != 0 && gossip::IdOf({address.ip, 1}))
      addresses.push_back(std::move(address));
  }
  return addresses;
}

// Returns the address from which the kernel would send to `ip`, or an empty text if there is no route.
std::string SourceOfRouteTo(const std::string& ip) {
  boost::system::error_code error;
  const boost::asio::ip::udp::endpoint target(boost::asio::ip::make_address(ip, error), /*discard*/ 9);
  const int descriptor = error ? -1 : socket(target.protocol().family(), SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return "";
  boost::asio::ip::udp::endpoint source;
  auto size = static_cast<socklen_t>(source.capacity());
  const bool has_route = connect(descriptor, target.data(), static_cast<socklen_t>(target.size())) == 0 &&
                         getsockname(descriptor, source.data(), &size) == 0;
  close(descriptor);
  return has_route ? IpTextOf(source.data()) : "";
}

}  // namespace

absl::StatusOr<OwnAddress> FindOwnAddress(const AddressSearch& search) {
  const absl::StatusOr<std::vector<MachineAddress>> listed = ListMachineAddresses(search);
  if (!listed.ok()) return listed.status();
  const std::vector<MachineAddress>& addresses = *listed;
  const auto find = [&addresses](const std::string& ip) {
    const auto found = std::ranges::find(addresses, ip, &MachineAddress::ip);
    return found == addresses.end() ? nullptr : &*found;
  };
  const auto chosen = [](const MachineAddress& address, std::string reason) {
    return OwnAddress{address.ip, address.interface, std::move(reason)};
  };
  const auto suits = [&search](const MachineAddress* address) {
    return address != nullptr && address->IsForOthers() &&
           (address->HasMulticast() || !search.needs_multicast);
  };

  if (const MachineAddress* proven = find(search.proven))
    return chosen(*proven, "others have answered at it");
  for (const MachineAddress& address : addresses) {
    if (address.interface == search.proven_interface && suits(&address))
      return chosen(address, "others have answered on its interface");
  }
  for (const std::string& ip : search.join) {
    if (const MachineAddress* own = find(ip)) return chosen(*own, "it is in join");
  }
  std::vector<std::string> targets = search.join;
  if (!search.peer.empty()) targets.push_back(search.peer);
  for (const std::string& ip : targets) {
    if (const MachineAddress* source = find(SourceOfRouteTo(ip)); suits(source))
      return chosen(*source, "it has the route to " + ip);
  }
  // These addresses are reserved for documentation, so only a default route leads to them.
  if (const MachineAddress* source =
          find(SourceOfRouteTo(search.is_ipv6 ? "2001:db8:ffff::1" : "203.0.113.1"));
      suits(source)) {
    return chosen(*source, "it has the default route");
  }
  if (const MachineAddress* current = find(search.current)) return chosen(*current, "it is in use");
  // While DHCP is slow, the only address may be that of a bridge for containers.
  if (!targets.empty())
    return absl::UnavailableError("no address of this machine has a route to " + targets.front());
  for (const MachineAddress& address : addresses) {
    if (suits(&address)) return chosen(address, "it is the first address");
  }
  return absl::UnavailableError(absl::StrCat(
      "no interface ", search.interface, search.interface.empty() ? "" : " ", "is up with ",
      search.needs_multicast ? "multicast and " : "", "an ", search.is_ipv6 ? "IPv6" : "IPv4", " address"));
}

}  // namespace cairn::agent
