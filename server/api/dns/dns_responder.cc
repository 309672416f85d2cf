#include "server/api/dns/dns_responder.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"

namespace cairn::server {
namespace {

constexpr uint8_t kQueryOpcode = 0;
constexpr size_t kMaxAnswers =
    1000;  // of one service, over TCP; what is left out is as likely to be in the next answer
constexpr size_t kEndpointBytes = 160;  // in memory, with its names
constexpr size_t kVariants = 4;
constexpr uint32_t kUsesOfVariant = 8;

constexpr uint32_t kSoaRefreshS = 3600;
constexpr uint32_t kSoaRetryS = 600;
constexpr uint32_t kSoaExpireS = 86400;

void AppendBig32(std::string* out, uint32_t value) {
  for (int shift = 24; shift >= 0; shift -= 8) out->push_back(static_cast<char>(value >> shift & 0xff));
}

size_t LimitOf(const DnsQuery& query, DnsTransport transport) {
  if (transport == DnsTransport::kTcp) return kDnsTcpBytes;
  return query.edns && query.udp_bytes >= kDnsEdnsUdpBytes ? kDnsEdnsUdpBytes : kDnsPlainUdpBytes;
}

bool IsAddressType(DnsType type) { return type == DnsType::kA || type == DnsType::kAaaa; }

bool Fits(DnsType type, const boost::asio::ip::address& ip) {
  return type == DnsType::kAny || (type == DnsType::kA ? ip.is_v4() : type == DnsType::kAaaa && ip.is_v6());
}

}  // namespace

DnsResponder::DnsResponder(DnsResponderOptions options, const Registry& registry, Random& random)
    : options_(std::move(options)),
      registry_(registry),
      random_(random),
      ttl_s_(static_cast<uint32_t>(absl::ToInt64Seconds(options_.ttl))) {}

std::string_view DnsResponder::Respond(std::string_view message, DnsTransport transport) {
  const DnsQuery query = ParseDnsQuery(message);
  DnsAnswer answer;
  answer.authoritative = false;
  switch (query.verdict) {
    case DnsQuery::Verdict::kIgnore:
      ++stats_.ignored;
      return {};
    case DnsQuery::Verdict::kMalformed:
      answer.code = query.opcode == kQueryOpcode ? DnsCode::kFormatError : DnsCode::kNotImplemented;
      break;
    case DnsQuery::Verdict::kQuery: {
      const DnsSubject subject = ParseDnsName(query.name, options_.domain);
      if (query.opcode != kQueryOpcode) {
        answer.code = DnsCode::kNotImplemented;
      } else if (query.edns && query.edns_version != 0) {
        answer.code = DnsCode::kBadVersion;
      } else if (query.cls != kDnsInternet || subject.kind == DnsSubject::Kind::kOutside ||
                 query.type == DnsType::kAxfr || query.type == DnsType::kIxfr) {
        answer.code = DnsCode::kRefused;
      } else if (!options_.serving() || !registry_.ready()) {
        answer.code = DnsCode::kServerFailure;
      } else if (subject.kind == DnsSubject::Kind::kService) {
        return KeptAnswer(message, query, subject, LimitOf(query, transport));
      } else {
        answer = Answer(query, subject);
      }
      break;
    }
  }
  ++stats_.rendered;
  return Send(answer.code, RenderDnsAnswer(query, answer, LimitOf(query, transport)));
}

std::string_view DnsResponder::RespondTruncated(std::string_view message) {
  const DnsQuery query = ParseDnsQuery(message);
  if (query.verdict != DnsQuery::Verdict::kQuery) return {};
  return Send(DnsCode::kNoError, RenderTruncated(query));
}

std::string_view DnsResponder::Send(DnsCode code, std::string wire) {
  ++stats_.queries;
  ++stats_.by_code[static_cast<size_t>(code)];
  out_ = std::move(wire);
  return out_;
}

std::string_view DnsResponder::KeptAnswer(std::string_view message, const DnsQuery& query,
                                          const DnsSubject& subject, size_t limit) {
  const std::string name_space = absl::AsciiStrToLower(subject.name_space);
  const std::string service = absl::AsciiStrToLower(subject.service);
  // The spelling counts only where no service in lower case is found; those are looked up each time.
  key_.assign({static_cast<char>(static_cast<uint16_t>(query.type) >> 8),
               static_cast<char>(static_cast<uint16_t>(query.type) & 0xff), static_cast<char>(query.edns),
               static_cast<char>(limit >> 8), static_cast<char>(limit & 0xff)});
  const std::string_view name = message.substr(kDnsHeaderBytes, query.name_bytes);
  for (char c : name) key_.push_back(absl::ascii_tolower(static_cast<unsigned char>(c)));

  const storage::Revision changed_at = registry_.ChangedAt({name_space, service});
  auto kept = kept_.find(key_);
  const uint64_t rebuilds = registry_.rebuilds();
  if (kept == kept_.end() || kept->second->changed_at != changed_at || kept->second->rebuilds != rebuilds) {
    if (kept != kept_.end()) Forget(kept->second);
    DnsService found = FindDnsService(registry_, subject);
    // That none of a service fits is kept, too: of a large one that has failed each question would look at
    // all.
    if (!found.exists || !found.lower_case) {
      ++stats_.rendered;
      const DnsAnswer answer = found.exists ? ServiceAnswer(query, &found) : NoRecords(DnsCode::kNameError);
      return Send(answer.code, RenderDnsAnswer(query, answer, limit));
    }
    const size_t bytes = 2 * key_.size() + found.endpoints.size() * kEndpointBytes;
    by_use_.push_front(Kept{key_, changed_at, rebuilds, std::move(found), {}, 0, bytes});
    stats_.kept_bytes += bytes;
    kept = kept_.emplace(key_, by_use_.begin()).first;
  }
  Kept& entry = *kept->second;
  by_use_.splice(by_use_.begin(), by_use_, kept->second);
  if (entry.variants.size() < kVariants) {
    entry.next = entry.variants.size();
    entry.variants.emplace_back();
  } else {
    entry.next = (entry.next + 1) % kVariants;
  }
  Variant& variant = entry.variants[entry.next];
  if (variant.uses++ % kUsesOfVariant == 0) {
    ++stats_.rendered;
    const size_t before = variant.wire.size();
    variant.wire = RenderDnsAnswer(query, ServiceAnswer(query, &entry.service), limit);
    entry.bytes += variant.wire.size() - before;
    stats_.kept_bytes += variant.wire.size() - before;
    while (stats_.kept_bytes > options_.kept_bytes && by_use_.size() > 1) Forget(std::prev(by_use_.end()));
  }
  // What differs between two that ask the same: the id, whether recursion is desired, the name's spelling.
  ++stats_.queries;
  ++stats_.by_code[0];
  out_ = variant.wire;
  out_[0] = message[0];
  out_[1] = message[1];
  out_[2] = static_cast<char>((out_[2] & ~1) | (message[2] & 1));
  std::memcpy(out_.data() + kDnsHeaderBytes, name.data(), name.size());
  return out_;
}

void DnsResponder::Forget(std::list<Kept>::iterator entry) {
  stats_.kept_bytes -= entry->bytes;
  kept_.erase(entry->key);
  by_use_.erase(entry);
}

DnsAnswer DnsResponder::ServiceAnswer(const DnsQuery& query, DnsService* service) {
  if (service->endpoints.empty()) return NoRecords(DnsCode::kNoError);
  ShuffleByWeight(&service->endpoints, random_);
  DnsAnswer answer;
  answer.degraded = service->degraded;
  if (query.type == DnsType::kSrv || query.type == DnsType::kAny) {
    AddSrv(query, service->endpoints, &answer);
  } else if (IsAddressType(query.type)) {
    AddAddresses(query, service->endpoints, &answer);
  }
  return answer.answers.empty() ? NoRecords(DnsCode::kNoError) : answer;
}

void DnsResponder::AddSrv(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints,
                          DnsAnswer* answer) const {
  std::set<std::string> known;  // addresses
  for (const DnsEndpoint& endpoint : endpoints) {
    if (endpoint.port == 0) continue;
    if (answer->answers.size() == kMaxAnswers) break;
    DnsRecord record{query.name, DnsType::kSrv, ttl_s_, {}};
    const DnsLabels target = endpoint.ip ? AddressName(*endpoint.ip) : endpoint.host;
    record.data = DnsSrvData(endpoint.priority, endpoint.weight, endpoint.port, target);
    answer->answers.push_back(std::move(record));
    if (endpoint.ip && known.insert(DnsAddressData(*endpoint.ip)).second) {
      answer->additional.push_back(AddressRecord(target, *endpoint.ip));
    }
  }
}

// Addresses have no priority: those of a worse one are for when the better are gone. Nor have they a weight:
// of an instance of weight 0 none is shown while there are others. So what is shown is what Pick chooses from
// (common/balance/candidate.h).
void DnsResponder::AddAddresses(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints,
                                DnsAnswer* answer) const {
  const auto weighted = std::find_if(endpoints.begin(), endpoints.end(),
                                     [](const DnsEndpoint& endpoint) { return endpoint.weight > 0; });
  const DnsEndpoint& best = weighted != endpoints.end() ? *weighted : endpoints.front();
  std::vector<const DnsEndpoint*> shown;
  for (const DnsEndpoint& endpoint : endpoints) {
    if (endpoint.priority == best.priority && (endpoint.weight > 0) == (best.weight > 0)) {
      shown.push_back(&endpoint);
    }
  }
  std::set<std::string> known;
  for (const DnsEndpoint* endpoint : shown) {
    if (!endpoint->ip || !Fits(query.type, *endpoint->ip)) continue;
    if (answer->answers.size() == kMaxAnswers) break;
    DnsRecord record = AddressRecord(query.name, *endpoint->ip);
    if (known.insert(record.data).second) answer->answers.push_back(std::move(record));
  }
  const bool any_ip =
      std::any_of(shown.begin(), shown.end(), [](const DnsEndpoint* one) { return one->ip.has_value(); });
  if (any_ip) return;
  // Only names: the first by weight is what this name stands for. There can be but one such record.
  answer->answers.push_back({query.name, DnsType::kCname, ttl_s_, DnsNameData(best.host)});
}

DnsAnswer DnsResponder::Answer(const DnsQuery& query, const DnsSubject& subject) {
  DnsAnswer answer;
  switch (subject.kind) {
    case DnsSubject::Kind::kUnknown:
      return NoRecords(DnsCode::kNameError);
    case DnsSubject::Kind::kAddress:
      if (Fits(query.type, subject.address)) {
        answer.answers.push_back(AddressRecord(query.name, subject.address));
      }
      break;
    case DnsSubject::Kind::kApex:
      if (query.type == DnsType::kSoa || query.type == DnsType::kAny) answer.answers.push_back(Soa());
      if (query.type == DnsType::kNs) {
        for (const boost::asio::ip::address& server : options_.name_servers()) {
          const DnsLabels name = AddressName(server);
          answer.answers.push_back({query.name, DnsType::kNs, ttl_s_, DnsNameData(name)});
          answer.additional.push_back(AddressRecord(name, server));
        }
      }
      break;
    case DnsSubject::Kind::kEmpty:
    case DnsSubject::Kind::kService:
    case DnsSubject::Kind::kOutside:
      break;
  }
  return answer.answers.empty() ? NoRecords(DnsCode::kNoError) : answer;
}

// RFC 2308: the zone's SOA says how long the word is good.
DnsAnswer DnsResponder::NoRecords(DnsCode code) const {
  DnsAnswer answer;
  answer.code = code;
  answer.authority.push_back(Soa());
  return answer;
}

DnsRecord DnsResponder::Soa() const {
  DnsLabels mailbox = options_.domain;
  mailbox.insert(mailbox.begin(), "hostmaster");
  DnsRecord soa{options_.domain, DnsType::kSoa, ttl_s_, DnsNameData(options_.domain) + DnsNameData(mailbox)};
  AppendBig32(&soa.data, static_cast<uint32_t>(registry_.ChangedAt({}).value()));
  AppendBig32(&soa.data, kSoaRefreshS);
  AppendBig32(&soa.data, kSoaRetryS);
  AppendBig32(&soa.data, kSoaExpireS);
  AppendBig32(&soa.data, ttl_s_);
  return soa;
}

DnsLabels DnsResponder::AddressName(const boost::asio::ip::address& address) const {
  DnsLabels name = {AddressLabel(address), "addr"};
  name.insert(name.end(), options_.domain.begin(), options_.domain.end());
  return name;
}

DnsRecord DnsResponder::AddressRecord(DnsLabels owner, const boost::asio::ip::address& address) const {
  return {std::move(owner), address.is_v4() ? DnsType::kA : DnsType::kAaaa, ttl_s_, DnsAddressData(address)};
}

}  // namespace cairn::server
