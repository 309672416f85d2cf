#include "server/access/network.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <cstring>

namespace cairn {

std::string NetworkOf(std::string_view address) {
  std::string text(address.substr(0, address.find('%')));
  in6_addr bytes{};
  if (inet_pton(AF_INET6, text.c_str(), &bytes) != 1) return text;
  char network[INET6_ADDRSTRLEN] = {};
  if (IN6_IS_ADDR_V4MAPPED(&bytes)) return inet_ntop(AF_INET, &bytes.s6_addr[12], network, sizeof(network));
  std::memset(&bytes.s6_addr[8], 0, 8);
  return std::string(inet_ntop(AF_INET6, &bytes, network, sizeof(network))) + "/64";
}

}  // namespace cairn
