#include "common/dns/dns_responder.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace cairn::server {
namespace {

constexpr uint8_t kQueryOpcode = 0;
constexpr size_t kEndpointBytes = 160;  // in memory, with its names
constexpr size_t kLongestNameBytes = 255;
constexpr size_t kMostAliasAddresses = 8;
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
  if (!query.edns) return kDnsPlainUdpBytes;
  return std::clamp<size_t>(query.udp_bytes, kDnsPlainUdpBytes, kDnsLargestUdpBytes);
}

bool IsAddressType(DnsType type) { return type == DnsType::kA || type == DnsType::kAaaa; }

bool AsksForSrv(DnsType type) { return type == DnsType::kSrv || type == DnsType::kAny; }

DnsSdPart SdPartFor(DnsType type, const DnsSubject& subject) {
  if (!subject.instance.empty()) return type == DnsType::kTxt ? DnsSdPart::kText : DnsSdPart::kNone;
  return type == DnsType::kPtr && !subject.protocol.empty() ? DnsSdPart::kLabel : DnsSdPart::kNone;
}

// Addresses have no priority: those of a worse one are for when the better are gone. Nor have they a weight:
// of an instance of weight 0 none is shown while there are others. So what is shown is what Pick chooses from
// (common/balance/candidate.h).
const DnsEndpoint& BestOf(const std::vector<DnsEndpoint>& ordered) {
  return *std::ranges::min_element(ordered, {}, &DnsEndpoint::rank);
}

bool IsAsGood(const DnsEndpoint& endpoint, const DnsEndpoint& best) { return endpoint.rank() == best.rank(); }

bool Fits(DnsType type, const boost::asio::ip::address& ip) {
  return type == DnsType::kAny || (type == DnsType::kA ? ip.is_v4() : type == DnsType::kAaaa && ip.is_v6());
}

}  // namespace

DnsResponder::DnsResponder(DnsResponderOptions options, DnsSource& source, uint64_t seed)
    : options_(std::move(options)),
      source_(source),
      random_(seed),
      ttl_s_(static_cast<uint32_t>(absl::ToInt64Seconds(options_.ttl))) {}

