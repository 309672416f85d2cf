// DNS messages on the wire (RFC 1035, EDNS of RFC 6891): queries read, answers written. ldns does both.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_COMMON_DNS_DNS_PACKET_H_
#define CAIRN_COMMON_DNS_DNS_PACKET_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "boost/asio/ip/address.hpp"
#include "common/dns/dns_name.h"

namespace cairn::server {

inline constexpr size_t kDnsHeaderBytes = 12;
// An answer over UDP has up to 512 bytes, or as many as the query's EDNS record allows and a datagram holds.
inline constexpr size_t kDnsPlainUdpBytes = 512;
inline constexpr size_t kDnsLargestUdpBytes = 65507;
// The size that the member's own EDNS record names. No common network splits such a datagram into fragments.
inline constexpr size_t kDnsEdnsUdpBytes = 1232;
inline constexpr size_t kDnsTcpBytes = 65535;

inline constexpr uint16_t kDnsInternet = 1;  // the class of all names here

enum class DnsType : uint16_t {
  kA = 1,
  kNs = 2,
  kCname = 5,
  kSoa = 6,
  kPtr = 12,
  kTxt = 16,
  kAaaa = 28,
  kSrv = 33,
  kIxfr = 251,
  kAxfr = 252,
  kAny = 255,
};

enum class DnsCode : uint8_t {
  kNoError = 0,
  kFormatError = 1,
  kServerFailure = 2,
  kNameError = 3,
  kNotImplemented = 4,
  kRefused = 5,
  kBadVersion = 16,  // its upper bits stand in the EDNS record
};

struct DnsQuery {
  enum class Verdict {
    kIgnore,  // no query at all: nothing is answered, so that two servers never talk to each other
    kMalformed,
    kQuery,
  };
  Verdict verdict = Verdict::kIgnore;

  uint16_t id = 0;
  uint8_t opcode = 0;  // 0 = a query
  bool recursion_desired = false;

  // kQuery: the one question.
  DnsLabels name;
  size_t name_bytes = 0;  // on the wire, where it follows the header
  DnsType type = DnsType::kA;
  uint16_t cls = kDnsInternet;

  bool edns = false;
  uint8_t edns_version = 0;
  uint16_t udp_bytes = 0;  // what the client can take, as it says
  bool dnssec_ok = false;  // the answer repeats this bit (RFC 3225)
};

DnsQuery ParseDnsQuery(std::string_view message);

struct DnsRecord {
  DnsLabels owner;
  DnsType type = DnsType::kA;
  uint32_t ttl_s = 0;
  std::string data;  // on the wire, names in it not compressed
};

std::string DnsAddressData(const boost::asio::ip::address& address);
std::string DnsNameData(const DnsLabels& name);
std::string DnsSrvData(uint16_t priority, uint16_t weight, uint16_t port, const DnsLabels& target);

struct DnsAnswer {
  DnsCode code = DnsCode::kNoError;
  bool authoritative = true;
  std::vector<DnsRecord> answers;
  std::vector<DnsRecord> authority;
  std::vector<DnsRecord> additional;
  // Says to clients that know EDNS that it may not be as things are (RFC 8914, code 3 "Stale Answer").
  bool degraded = false;
  bool truncated = false;  // records have been left out already
};

// At most `limit` bytes: additional records are left out first, silently; when answers have to be, the
// message says that it is truncated, and the client asks again over TCP.
std::string RenderDnsAnswer(const DnsQuery& query, const DnsAnswer& answer, size_t limit);

// The size of an answer's record that has the question's name as its owner and `data_bytes` of data.
constexpr size_t DnsAnswerRecordBytes(size_t data_bytes) { return 12 + data_bytes; }

// An answer without records that says it is truncated.
std::string RenderTruncated(const DnsQuery& query);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_PACKET_H_
