// Answers DNS queries about services from a DnsSource.
//
// What a service's answer looks like on the wire is kept, in a few shuffled variants, until the service
// changes; a client's question then costs a parse and a copy. The one not asked for longest goes first when
// they take too much memory.
//
// Thread safety: none.
// Lifetime:      the source outlives it.
#ifndef CAIRN_COMMON_DNS_DNS_RESPONDER_H_
#define CAIRN_COMMON_DNS_DNS_RESPONDER_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/time/time.h"
#include "boost/asio/ip/address.hpp"
#include "common/dns/dns_name.h"
#include "common/dns/dns_packet.h"
#include "common/dns/dns_source.h"
#include "common/dns/service_records.h"

namespace cairn::server {

struct DnsResponderOptions {
  DnsLabels domain;
  std::string datacenter = "dc1";
  absl::Duration ttl;  // of records, and of the word that there are none; whole seconds
  // Where the members serve DNS, for NS records.
  std::function<std::vector<boost::asio::ip::address>()> name_servers;
  // False: this member's data cannot be trusted; everything is answered SERVFAIL.
  std::function<bool()> serving;
  // Memory for answers that are kept, at most; an ordinary one takes a kilobyte or two with its variants.
  size_t kept_bytes = 32 << 20;
  bool lists_services = false;  // answers _services._dns-sd._udp
  DnsHosts* hosts = nullptr;    // Without it, a CNAME to another domain stands alone.
};

enum class DnsTransport { kUdp, kTcp };

struct DnsStats {
  uint64_t queries = 0;   // that were answered
  uint64_t ignored = 0;   // no queries at all
  uint64_t rendered = 0;  // answers that were not kept from before
  size_t kept_bytes = 0;  // memory of those that are kept, roughly
  std::array<uint64_t, 17> by_code{};
};

class DnsResponder {
 public:
  DnsResponder(DnsResponderOptions options, DnsSource& source, uint64_t seed);

  // The answer to one message; empty: none is sent. Valid until the next call.
  std::string_view Respond(std::string_view message, DnsTransport transport, bool may_wait = false);
  // With `may_wait`: true if the last answer is empty because a host or a service is being looked up.
  // Ask again soon.
  bool waits() const { return may_wait_ && lacks_host_; }
  // "Truncated", for a client over its limit. Likewise.
  std::string_view RespondTruncated(std::string_view message);

  const DnsStats& stats() const { return stats_; }

 private:
  struct Variant {
    std::string wire;
    uint32_t uses = 0;
    std::optional<std::chrono::steady_clock::time_point> expires;  // if it has the addresses of a host name
  };
  // Of one question about a service: what stands on the wire, as of a change of it.
  struct Kept {
    std::string key;
    DnsSource::Version version;
    DnsService service;
    std::vector<Variant> variants;
    size_t next = 0;
    size_t bytes = 0;  // that it takes, roughly
  };

  DnsAnswer Answer(const DnsQuery& query, const DnsSubject& subject);
  DnsAnswer NodeAnswer(const DnsQuery& query, const std::string& node);
  // Returns nullopt unless the query is a reverse lookup of a node's address.
  std::optional<DnsAnswer> ReverseAnswer(const DnsQuery& query);
  // Ranks the endpoints, and removes those whose records do not fit into `limit` bytes.
  void CutToFit(const DnsQuery& query, size_t limit, DnsService* service) const;
  DnsAnswer ServiceAnswer(const DnsQuery& query, const DnsService& service, size_t limit);
  DnsAnswer ServiceNamesAnswer(const DnsQuery& query, const DnsSubject& subject) const;
  // Returns the instance's PTR or TXT record, if the query is one of DNS-SD.
  std::optional<DnsRecord> SdRecord(const DnsQuery& query, const DnsEndpoint& endpoint) const;
  DnsAnswer NoRecords(DnsCode code) const;
  DnsRecord Soa() const;
  DnsRecord SrvRecord(const DnsQuery& query, const DnsEndpoint& endpoint) const;
  void AddSrvTargets(const std::vector<DnsEndpoint>& endpoints, DnsAnswer* answer) const;
  void AddAddresses(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints, DnsAnswer* answer);
  // Returns `best`, or an equal endpoint if only that one's address is known.
  const DnsLabels& ChooseHost(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints,
                              const DnsEndpoint& best);
  // Begins a lookup if one is needed.
  std::vector<boost::asio::ip::address> AddressesOf(const DnsQuery& query, const DnsLabels& host);
  void AddAlias(const DnsQuery& query, const DnsLabels& host, DnsAnswer* answer);
  DnsLabels InDomain(DnsLabels name) const;
  DnsLabels AddressName(const boost::asio::ip::address& address) const;
  DnsRecord AddressRecord(DnsLabels owner, const boost::asio::ip::address& address) const;
  std::string_view KeptAnswer(std::string_view message, const DnsQuery& query, const DnsSubject& subject,
                              size_t limit);
  void Forget(std::list<Kept>::iterator entry);
  std::string_view Send(DnsCode code, std::string wire);

  DnsResponderOptions options_;
  DnsSource& source_;
  balance::Random random_;
  const uint32_t ttl_s_;

  std::list<Kept> by_use_;  // the one asked for last first
  std::unordered_map<std::string, std::list<Kept>::iterator> kept_;
  std::string key_;  // reused
  std::string out_;
  bool may_wait_ = false;  // This field and the next two describe the last query.
  bool has_host_ = false;
  bool lacks_host_ = false;
  DnsStats stats_;
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_RESPONDER_H_
