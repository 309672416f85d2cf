// Which instances of a service DNS shows, and in which order.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_COMMON_DNS_SERVICE_RECORDS_H_
#define CAIRN_COMMON_DNS_SERVICE_RECORDS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "boost/asio/ip/address.hpp"
#include "common/balance/random.h"
#include "common/dns/dns_name.h"
#include "common/dns/dns_source.h"
#include "common/instance/calls.h"

namespace cairn::server {

// One healthy instance as a DNS client needs it.
struct DnsEndpoint {
  meaning::Rank rank() const { return meaning::Rank::Of(weight, priority); }

  std::optional<boost::asio::ip::address> ip;
  DnsLabels host;     // without `ip`: its name
  uint16_t port = 0;  // 0 = none that fits the question
  uint16_t priority = 0;
  uint16_t weight = 1;
  uint64_t id_hash = 0;
  std::string sd_data;  // see DnsSdPart
};

// What `sd_data` holds: nothing, the instance's DNS-SD label, or the data of its TXT record.
enum class DnsSdPart : uint8_t { kNone, kLabel, kText };

struct DnsService {
  bool exists = false;     // there is an instance of it, healthy or not
  bool degraded = false;   // instances of it are held: what is shown as healthy may not be
  bool lower_case = true;  // found under the name in lower case, not under the question's own spelling
  bool cut = false;        // endpoints that do not fit into the answer have been removed
  std::vector<DnsEndpoint> endpoints;
};

// The instances that fit the subject (a kService). DNS does not tell upper from lower case: a service or
// namespace spelled in lower case goes first; where there is none, the question's own spelling is tried.
DnsService FindDnsService(const DnsSource& source, const DnsSubject& subject,
                          DnsSdPart part = DnsSdPart::kNone);

// Returns {_NAME, _tcp} and {_NAME, _udp} for the services with such a port on a healthy instance.
std::set<DnsLabels> FindDnsServiceNames(const DnsSource& source, const DnsSubject& subject);

// By priority; those of the same priority at random, so that each stands first as often as its weight says
// (RFC 2782). Those of weight 0 come last in their priority.
void ShuffleByWeight(std::vector<DnsEndpoint>* endpoints, balance::Random& random);

// Like ShuffleByWeight, but the hashes of the ids replace the random numbers. Two instances therefore have
// the same order in every answer of every member, whichever other instances there are.
void RankByWeight(std::vector<DnsEndpoint>* endpoints);

// Sets `ip` or `host`. Returns false if no DNS record can hold the address.
bool SetDnsAddress(const std::string& address, DnsEndpoint* endpoint);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_SERVICE_RECORDS_H_
