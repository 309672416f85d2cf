#include "common/dns/dns_packet.h"

#include <ldns/ldns.h>

#include <algorithm>
#include <memory>

#include "common/check.h"

namespace cairn::server {
namespace {

constexpr size_t kIdBytes = 2;
constexpr uint8_t kResponseBit = 0x80;  // of the header's third byte

struct FreePacket {
  void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
};
using Packet = std::unique_ptr<ldns_pkt, FreePacket>;

struct FreeBuffer {
  void operator()(ldns_buffer* buffer) const { ldns_buffer_free(buffer); }
};

// ldns answers nullptr only where there is no memory.
template <typename T>
T* Made(T* made) {
  CAIRN_CHECK(made != nullptr) << "no memory for a DNS message";
  return made;
}

uint8_t Byte(std::string_view message, size_t at) { return static_cast<uint8_t>(message[at]); }

void AppendBig16(std::string* out, uint16_t value) {
  out->push_back(static_cast<char>(value >> 8));
  out->push_back(static_cast<char>(value & 0xff));
}

DnsLabels LabelsOf(const ldns_rdf* name) {
  DnsLabels labels;
  const uint8_t* at = ldns_rdf_data(name);
  const uint8_t* const end = at + ldns_rdf_size(name);
  while (at < end && *at != 0 && at + 1 + *at <= end) {
    labels.emplace_back(reinterpret_cast<const char*>(at + 1), *at);
    at += 1 + *at;
  }
  return labels;
}

ldns_rdf* NameField(const DnsLabels& name) {
  const std::string wire = DnsNameData(name);
  return Made(ldns_rdf_new_frm_data(LDNS_RDF_TYPE_DNAME, wire.size(), wire.data()));
}

ldns_rr* NewRecord(const DnsLabels& owner, DnsType type) {
  ldns_rr* record = Made(ldns_rr_new());
  ldns_rr_set_owner(record, NameField(owner));
  ldns_rr_set_type(record, static_cast<ldns_rr_type>(type));
  ldns_rr_set_class(record, LDNS_RR_CLASS_IN);
  return record;
}

void Push(ldns_pkt* packet, ldns_pkt_section section, const std::vector<DnsRecord>& records, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    ldns_rr* record = NewRecord(records[i].owner, records[i].type);
    ldns_rr_set_ttl(record, records[i].ttl_s);
    CAIRN_CHECK(ldns_rr_push_rdf(
        record,
        Made(ldns_rdf_new_frm_data(LDNS_RDF_TYPE_UNKNOWN, records[i].data.size(), records[i].data.data()))))
        << "a DNS record takes no data";
    CAIRN_CHECK(ldns_pkt_push_rr(packet, section, record)) << "a DNS message takes no record";
  }
}

// Of the answer's records, so many of each section.
struct Cut {
  size_t answers = 0;
  size_t additional = 0;
};

// An extended error as an option of EDNS: code 15, its length, info code 3, a text.
constexpr std::string_view kDegraded(
    "\0\x0f\0\x0a\0\x03"
    "degraded",
    14);

std::string Render(const DnsQuery& query, const DnsAnswer& answer, const Cut& cut, bool truncated) {
  const Packet packet(Made(ldns_pkt_new()));
  ldns_pkt_set_id(packet.get(), query.id);
  ldns_pkt_set_qr(packet.get(), true);
  ldns_pkt_set_opcode(packet.get(), static_cast<ldns_pkt_opcode>(query.opcode));
  ldns_pkt_set_aa(packet.get(), answer.authoritative);
  ldns_pkt_set_tc(packet.get(), truncated || answer.truncated);
  ldns_pkt_set_rd(packet.get(), query.recursion_desired);
  const auto code = static_cast<uint8_t>(answer.code);
  ldns_pkt_set_rcode(packet.get(), code & 0x0f);
  if (query.edns) {
    ldns_pkt_set_edns_udp_size(packet.get(), kDnsEdnsUdpBytes);
    ldns_pkt_set_edns_do(packet.get(), query.dnssec_ok);
    ldns_pkt_set_edns_extended_rcode(packet.get(), static_cast<uint8_t>(code >> 4));
    if (answer.degraded) {
      ldns_pkt_set_edns_data(packet.get(), Made(ldns_rdf_new_frm_data(LDNS_RDF_TYPE_UNKNOWN, kDegraded.size(),
                                                                      kDegraded.data())));
    }
  }
  if (query.verdict == DnsQuery::Verdict::kQuery) {
    ldns_rr* question = NewRecord(query.name, query.type);
    ldns_rr_set_question(question, true);
    ldns_rr_set_class(question, static_cast<ldns_rr_class>(query.cls));
    CAIRN_CHECK(ldns_pkt_push_rr(packet.get(), LDNS_SECTION_QUESTION, question)) << "no question";
  }
  Push(packet.get(), LDNS_SECTION_ANSWER, answer.answers, cut.answers);
  Push(packet.get(), LDNS_SECTION_AUTHORITY, answer.authority, truncated ? 0 : answer.authority.size());
  Push(packet.get(), LDNS_SECTION_ADDITIONAL, answer.additional, cut.additional);
  const std::unique_ptr<ldns_buffer, FreeBuffer> buffer(Made(ldns_buffer_new(kDnsEdnsUdpBytes)));
  const ldns_status status = ldns_pkt2buffer_wire(buffer.get(), packet.get());
  CAIRN_CHECK(status == LDNS_STATUS_OK) << "rendering a DNS message: " << ldns_get_errorstr_by_id(status);
  return {reinterpret_cast<const char*>(ldns_buffer_begin(buffer.get())), ldns_buffer_position(buffer.get())};
}

// Of a record on the wire: its owner, a byte at least, then type, class, TTL and the length of its data.
constexpr size_t kLeastRecordBytes = 1 + 2 + 2 + 4 + 2;

// So many of the first records may fit into `limit` bytes; more never do, and need not be rendered.
size_t MostThatMayFit(const std::vector<DnsRecord>& records, size_t limit) {
  size_t count = 0;
  for (size_t bytes = 0; count < records.size(); ++count) {
    bytes += kLeastRecordBytes + records[count].data.size();
    if (bytes > limit) break;
  }
  return count;
}

// The largest n up to `most` for which `fits`, which holds for 0 and is monotonic.
template <typename Fits>
size_t Largest(size_t most, const Fits& fits) {
  size_t low = 0;
  size_t high = most;
  while (low < high) {
    const size_t middle = low + (high - low + 1) / 2;
    if (fits(middle)) {
      low = middle;
    } else {
      high = middle - 1;
    }
  }
  return low;
}

}  // namespace

