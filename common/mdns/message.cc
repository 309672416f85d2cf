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

std::string WireOf(const Question& question) {
  return question.name + BigEndian(static_cast<uint16_t>(question.type)) + BigEndian(server::kDnsInternet);
}

struct FreePacket {
  void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
};
using ParsedPacket = std::unique_ptr<ldns_pkt, FreePacket>;

// Returns nullptr unless the packet is of the wanted kind, with 0 as its opcode and its error code.
ParsedPacket ParsePacket(std::string_view packet, bool is_response) {
  if (packet.size() < server::kDnsHeaderBytes || packet.size() > kLargestPacketBytes ||
      (static_cast<uint8_t>(packet[kFlagsAt]) & 0xf8) != (is_response ? 0x80 : 0)) {
    return nullptr;
  }
  ldns_pkt* raw = nullptr;
  if (ldns_wire2pkt(&raw, reinterpret_cast<const uint8_t*>(packet.data()), packet.size()) != LDNS_STATUS_OK)
    return nullptr;
  ParsedPacket parsed(raw);
  if (ldns_pkt_get_rcode(raw) != LDNS_RCODE_NOERROR) return nullptr;
  return parsed;
}

Record RecordOf(const ldns_rr* parsed) {
  Record record{BytesOf(ldns_rr_owner(parsed)), static_cast<DnsType>(ldns_rr_get_type(parsed)), ""};
  for (size_t field = 0; field < ldns_rr_rd_count(parsed); ++field)
    record.data += BytesOf(ldns_rr_rdf(parsed, field));
  return record;
}

}  // namespace

std::optional<Query> ParseQuery(std::string_view packet) {
  const ParsedPacket parsed = ParsePacket(packet, /*is_response=*/false);
  if (parsed == nullptr) return std::nullopt;
  const ldns_pkt* raw = parsed.get();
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
    query.known.push_back({RecordOf(known), ldns_rr_ttl(known)});
  }
  return query;
}

std::optional<Response> ParseResponse(std::string_view packet) {
  const ParsedPacket parsed = ParsePacket(packet, /*is_response=*/true);
  if (parsed == nullptr) return std::nullopt;
  Response response;
  response.id = ldns_pkt_id(parsed.get());
  for (const ldns_rr_list* section : {ldns_pkt_answer(parsed.get()), ldns_pkt_additional(parsed.get())}) {
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); ++i) {
      ldns_rr* record = ldns_rr_list_rr(section, i);
      if ((ldns_rr_get_class(record) & ~kTopBit) != LDNS_RR_CLASS_IN || ldns_rr_ttl(record) == 0) continue;
      ldns_rr2canonical(record);
      response.records.push_back(RecordOf(record));
    }
  }
  return response;
}

std::string WriteQuery(uint16_t id, const Question& question) {
  std::string header = BigEndian(id) + BigEndian(/*flags*/ 0) + BigEndian(/*questions*/ 1);
  header.resize(server::kDnsHeaderBytes);
  return header + WireOf(question);
}

ResponseWriter::ResponseWriter(uint16_t id) : bytes_(BigEndian(id) + BigEndian(kAuthoritativeResponse)) {
  bytes_.resize(server::kDnsHeaderBytes);
}

bool ResponseWriter::AddQuestion(const Question& question) {
  return Append(WireOf(question), kQuestionCountAt);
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
