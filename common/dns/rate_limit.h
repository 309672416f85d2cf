// How many answers a source network gets over UDP. A sender of UDP can put anybody's address into its
// packets: what is not limited here would be thrown at them, larger than it came.
//
// A token bucket for each network (the first 24 bits of an IPv4 address, 56 of IPv6). Of what is over the
// limit every second query is answered "truncated", so that an honest client behind the address asks again
// over TCP, which nobody can forge; the rest is dropped. The machine itself (loopback) is not limited.
//
// An answer costs one token for every 1,232 bytes or part of them. A query that allows a larger answer
// therefore does not raise the bytes per second that a network gets.
//
// Thread safety: none. Bounded: the networks heard of longest ago are forgotten.
#ifndef CAIRN_COMMON_DNS_RATE_LIMIT_H_
#define CAIRN_COMMON_DNS_RATE_LIMIT_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <unordered_map>

#include "absl/time/time.h"
#include "boost/asio/ip/address.hpp"

namespace cairn::server {

class DnsRateLimit {
 public:
  enum class Verdict { kAnswer, kTruncate, kDrop };

  // `answers_per_second` 0 = no limit. A network that was quiet may burst to two seconds' worth.
  DnsRateLimit(double answers_per_second, size_t max_networks)
      : rate_(answers_per_second), max_networks_(max_networks) {}

  // `now` never goes back.
  Verdict Judge(const boost::asio::ip::address& source, absl::Duration now);

  // Takes the remaining tokens for the answer that the last call of Judge allowed. The bucket may go into
  // debt.
  void ChargeLastAnswer(size_t bytes);

  size_t networks() const { return networks_.size(); }

 private:
  struct Network {
    uint64_t prefix = 0;
    double tokens = 0;
    absl::Duration filled_at;
    bool truncated_last = false;
  };

  const double rate_;
  const size_t max_networks_;
  std::list<Network> networks_;  // heard of longest ago first
  std::unordered_map<uint64_t, std::list<Network>::iterator> by_prefix_;
  Network* last_answered_ = nullptr;  // nullptr if the last query took no token
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_RATE_LIMIT_H_