DnsQuery ParseDnsQuery(std::string_view message) {
  DnsQuery query;
  if (message.size() < kDnsHeaderBytes || (Byte(message, kIdBytes) & kResponseBit) != 0) return query;
  query.verdict = DnsQuery::Verdict::kMalformed;
  query.id = static_cast<uint16_t>(Byte(message, 0) << 8 | Byte(message, 1));
  query.opcode = Byte(message, 2) >> 3 & 0x0f;
  query.recursion_desired = (Byte(message, 2) & 1) != 0;
  ldns_pkt* raw = nullptr;
  if (ldns_wire2pkt(&raw, reinterpret_cast<const uint8_t*>(message.data()), message.size()) !=
      LDNS_STATUS_OK) {
    return query;
  }
  const Packet packet(raw);
  const ldns_rr_list* questions = ldns_pkt_question(packet.get());
  query.edns = ldns_pkt_edns(packet.get());
  query.edns_version = ldns_pkt_edns_version(packet.get());
  query.udp_bytes = ldns_pkt_edns_udp_size(packet.get());
  query.dnssec_ok = ldns_pkt_edns_do(packet.get());
  if (ldns_rr_list_rr_count(questions) != 1) return query;
  const ldns_rr* question = ldns_rr_list_rr(questions, 0);
  const ldns_rdf* name = ldns_rr_owner(question);
  if (name == nullptr) return query;
  // Answers repeat the bytes of the question; a name that points elsewhere is no honest client's.
  const std::string_view plain(reinterpret_cast<const char*>(ldns_rdf_data(name)), ldns_rdf_size(name));
  if (message.substr(kDnsHeaderBytes, plain.size()) != plain) return query;
  query.verdict = DnsQuery::Verdict::kQuery;
  query.name = LabelsOf(name);
  query.name_bytes = ldns_rdf_size(name);
  query.type = static_cast<DnsType>(ldns_rr_get_type(question));
  query.cls = static_cast<uint16_t>(ldns_rr_get_class(question));
  return query;
}

std::string DnsAddressData(const boost::asio::ip::address& address) {
  const auto text = [](const auto& bytes) { return std::string(bytes.begin(), bytes.end()); };
  return address.is_v4() ? text(address.to_v4().to_bytes()) : text(address.to_v6().to_bytes());
}

std::string DnsNameData(const DnsLabels& name) {
  std::string wire;
  for (const std::string& label : name) {
    wire.push_back(static_cast<char>(label.size()));
    wire += label;
  }
  wire.push_back('\0');
  return wire;
}

std::string DnsSrvData(uint16_t priority, uint16_t weight, uint16_t port, const DnsLabels& target) {
  std::string data;
  AppendBig16(&data, priority);
  AppendBig16(&data, weight);
  AppendBig16(&data, port);
  return data + DnsNameData(target);
}

std::string RenderDnsAnswer(const DnsQuery& query, const DnsAnswer& answer, size_t limit) {
  Cut cut{MostThatMayFit(answer.answers, limit), MostThatMayFit(answer.additional, limit)};
  const auto fits = [&](Cut tried, bool truncated) {
    return Render(query, answer, tried, truncated).size() <= limit;
  };
  if (cut.answers == answer.answers.size()) {
    std::string wire = Render(query, answer, cut, /*truncated=*/false);
    if (wire.size() <= limit) return wire;
    const size_t bytes = Render(query, answer, {cut.answers, 0}, /*truncated=*/false).size();
    if (bytes <= limit) {
      cut.additional = MostThatMayFit(answer.additional, limit - bytes);
      cut.additional = Largest(cut.additional, [&](size_t n) { return fits({cut.answers, n}, false); });
      return Render(query, answer, cut, /*truncated=*/false);
    }
  }
  cut.additional = 0;
  cut.answers = Largest(cut.answers, [&](size_t n) { return fits({n, 0}, true); });
  return Render(query, answer, cut, /*truncated=*/true);
}

std::string RenderTruncated(const DnsQuery& query) {
  return Render(query, DnsAnswer(), Cut(), /*truncated=*/true);
}

}  // namespace cairn::server
