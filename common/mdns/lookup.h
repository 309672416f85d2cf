// Asks one question by multicast, and collects the answers (RFC 6762, sections 5.1 and 5.2).
//
// Each query leaves from two ports. A random port gets unicast answers, which wireless networks deliver
// reliably. Port 5353 gets multicast answers, which pass a firewall that opens only that port.
//
// A lookup ends 100 ms after it has enough, so that a quick stranger cannot hide the real owner of a name.
// Otherwise it ends after 1.5 s. Anybody on the link can answer.
//
// Thread safety: free functions.

#ifndef CAIRN_COMMON_MDNS_LOOKUP_H_
#define CAIRN_COMMON_MDNS_LOOKUP_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/address_v4.hpp"
#include "common/mdns/message.h"

namespace cairn::mdns {

// The records of all answers, or none if nobody has answered. The lookup drops addresses outside the networks
// of the interfaces. The status is UNAVAILABLE if it could not send a query.
using Found = absl::StatusOr<std::set<Record>>;

struct LookupOptions {
  std::string interface = "";  // empty: all
  // Gets the records after each answer. By default, the first answer is enough.
  std::function<bool(const std::set<Record>&)> is_enough = nullptr;
  // If true, the lookup sends up to four queries, and otherwise one.
  bool repeats = true;
};

// The name must be in lower case. `done` runs later, on `io`.
void LookUp(boost::asio::io_context& io, Question question, LookupOptions options,
            std::function<void(Found)> done);
Found LookUpAndWait(Question question, LookupOptions options = {});

// Returns the IPv4 addresses of `name`, in ascending order.
std::vector<boost::asio::ip::address_v4> AddressesOf(const std::set<Record>& records,
                                                     const std::string& name);

// An instance of a DNS-SD service.
struct Instance {
  std::string host;  // as on the wire
  uint16_t port = 0;
  std::map<std::string, std::string> text;
};

// Returns the instances of `service` that have an SRV record.
std::vector<Instance> InstancesOf(const std::set<Record>& records, const std::string& service);

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_LOOKUP_H_
