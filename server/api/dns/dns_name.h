// What a name below the served domain means.
//
//   NAME.service.DOMAIN                     the instances of service NAME of namespace "default"
//   TAG.NAME.service.DOMAIN                 those with the tag
//   _NAME._PROTO.service.DOMAIN             as RFC 2782 writes it: PROTO is tcp, udp, a port's protocol or
//                                           name, or a tag
//   ….service.ZONE.zone.DOMAIN              those of a zone
//   ….service[.ZONE.zone].NAMESPACE.ns.DOMAIN
//   ….service.dc1.DOMAIN                    as Consul's clients write it; dc1 is the one datacenter there is
//   ADDRESS.node[.dc1].DOMAIN               the address itself, after which Consul's nodes are named here
//   HEX.addr.DOMAIN                         an address: 8 hexadecimal digits of IPv4, 32 of IPv6
//   DOMAIN                                  the zone itself
//
// The fixed words and DOMAIN match in any case. What ends in one of them and has nothing before it
// (service.DOMAIN, ns.DOMAIN, …) exists and is empty, so that a resolver that asks step by step goes on (RFC
// 8020).
//
// Thread safety: value types and free functions.
#ifndef CAIRN_SERVER_API_DNS_DNS_NAME_H_
#define CAIRN_SERVER_API_DNS_DNS_NAME_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/ip/address.hpp"

namespace cairn::server {

// Labels from left to right, without the root's; each 1 to 63 bytes of any kind.
using DnsLabels = std::vector<std::string>;

// "cairn", "services.example.com", with or without a dot at the end: letters, digits, hyphens.
// INVALID_ARGUMENT with what is wrong.
absl::StatusOr<DnsLabels> ParseDnsDomain(std::string_view text);

struct DnsSubject {
  enum class Kind {
    kOutside,  // not below the domain
    kUnknown,  // below it, and nothing can be there
    kEmpty,    // exists, has no records
    kApex,
    kService,
    kAddress,
  };
  Kind kind = Kind::kOutside;

  // kService; as spelled in the question.
  std::string name_space = "default";
  std::string service;
  std::string tag;
  std::string zone;
  std::string protocol;

  boost::asio::ip::address address;  // kAddress
};

DnsSubject ParseDnsName(const DnsLabels& name, const DnsLabels& domain);

// The label before "addr" that stands for the address.
std::string AddressLabel(const boost::asio::ip::address& address);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_DNS_NAME_H_
