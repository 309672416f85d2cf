#include "common/mdns/message.h"

#include <ldns/ldns.h>

#include <memory>
#include <utility>

namespace cairn::mdns {
namespace {

// The top bit of a class asks for a unicast answer in a question, and flushes caches in a record.
constexpr uint16_t kTopBit = 0x8000;
constexpr uint16_t kAuthoritativeResponse = 0x8400;
constexpr size_t kFlagsAt = 2;
constexpr size_t kQuestionCountAt = 4;
constexpr size_t kAnswerCountAt = 6;
constexpr size_t kAdditionalCountAt = 10;

std::string BigEndian(uint16_t value) { return {static_cast<char>(value >> 8), static_cast<char>(value)}; }

std::string BytesOf(const ldns_rdf* field) {
  if (field == nullptr || ldns_rdf_size(field) == 0) return "";
  return {reinterpret_cast<const char*>(ldns_rdf_data(field)), ldns_rdf_size(field)};
}

std::string WireOf(const Answer& answer) {
  const Record& record = answer.record;
  return record.name + BigEndian(static_cast<uint16_t>(record.type)) +
         BigEndian(answer.flushes_cache ? server::kDnsInternet | kTopBit : server::kDnsInternet) +
         BigEndian(static_cast<uint16_t>(answer.ttl_s >> 16)) +
         BigEndian(static_cast<uint16_t>(answer.ttl_s)) +
         BigEndian(static_cast<uint16_t>(record.data.size())) + record.data;
}

}  // namespace

std::optional<Query> ParseQuery(std::string_view packet) {
  // Most packets on a network are responses, and need no parsing. A query has 0 as its kind and its opcode.
  if (packet.size() < server::kDnsHeaderBytes || packet.size() > kLargestQueryBytes ||
      (static_cast<uint8_t>(packet[kFlagsAt]) & 0xf8) != 0) {
    return std::nullopt;
  }
  ldns_pkt* raw = nullptr;
  if (ldns_wire2pkt(&raw, reinterpret_cast<const uint8_t*>(packet.data()), packet.size()) != LDNS_STATUS_OK)
    return std::nullopt;
  const std::unique_ptr<ldns_pkt, void (*)(ldns_pkt*)> parsed(raw, ldns_pkt_free);
  if (ldns_pkt_get_rcode(raw) != LDNS_RCODE_NOERROR) return std::nullopt;
  Query query;
  query.id = ldns_pkt_id(raw);
  for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_question(raw)); ++i) {
    const ldns_rr* question = ldns_rr_list_rr(ldns_pkt_question(raw), i);
    const int kind = ldns_rr_get_class(question) & ~kTopBit;
    if (kind != LDNS_RR_CLASS_IN && kind != LDNS_RR_CLASS_ANY) continue;
    query.questions.push_back(
        {BytesOf(ldns_rr_owner(question)), static_cast<DnsType>(ldns_rr_get_type(question))});
  }
  for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_answer(raw)); ++i) {
    const ldns_rr* known = ldns_rr_list_rr(ldns_pkt_answer(raw), i);
    Record record{BytesOf(ldns_rr_owner(known)), static_cast<DnsType>(ldns_rr_get_type(known)), ""};
    for (size_t field = 0; field < ldns_rr_rd_count(known); ++field)
      record.data += BytesOf(ldns_rr_rdf(known, field));
    query.known.push_back({std::move(record), ldns_rr_ttl(known)});
  }
  return query;
}

ResponseWriter::ResponseWriter(uint16_t id) : bytes_(BigEndian(id) + BigEndian(kAuthoritativeResponse)) {
  bytes_.resize(server::kDnsHeaderBytes);
}

bool ResponseWriter::AddQuestion(const Question& question) {
  return Append(
      question.name + BigEndian(static_cast<uint16_t>(question.type)) + BigEndian(server::kDnsInternet),
      kQuestionCountAt);
}

bool ResponseWriter::AddAnswer(const Answer& answer) { return Append(WireOf(answer), kAnswerCountAt); }

bool ResponseWriter::AddAdditional(const Answer& answer) {
  return Append(WireOf(answer), kAdditionalCountAt);
}

void ResponseWriter::MarkTruncated() { bytes_[kFlagsAt] |= 0x02; }

bool ResponseWriter::Append(const std::string& item, size_t count_at) {
  if (bytes_.size() + item.size() > kResponseBytes) return false;
  bytes_ += item;
  const int count = static_cast<uint8_t>(bytes_[count_at]) << 8 | static_cast<uint8_t>(bytes_[count_at + 1]);
  bytes_.replace(count_at, 2, BigEndian(static_cast<uint16_t>(count + 1)));
  return true;
}

}  // namespace cairn::mdns