std::string_view DnsResponder::Respond(std::string_view message, DnsTransport transport, bool may_wait) {
  may_wait_ = may_wait;
  has_host_ = lacks_host_ = false;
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
      source_.UpdateDatacenter(&options_.datacenter);
      const DnsSubject subject = ParseDnsName(query.name, options_.domain, options_.datacenter);
      if (query.opcode != kQueryOpcode) {
        answer.code = DnsCode::kNotImplemented;
      } else if (query.edns && query.edns_version != 0) {
        answer.code = DnsCode::kBadVersion;
      } else if (query.cls != kDnsInternet || query.type == DnsType::kAxfr || query.type == DnsType::kIxfr) {
        answer.code = DnsCode::kRefused;
      } else if (subject.kind == DnsSubject::Kind::kOutside) {
        answer.code = DnsCode::kRefused;
        if (std::optional<DnsAnswer> reverse = ReverseAnswer(query)) answer = *std::move(reverse);
      } else if (source_.Fetch(subject) && may_wait) {
        lacks_host_ = true;
        return {};
      } else if (!options_.serving() || !source_.Knows(subject)) {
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
  may_wait_ = false;
  const DnsQuery query = ParseDnsQuery(message);
  if (query.verdict != DnsQuery::Verdict::kQuery) return {};
  return Send(DnsCode::kNoError, RenderTruncated(query));
}

std::string_view DnsResponder::Send(DnsCode code, std::string wire) {
  if (waits()) return {};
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
               static_cast<char>(query.dnssec_ok), static_cast<char>(limit >> 8),
               static_cast<char>(limit & 0xff)});
  const std::string_view name = message.substr(kDnsHeaderBytes, query.name_bytes);
  for (char c : name) key_.push_back(absl::ascii_tolower(static_cast<unsigned char>(c)));

  const DnsSource::Version version = source_.VersionOf(name_space, service);
  auto kept = kept_.find(key_);
  if (kept == kept_.end() || kept->second->version != version) {
    if (kept != kept_.end()) Forget(kept->second);
    DnsService found = FindDnsService(source_, subject, SdPartFor(query.type, subject));
    CutToFit(query, limit, &found);
    // That none of a service fits is kept, too: of a large one that has failed each question would look at
    // all.
    if (!found.exists || !found.lower_case) {
      ++stats_.rendered;
      // _PROTO.service has the names of RFC 2782 below it, so it exists even if no service is called so.
      const bool may_be_protocol =
          subject.service.starts_with('_') && subject.tag.empty() && subject.protocol.empty();
      const DnsAnswer answer = found.exists || may_be_protocol ? ServiceAnswer(query, found, limit)
                                                               : NoRecords(DnsCode::kNameError);
      return Send(answer.code, RenderDnsAnswer(query, answer, limit));
    }
    size_t bytes = 2 * key_.size();
    for (const DnsEndpoint& endpoint : found.endpoints) bytes += kEndpointBytes + endpoint.sd_data.size();
    by_use_.push_front(Kept{key_, version, std::move(found), {}, 0, bytes});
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
  if (variant.expires.has_value() && *variant.expires <= std::chrono::steady_clock::now()) variant.uses = 0;
  if (variant.uses++ % kUsesOfVariant == 0) {
    ++stats_.rendered;
    const size_t before = variant.wire.size();
    variant.wire = RenderDnsAnswer(query, ServiceAnswer(query, entry.service, limit), limit);
    entry.bytes += variant.wire.size() - before;
    stats_.kept_bytes += variant.wire.size() - before;
    while (stats_.kept_bytes > options_.kept_bytes && by_use_.size() > 1) Forget(std::prev(by_use_.end()));
    if (has_host_)
      variant.expires = std::chrono::steady_clock::now() + std::chrono::seconds(lacks_host_ ? 0 : 1);
    if (waits()) return {};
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

void DnsResponder::CutToFit(const DnsQuery& query, size_t limit, DnsService* service) const {
  std::vector<DnsEndpoint>& endpoints = service->endpoints;
  if (endpoints.empty()) return;
  RankByWeight(&endpoints);
  const DnsEndpoint& best = BestOf(endpoints);
  DnsAnswer without_records;
  without_records.degraded = service->degraded;
  size_t bytes = RenderDnsAnswer(query, without_records, limit).size();
  std::set<std::string> addresses;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    const DnsEndpoint& endpoint = endpoints[i];
    if (AsksForSrv(query.type) && endpoint.port != 0) {
      bytes += DnsAnswerRecordBytes(SrvRecord(query, endpoint).data.size());
    }
    if (const std::optional<DnsRecord> record = SdRecord(query, endpoint))
      bytes += DnsAnswerRecordBytes(record->data.size());
    if (endpoint.ip && Fits(query.type, *endpoint.ip) && IsAsGood(endpoint, best)) {
      const auto [address, is_new] = addresses.insert(DnsAddressData(*endpoint.ip));
      if (is_new) bytes += DnsAnswerRecordBytes(address->size());
    }
    if (bytes > limit) {
      endpoints.resize(i);
      endpoints.shrink_to_fit();
      service->cut = true;
      return;
    }
  }
}

DnsAnswer DnsResponder::ServiceAnswer(const DnsQuery& query, const DnsService& service, size_t limit) {
  std::vector<DnsEndpoint> shuffled = service.endpoints;
  ShuffleByWeight(&shuffled, random_);
  DnsAnswer answer;
  answer.degraded = service.degraded;
  // Over TCP the client cannot get more, and some resolvers discard an answer that says it is truncated.
  answer.truncated = service.cut && limit != kDnsTcpBytes;
  if (AsksForSrv(query.type)) {
    for (const DnsEndpoint& endpoint : shuffled) {
      if (endpoint.port != 0) answer.answers.push_back(SrvRecord(query, endpoint));
    }
    // In the order of rank, so that the same addresses remain if not all of them fit.
    AddSrvTargets(service.endpoints, &answer);
  }
  for (const DnsEndpoint& endpoint : shuffled) {
    if (std::optional<DnsRecord> record = SdRecord(query, endpoint))
      answer.answers.push_back(*std::move(record));
  }
  if (!shuffled.empty()) AddAddresses(query, shuffled, &answer);
  return answer.answers.empty() && !answer.truncated ? NoRecords(DnsCode::kNoError) : answer;
}

std::optional<DnsRecord> DnsResponder::SdRecord(const DnsQuery& query, const DnsEndpoint& endpoint) const {
  if (endpoint.sd_data.empty() || endpoint.port == 0) return std::nullopt;
  if (query.type == DnsType::kTxt) return DnsRecord{query.name, DnsType::kTxt, ttl_s_, endpoint.sd_data};
  DnsLabels name = query.name;
  name.insert(name.begin(), endpoint.sd_data);
  DnsRecord record{query.name, DnsType::kPtr, ttl_s_, DnsNameData(name)};
  return record.data.size() <= kLongestNameBytes ? std::optional(std::move(record)) : std::nullopt;
}

DnsAnswer DnsResponder::ServiceNamesAnswer(const DnsQuery& query, const DnsSubject& subject) const {
  if (!options_.lists_services) return NoRecords(DnsCode::kNameError);
  if (query.type != DnsType::kPtr) return NoRecords(DnsCode::kNoError);
  DnsAnswer answer;
  for (DnsLabels name : FindDnsServiceNames(source_, subject)) {
    name.insert(name.end(), query.name.begin() + 3, query.name.end());  // what follows _services._dns-sd._udp
    std::string data = DnsNameData(name);
    if (data.size() <= kLongestNameBytes)
      answer.answers.push_back({query.name, DnsType::kPtr, ttl_s_, std::move(data)});
  }
  return answer.answers.empty() ? NoRecords(DnsCode::kNoError) : answer;
}

DnsRecord DnsResponder::SrvRecord(const DnsQuery& query, const DnsEndpoint& endpoint) const {
  const DnsLabels target = endpoint.ip ? AddressName(*endpoint.ip) : endpoint.host;
  return {query.name, DnsType::kSrv, ttl_s_,
          DnsSrvData(endpoint.priority, endpoint.weight, endpoint.port, target)};
}

void DnsResponder::AddSrvTargets(const std::vector<DnsEndpoint>& endpoints, DnsAnswer* answer) const {
  std::set<std::string> known;
  for (const DnsEndpoint& endpoint : endpoints) {
    if (endpoint.port != 0 && endpoint.ip && known.insert(DnsAddressData(*endpoint.ip)).second) {
      answer->additional.push_back(AddressRecord(AddressName(*endpoint.ip), *endpoint.ip));
    }
  }
}

void DnsResponder::AddAddresses(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints,
                                DnsAnswer* answer) {
  const DnsEndpoint& best = BestOf(endpoints);
  bool any_ip = false;
  std::set<std::string> known;
  for (const DnsEndpoint& endpoint : endpoints) {
    if (!endpoint.ip || !IsAsGood(endpoint, best)) continue;
    any_ip = true;
    if (!Fits(query.type, *endpoint.ip)) continue;
    DnsRecord record = AddressRecord(query.name, *endpoint.ip);
    if (known.insert(record.data).second) answer->answers.push_back(std::move(record));
  }
  if (any_ip || !IsAddressType(query.type)) return;
  // Only names: the first by weight is what this name stands for. There can be but one such record.
  AddAlias(query, ChooseHost(query, endpoints, best), answer);
}

const DnsLabels& DnsResponder::ChooseHost(const DnsQuery& query, const std::vector<DnsEndpoint>& endpoints,
                                          const DnsEndpoint& best) {
  const auto fits = [&query](const boost::asio::ip::address& address) { return Fits(query.type, address); };
  if (options_.hosts == nullptr || (std::ranges::any_of(AddressesOf(query, best.host), fits) && !lacks_host_))
    return best.host;
  const DnsEndpoint* chosen = &best;
  for (const DnsEndpoint& endpoint : endpoints) {
    if (!IsAsGood(endpoint, best)) continue;
    const DnsHosts::Known known = options_.hosts->Find(absl::StrJoin(endpoint.host, "."));
    if (!known.is_current || known.addresses.empty()) continue;
    if (std::ranges::any_of(known.addresses, fits)) return endpoint.host;
    if (lacks_host_) chosen = &endpoint;  // A query for AAAA need not wait for each host that has only IPv4.
  }
  return chosen->host;
}

std::vector<boost::asio::ip::address> DnsResponder::AddressesOf(const DnsQuery& query,
                                                                const DnsLabels& host) {
  const DnsSubject target = ParseDnsName(host, options_.domain, options_.datacenter);
  if (target.kind == DnsSubject::Kind::kOutside) {
    if (options_.hosts == nullptr) return {};
    const DnsSubject asked = ParseDnsName(query.name, options_.domain, options_.datacenter);
    const std::string name = absl::StrJoin(host, ".");
    options_.hosts->Refresh(name, absl::AsciiStrToLower(absl::StrCat(asked.name_space, "/", asked.service)));
    const DnsHosts::Known known = options_.hosts->Find(name);
    lacks_host_ = !known.is_current;
    return {known.addresses.begin(), known.addresses.end()};
  }
  // A name in the own domain is followed only once, so names cannot form a loop.
  if (target.kind == DnsSubject::Kind::kAddress) return {target.address};
  std::vector<DnsEndpoint> endpoints;
  if (target.kind == DnsSubject::Kind::kService && source_.Knows(target))
    endpoints = FindDnsService(source_, target, DnsSdPart::kNone).endpoints;
  if (target.kind == DnsSubject::Kind::kNode)
    SetDnsAddress(source_.AddressOfNode(target.node).value_or(""), &endpoints.emplace_back());
  if (endpoints.empty()) return {};
  ShuffleByWeight(&endpoints, random_);
  const DnsEndpoint& best = BestOf(endpoints);
  std::vector<boost::asio::ip::address> addresses;
  for (const DnsEndpoint& endpoint : endpoints) {
    if (!endpoint.ip || !Fits(query.type, *endpoint.ip) || !IsAsGood(endpoint, best)) continue;
    if (addresses.size() < kMostAliasAddresses && std::ranges::count(addresses, *endpoint.ip) == 0)
      addresses.push_back(*endpoint.ip);
  }
  return addresses;
}

// A forwarder such as dnsmasq does not follow a CNAME, so the answer needs the host's addresses too.
void DnsResponder::AddAlias(const DnsQuery& query, const DnsLabels& host, DnsAnswer* answer) {
  answer->answers.push_back({query.name, DnsType::kCname, ttl_s_, DnsNameData(host)});
  if (!IsAddressType(query.type)) return;
  has_host_ = true;
  for (const boost::asio::ip::address& address : AddressesOf(query, host)) {
    if (Fits(query.type, address)) answer->answers.push_back(AddressRecord(host, address));
  }
}

DnsAnswer DnsResponder::NodeAnswer(const DnsQuery& query, const std::string& node) {
  const std::optional<std::string> address = source_.AddressOfNode(node);
  if (!address) return NoRecords(source_.HasNodeBelow(node) ? DnsCode::kNoError : DnsCode::kNameError);
  DnsEndpoint endpoint;
  if (!SetDnsAddress(*address, &endpoint)) return NoRecords(DnsCode::kNoError);
  DnsAnswer answer;
  if (!endpoint.ip) {
    AddAlias(query, endpoint.host, &answer);
  } else if (Fits(query.type, *endpoint.ip)) {
    answer.answers.push_back(AddressRecord(query.name, *endpoint.ip));
  }
  return answer.answers.empty() ? NoRecords(DnsCode::kNoError) : answer;
}

std::optional<DnsAnswer> DnsResponder::ReverseAnswer(const DnsQuery& query) {
  if (query.type != DnsType::kPtr || !options_.serving() || !source_.Knows({})) return std::nullopt;
  const std::optional<boost::asio::ip::address> address = ParseReverseName(query.name);
  if (!address) return std::nullopt;
  const std::optional<std::string> node = source_.NodeAt(*address);
  if (!node) return std::nullopt;
  const std::optional<DnsLabels> name = LabelsOfHost(
      absl::StrCat(*node, ".node.", options_.datacenter, ".", absl::StrJoin(options_.domain, ".")));
  if (!name) return std::nullopt;
  DnsAnswer answer;
  answer.answers.push_back({query.name, DnsType::kPtr, ttl_s_, DnsNameData(*name)});
  return answer;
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
    case DnsSubject::Kind::kNode:
      return NodeAnswer(query, subject.node);
    case DnsSubject::Kind::kServiceNames:
      return ServiceNamesAnswer(query, subject);
    case DnsSubject::Kind::kNameServers: {
      const std::vector<boost::asio::ip::address> servers = options_.name_servers();
      for (const boost::asio::ip::address& server : std::set(servers.begin(), servers.end())) {
        if (Fits(query.type, server)) answer.answers.push_back(AddressRecord(query.name, server));
      }
      break;
    }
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
  DnsRecord soa{options_.domain, DnsType::kSoa, ttl_s_,
                DnsNameData(InDomain({"ns"})) + DnsNameData(InDomain({"hostmaster"}))};
  AppendBig32(&soa.data, source_.Serial());
  AppendBig32(&soa.data, kSoaRefreshS);
  AppendBig32(&soa.data, kSoaRetryS);
  AppendBig32(&soa.data, kSoaExpireS);
  AppendBig32(&soa.data, ttl_s_);
  return soa;
}

DnsLabels DnsResponder::AddressName(const boost::asio::ip::address& address) const {
  return InDomain({AddressLabel(address), "addr"});
}

DnsLabels DnsResponder::InDomain(DnsLabels name) const {
  name.insert(name.end(), options_.domain.begin(), options_.domain.end());
  return name;
}

DnsRecord DnsResponder::AddressRecord(DnsLabels owner, const boost::asio::ip::address& address) const {
  return {std::move(owner), address.is_v4() ? DnsType::kA : DnsType::kAaaa, ttl_s_, DnsAddressData(address)};
}

}  // namespace cairn::server
