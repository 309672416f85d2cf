// Questions to the system's name servers: the SRV records by which etcd's members and clients find a cluster,
// and the addresses of a host.
//
// Thread safety: free functions.

#ifndef CAIRN_COMMON_DNS_SRV_LOOKUP_H_
#define CAIRN_COMMON_DNS_SRV_LOOKUP_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/ip/address.hpp"
#include "common/url.h"

namespace cairn::server {

// INVALID_ARGUMENT unless `domain` is a domain, and `name` is empty or fits into a label.
absl::Status CheckSrvNames(const std::string& domain, const std::string& name);

struct SrvQuestion {
  enum class Port : uint8_t { kPeer, kClient };

  Port port = Port::kPeer;
  bool tls = false;
  std::string domain;
  std::string name;  // may be empty

  // Returns a name such as _etcd-server-ssl-NAME._tcp.DOMAIN.
  std::string RecordName() const;
};

// Asks the system's name servers, and blocks. Returns the distinct targets, sorted and in lower case; none if
// the name has no records. UNAVAILABLE if DNS fails. FAILED_PRECONDITION for a target outside the domain,
// because a forged answer could otherwise name any host that has a valid certificate.
absl::StatusOr<std::vector<Url>> LookUpSrv(const SrvQuestion& question);

// Blocks. Unlike getaddrinfo, it skips /etc/hosts. UNAVAILABLE if DNS fails.
absl::StatusOr<std::vector<boost::asio::ip::address>> LookUpInDns(const std::string& host);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_SRV_LOOKUP_H_
