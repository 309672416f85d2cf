// The host in the address of a connection's peer.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_PEER_HOST_H_
#define CAIRN_COMMON_PEER_HOST_H_

#include <string_view>

namespace cairn {

// "127.0.0.1:40312" gives "127.0.0.1", and "[::1]:40312" gives "::1".
inline std::string_view HostOfPeer(std::string_view peer) {
  const std::string_view host = peer.substr(0, peer.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace cairn

#endif  // CAIRN_COMMON_PEER_HOST_H_
