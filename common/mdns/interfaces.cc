#include "common/mdns/interfaces.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "absl/strings/str_cat.h"

namespace cairn::mdns {
namespace {

boost::asio::ip::address_v4 AddressIn(const sockaddr* address) {
  return boost::asio::ip::address_v4(ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr));
}

bool IsUsable(const ifaddrs& entry) {
  constexpr unsigned kNeeded = IFF_UP | IFF_RUNNING | IFF_MULTICAST;
  return entry.ifa_addr != nullptr && entry.ifa_addr->sa_family == AF_INET && entry.ifa_netmask != nullptr &&
         (entry.ifa_flags & (kNeeded | IFF_LOOPBACK | IFF_POINTOPOINT)) == kNeeded;
}

}  // namespace

bool Interface::Reaches(const boost::asio::ip::address_v4& other) const {
  constexpr uint32_t kLinkLocalPrefix = 169 << 8 | 254;
  return other.to_uint() >> 16 == kLinkLocalPrefix ||
         std::ranges::any_of(addresses, [&](const Address& each) {
           return ((each.own.to_uint() ^ other.to_uint()) & each.mask.to_uint()) == 0;
         });
}

absl::StatusOr<std::vector<Interface>> ListInterfaces(const std::string& only) {
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) {
    return absl::UnavailableError(absl::StrCat("cannot list the network interfaces: ", std::strerror(errno),
                                               "; a systemd unit must allow AF_NETLINK"));
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(first, freeifaddrs);
  std::vector<Interface> interfaces;
  for (const ifaddrs* entry = first; entry != nullptr; entry = entry->ifa_next) {
    if (!IsUsable(*entry)) continue;
    // A further address of eth0 can have the label eth0:1.
    const std::string name(entry->ifa_name, std::strcspn(entry->ifa_name, ":"));
    if (!only.empty() && name != only) continue;
    auto known = std::ranges::find(interfaces, name, &Interface::name);
    if (known == interfaces.end())
      known = interfaces.insert(known, Interface{name, static_cast<int>(if_nametoindex(name.c_str())), {}});
    known->addresses.push_back({AddressIn(entry->ifa_addr), AddressIn(entry->ifa_netmask)});
  }
  return interfaces;
}

std::string NoInterfaceText(const std::string& only) {
  return absl::StrCat("no interface ", only, only.empty() ? "" : " ",
                      "is up with multicast and an IPv4 address");
}

}  // namespace cairn::mdns
