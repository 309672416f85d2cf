// Decides what one interface sends by multicast DNS (RFC 6762). It has no I/O and no clock.
//
// It does not probe, so its owner must choose names that nobody else uses. It ignores all responses.
//
// Thread safety: none.

#ifndef CAIRN_COMMON_MDNS_RESPONDER_H_
#define CAIRN_COMMON_MDNS_RESPONDER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/mdns/message.h"

namespace cairn::mdns {

using Time = std::chrono::steady_clock::time_point;

inline constexpr uint32_t kTtlSeconds = 120;
// The rate of multicasts, and also that of unicast answers. A burst can add one second's worth.
inline constexpr int64_t kBytesPerSecond = 64 << 10;

// Returns _services._dns-sd._udp.local.
std::string NameOfServiceList();

class Responder {
 public:
  // Replaces all records. New ones are announced twice, and missing ones get a goodbye. Names must be in
  // lower case, and a record must fit into a response. A question for a type that a name lacks gets an NSEC
  // record.
  void Set(const std::set<Record>& own, Time now);

  // Takes a query from port 5353. Its answers become due for multicast.
  void Receive(const Query& query, Time now);
  // Answers a query from another port, which expects unicast. The result is empty if nothing is to be sent.
  std::string AnswerOneShot(const Query& query, Time now);

  // Returns the packets to multicast now.
  std::vector<std::string> TakeDue(Time now);

 private:
  struct Entry {
    std::optional<Time> due;
    std::optional<Time> sent;
    int announcements_left = 0;
    bool is_gone = false;
  };
  struct Budget {
    int64_t bytes = kBytesPerSecond;
    Time filled_at;

    void Refill(Time now);
  };

  void Schedule(Entry& entry, Time earliest);
  void AddMatches(const std::string& name, DnsType type, std::set<Record>& found) const;
  std::set<Record> AnswersTo(const Query& query) const;
  // Returns the SRV, TXT and address records that a client would ask for next.
  std::set<Record> AdditionsTo(const std::set<Record>& answers) const;

  std::map<Record, Entry> entries_;
  Time next_due_ = Time::max();
  Budget multicast_;
  Budget unicast_;
};

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_RESPONDER_H_
