// Where a DnsResponder reads instances and nodes: a member's registry, or what an agent knows.
//
// Thread safety: the responder's thread.

#ifndef CAIRN_COMMON_DNS_DNS_SOURCE_H_
#define CAIRN_COMMON_DNS_DNS_SOURCE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "boost/asio/ip/address.hpp"
#include "common/dns/dns_name.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// The addresses of host names outside the domain.
class DnsHosts {
 public:
  struct Known {
    std::span<const boost::asio::ip::address> addresses = {};  // valid until the next call
    bool is_current = false;                                   // Otherwise a lookup is worth waiting for.
  };

  virtual ~DnsHosts() = default;
  virtual Known Find(const std::string& name) const = 0;
  // Begins a lookup if one is due. `owner` is the service or node that has registered the name.
  virtual void Refresh(const std::string& name, const std::string& owner) = 0;
};

class DnsSource {
 public:
  using Version = std::pair<uint64_t, uint64_t>;
  // Returns false to end the visit.
  using Visitor = std::function<bool(const v1::Instance&)>;

  virtual ~DnsSource() = default;

  // Comes before Knows(). True if the source is fetching the subject, so that a short wait is worthwhile.
  virtual bool Fetch(const DnsSubject& /*subject*/) { return false; }
  // For a source that learns the datacenter's name while it runs.
  virtual void UpdateDatacenter(std::string* /*name*/) const {}
  // False if an answer about the subject could be wrong. The client then gets SERVFAIL.
  virtual bool Knows(const DnsSubject& subject) const = 0;
  // An empty `service` stands for all of the namespace. `visit` must then return true.
  virtual void Visit(const std::string& name_space, const std::string& service,
                     const Visitor& visit) const = 0;
  // The responder keeps its answers about a service for as long as this stays the same.
  virtual Version VersionOf(const std::string& name_space, const std::string& service) const = 0;
  // For the SOA record.
  virtual uint32_t Serial() const = 0;

  // The nodes of Consul's catalog. Only members have them.
  virtual std::optional<std::string> AddressOfNode(const std::string& /*node*/) { return std::nullopt; }
  virtual bool HasNodeBelow(const std::string& /*name*/) { return false; }
  virtual std::optional<std::string> NodeAt(const boost::asio::ip::address& /*address*/) {
    return std::nullopt;
  }
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_SOURCE_H_
