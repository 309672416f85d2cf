// Queries made and answers read by hand, byte by byte, beside the library that the server uses.
#ifndef CAIRN_TESTS_UNIT_SERVER_API_DNS_DNS_MESSAGES_H_
#define CAIRN_TESTS_UNIT_SERVER_API_DNS_DNS_MESSAGES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/dns/dns_packet.h"

namespace cairn::server {

inline std::string Wire(absl::string_view name) {
  return DnsNameData(name.empty() ? DnsLabels() : DnsLabels(absl::StrSplit(name, '.')));
}

inline std::string Big16(uint16_t value) {
  return {static_cast<char>(value >> 8), static_cast<char>(value & 0xff)};
}

struct QueryParts {
  uint16_t id = 0x1234;
  bool recursion_desired = true;
  uint16_t udp_bytes = 0;  // 0 = no EDNS
  uint8_t edns_version = 0;
  uint8_t opcode = 0;
  uint16_t cls = 1;
  bool dnssec_ok = false;
};

inline std::string MakeQuery(absl::string_view name, DnsType type, const QueryParts& parts = {}) {
  std::string query = Big16(parts.id);
  query += static_cast<char>(parts.opcode << 3 | (parts.recursion_desired ? 1 : 0));
  query += '\0';
  query += Big16(1) + Big16(0) + Big16(0) + Big16(parts.udp_bytes != 0 ? 1 : 0);
  query += Wire(name) + Big16(static_cast<uint16_t>(type)) + Big16(parts.cls);
  if (parts.udp_bytes != 0) {
    query += std::string(1, '\0') + Big16(41) + Big16(parts.udp_bytes);
    query += std::string(1, '\0') + static_cast<char>(parts.edns_version);
    query += Big16(parts.dnssec_ok ? 0x8000 : 0) + Big16(0);
  }
  return query;
}

struct ReadRecord {
  std::string owner;
  uint16_t type = 0;
  uint32_t ttl = 0;
  std::string data;  // as on the wire
};

struct ReadAnswer {
  uint16_t id = 0;
  bool response = false, authoritative = false, truncated = false, recursion_desired = false;
  int code = 0;
  std::string question;
  std::vector<ReadRecord> answers, authority, additional;
  bool edns = false;
  int extended_code = 0;
  bool dnssec_ok = false;
};

// For messages that are well formed.
class AnswerReader {
 public:
  explicit AnswerReader(std::string_view wire) : wire_(wire) {}

  ReadAnswer Read() {
    ReadAnswer answer;
    answer.id = U16();
    const uint16_t flags = U16();
    answer.response = flags >> 15;
    answer.authoritative = flags >> 10 & 1;
    answer.truncated = flags >> 9 & 1;
    answer.recursion_desired = flags >> 8 & 1;
    answer.code = flags & 15;
    const uint16_t questions = U16();
    const uint16_t counts[] = {U16(), U16(), U16()};
    for (int i = 0; i < questions; ++i) {
      answer.question = Name();
      U16();
      U16();
    }
    std::vector<ReadRecord>* const sections[] = {&answer.answers, &answer.authority, &answer.additional};
    for (int s = 0; s < 3; ++s) {
      for (int i = 0; i < counts[s]; ++i) {
        ReadRecord record;
        record.owner = Name();
        record.type = U16();
        U16();
        record.ttl = static_cast<uint32_t>(U16()) << 16;
        record.ttl |= U16();
        const uint16_t length = U16();
        record.data = std::string(wire_.substr(at_, length));
        at_ += length;
        if (record.type == 41) {
          answer.edns = true;
          answer.extended_code = static_cast<int>(record.ttl >> 24);
          answer.dnssec_ok = (record.ttl & 0x8000) != 0;
        } else {
          sections[s]->push_back(record);
        }
      }
    }
    return answer;
  }

  bool AtEnd() const { return at_ == wire_.size(); }

 private:
  uint8_t U8(size_t at) const { return static_cast<uint8_t>(wire_.at(at)); }
  uint16_t U16() {
    at_ += 2;
    return static_cast<uint16_t>(U8(at_ - 2) << 8 | U8(at_ - 1));
  }
  std::string Name() {
    std::string name;
    size_t at = at_;
    bool jumped = false;
    while (U8(at) != 0) {
      if (U8(at) >= 0xc0) {
        if (!jumped) at_ = at + 2;
        jumped = true;
        at = static_cast<size_t>(U8(at) & 0x3f) << 8 | U8(at + 1);
        continue;
      }
      if (!name.empty()) name += '.';
      name += wire_.substr(at + 1, U8(at));
      at += 1 + U8(at);
    }
    if (!jumped) at_ = at + 1;
    return name;
  }

  const std::string_view wire_;
  size_t at_ = 0;
};

inline ReadAnswer ReadDnsAnswer(std::string_view wire) { return AnswerReader(wire).Read(); }

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_API_DNS_DNS_MESSAGES_H_
