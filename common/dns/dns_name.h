// What a name below the served domain means.
//
//   NAME.service.DOMAIN                     the instances of service NAME of namespace "default"
//   TAG.NAME.service.DOMAIN                 those with the tag, which may have dots
//   _NAME._PROTO.service.DOMAIN             as RFC 2782 writes it: PROTO is tcp, udp, a port's protocol or
//                                           name, or a tag
//   LABEL._NAME._PROTO.service.DOMAIN       one instance, as DNS-SD names it
//   _services._dns-sd._udp.service.DOMAIN   the names of all services
//   ….service.ZONE.zone.DOMAIN              those of a zone
//   ….service[.ZONE.zone].NAMESPACE.ns.DOMAIN
//   ….service.DATACENTER.DOMAIN             as Consul's clients write it; there is one datacenter
//   NAME.node[.DATACENTER].DOMAIN           a node of Consul's catalog; NAME may contain dots
//   ADDRESS.node[.DATACENTER].DOMAIN        the address itself, after which Consul's nodes are named here
//   HEX.addr[.DATACENTER].DOMAIN            an address: 8 hexadecimal digits of IPv4, 32 of IPv6
//   ns.DOMAIN                               the members, as the SOA record names them
//   DOMAIN                                  the zone itself
//
// The fixed words and DOMAIN match in any case. What ends in one of them and has nothing before it
// (service.DOMAIN, node.DOMAIN, …) exists and is empty, so that a resolver that asks step by step goes on
// (RFC 8020).
//
// Thread safety: value types and free functions.
#ifndef CAIRN_COMMON_DNS_DNS_NAME_H_
#define CAIRN_COMMON_DNS_DNS_NAME_H_

#include <optional>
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
    kNode,
    kNameServers,
    kServiceNames,
  };
  Kind kind = Kind::kOutside;

  // kService; as spelled in the question.
  std::string name_space = "default";
  std::string service;
  std::string tag;
  std::string zone;
  std::string protocol;
  std::string instance;  // its DNS-SD label

  boost::asio::ip::address address;  // kAddress
  std::string node;                  // kNode; as spelled in the question
};

DnsSubject ParseDnsName(const DnsLabels& name, const DnsLabels& domain, const std::string& datacenter);

// Returns the address that a name below in-addr.arpa or ip6.arpa stands for, or nullopt.
std::optional<boost::asio::ip::address> ParseReverseName(const DnsLabels& name);

// Splits a host name at its dots. Returns nullopt if a label or the whole name does not fit into a record.
std::optional<DnsLabels> LabelsOfHost(const std::string& host);

// The label before "addr" that stands for the address.
std::string AddressLabel(const boost::asio::ip::address& address);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_NAME_H_
