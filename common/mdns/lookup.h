// Asks one question by multicast, and collects the unicast answers (RFC 6762, section 5.1).
//
// A lookup sends up to three queries through each interface, 250 ms apart. It ends 100 ms after the first
// answer, so that a quick stranger cannot hide the real owner of a name. Anybody on the link can answer.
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

// The name must be in lower case. An empty `interface` stands for all. `done` runs later, on `io`.
void LookUp(boost::asio::io_context& io, Question question, const std::string& interface,
            std::function<void(Found)> done);
// Blocks for up to a second.
Found LookUpAndWait(Question question);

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
