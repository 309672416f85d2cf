#include "common/dns/srv_lookup.h"

#include <ldns/ldns.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/dns/dns_name.h"
#include "common/dns/dns_packet.h"

namespace cairn::server {
namespace {

constexpr size_t kLongestSrvName = 46;  // a label has 63 bytes, with "_etcd-server-ssl-"
constexpr size_t kSrvPortField = 2;
constexpr size_t kSrvTargetField = 3;

std::string PlainName(const std::string& name) { return absl::AsciiStrToLower(absl::StripSuffix(name, ".")); }

using Packet = std::unique_ptr<ldns_pkt, void (*)(ldns_pkt*)>;

// The C library follows all options of resolv.conf, and retries over TCP. The packet is null if the name has
// no such records.
absl::StatusOr<Packet> AskNameServers(const std::string& name, ns_type type) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0) return absl::UnavailableError("the settings of DNS cannot be read");
  // A host may have a short name. A DNS query waits for its addresses, so each name server gets one second.
  const bool is_host = type != ns_t_srv;
  if (is_host) state.retrans = state.retry = 1;
  const auto ask = is_host ? res_nsearch : res_nquery;
  std::vector<uint8_t> answer(kDnsTcpBytes);
  const int size = ask(&state, name.c_str(), ns_c_in, type, answer.data(), static_cast<int>(answer.size()));
  const bool has_no_records = state.res_h_errno == HOST_NOT_FOUND || state.res_h_errno == NO_DATA;
  res_nclose(&state);
  if (size < 0 && !has_no_records)
    return absl::UnavailableError(
        absl::StrCat("no name server answers for ", name, ": check /etc/resolv.conf"));
  ldns_pkt* packet = nullptr;
  if (size > 0 && ldns_wire2pkt(&packet, answer.data(), std::min(answer.size(), static_cast<size_t>(size))) !=
                      LDNS_STATUS_OK)
    return absl::UnavailableError(absl::StrCat("the answer for ", name, " is malformed"));
  return Packet(packet, ldns_pkt_free);
}

std::vector<const ldns_rr*> RecordsIn(const Packet& packet, ldns_rr_type type, size_t last_field) {
  std::vector<const ldns_rr*> records;
  const ldns_rr_list* answers = packet == nullptr ? nullptr : ldns_pkt_answer(packet.get());
  for (size_t i = 0; i < ldns_rr_list_rr_count(answers); ++i) {
    const ldns_rr* record = ldns_rr_list_rr(answers, i);
    if (ldns_rr_get_type(record) == type && ldns_rr_rd_count(record) > last_field) records.push_back(record);
  }
  return records;
}

// ldns escapes odd bytes with a backslash.
std::string TextOfField(const ldns_rr* record, size_t field) {
  const std::unique_ptr<char, void (*)(void*)> text(ldns_rdf2str(ldns_rr_rdf(record, field)), std::free);
  return text == nullptr ? "" : text.get();
}

}  // namespace

absl::Status CheckSrvNames(const std::string& domain, const std::string& name) {
  const auto is_plain = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  if (name.size() <= kLongestSrvName && std::ranges::all_of(name, is_plain))
    return ParseDnsDomain(domain).status();
  return absl::InvalidArgumentError(
      absl::StrCat("--discovery-srv-name can have up to ", kLongestSrvName, " letters, digits and hyphens"));
}

std::string SrvQuestion::RecordName() const {
  return absl::StrCat(port == Port::kPeer ? "_etcd-server" : "_etcd-client", tls ? "-ssl" : "",
                      name.empty() ? "" : "-", name, "._tcp.", PlainName(domain));
}

absl::StatusOr<std::vector<Url>> LookUpSrv(const SrvQuestion& question) {
  const std::string name = question.RecordName();
  const absl::StatusOr<Packet> answer = AskNameServers(name, ns_t_srv);
  if (!answer.ok()) return answer.status();
  std::set<Url> targets;
  for (const ldns_rr* record : RecordsIn(*answer, LDNS_RR_TYPE_SRV, kSrvTargetField)) {
    const Url url{PlainName(TextOfField(record, kSrvTargetField)),
                  ldns_rdf2native_int16(ldns_rr_rdf(record, kSrvPortField)), question.tls};
    if (absl::StrContains(url.host, "\\") || !ParseUrl(url.ToString()).ok() ||
        !absl::EndsWith("." + url.host, "." + PlainName(question.domain))) {
      return absl::FailedPreconditionError(absl::StrCat(name, " lists ", url.HostPort(),
                                                        ", which is no host in ", question.domain,
                                                        ": correct the record"));
    }
    targets.insert(url);
  }
  return std::vector<Url>(targets.begin(), targets.end());
}

absl::StatusOr<std::vector<boost::asio::ip::address>> LookUpInDns(const std::string& host) {
  std::vector<boost::asio::ip::address> addresses;
  for (const ns_type type : {ns_t_a, ns_t_aaaa}) {
    const absl::StatusOr<Packet> answer = AskNameServers(host, type);
    // Some name servers fail only for AAAA.
    if (!answer.ok() && addresses.empty()) return answer.status();
    if (!answer.ok()) break;
    for (const ldns_rr* record : RecordsIn(*answer, static_cast<ldns_rr_type>(type), /*last_field=*/0)) {
      boost::system::error_code error;
      const boost::asio::ip::address address = boost::asio::ip::make_address(TextOfField(record, 0), error);
      if (!error) addresses.push_back(address);
    }
  }
  return addresses;
}

}  // namespace cairn::server
