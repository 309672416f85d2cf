// Multicast DNS on the wire.
//
// Thread safety: value types and pure functions.

#ifndef CAIRN_COMMON_MDNS_MESSAGE_H_
#define CAIRN_COMMON_MDNS_MESSAGE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/dns/dns_packet.h"

namespace cairn::mdns {

using server::DnsType;

inline constexpr uint16_t kPort = 5353;
inline constexpr size_t kLargestPacketBytes = 9000;
inline constexpr size_t kResponseBytes = 1400;
// The data of an SRV record has a priority, a weight, a port and a name.
inline constexpr size_t kSrvPortAt = 4;
inline constexpr size_t kSrvTargetAt = 6;
// A record of this type lists the types that its name has, and so denies all others.
inline constexpr DnsType kNsec{47};

// Names are as on the wire, without compression.
struct Question {
  std::string name;
  DnsType type = DnsType::kAny;
};

struct Record {
  std::string name;
  DnsType type = DnsType::kA;
  std::string data;

  auto operator<=>(const Record&) const = default;
};

struct Answer {
  Record record;
  uint32_t ttl_s = 0;
  bool flushes_cache = false;
};

struct Query {
  uint16_t id = 0;
  std::vector<Question> questions;  // only those of the class IN
  std::vector<Answer> known;
};

// Returns nullopt for a response, another opcode or a malformed packet.
std::optional<Query> ParseQuery(std::string_view packet);

struct Response {
  uint16_t id = 0;
  // The answers and additional records, without goodbyes. Names are in lower case, also in PTR and SRV data.
  std::vector<Record> records;
};

// Returns nullopt for a query, another opcode or a malformed packet.
std::optional<Response> ParseResponse(std::string_view packet);

std::string WriteQuery(uint16_t id, const Question& question);

// Builds one response of up to kResponseBytes.
class ResponseWriter {
 public:
  explicit ResponseWriter(uint16_t id = 0);

  // Call these in this order. Each returns false if its argument does not fit.
  bool AddQuestion(const Question& question);
  bool AddAnswer(const Answer& answer);
  bool AddAdditional(const Answer& answer);

  void MarkTruncated();
  bool empty() const { return bytes_.size() == server::kDnsHeaderBytes; }
  const std::string& bytes() const { return bytes_; }

 private:
  bool Append(const std::string& item, size_t count_at);

  std::string bytes_;
};

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_MESSAGE_H_
