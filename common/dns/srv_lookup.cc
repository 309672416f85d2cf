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

// The C library follows all options of resolv.conf, and retries over TCP. An empty result means no records.
absl::StatusOr<std::vector<uint8_t>> AskForSrv(const std::string& name) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0) return absl::UnavailableError("the settings of DNS cannot be read");
  std::vector<uint8_t> answer(kDnsTcpBytes);
  const int size =
      res_nquery(&state, name.c_str(), ns_c_in, ns_t_srv, answer.data(), static_cast<int>(answer.size()));
  const bool has_no_records = state.res_h_errno == HOST_NOT_FOUND || state.res_h_errno == NO_DATA;
  res_nclose(&state);
  if (size < 0 && !has_no_records)
    return absl::UnavailableError(
        absl::StrCat("no name server answers for ", name, ": check /etc/resolv.conf"));
  answer.resize(std::min(answer.size(), static_cast<size_t>(std::max(size, 0))));
  return answer;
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
  const absl::StatusOr<std::vector<uint8_t>> answer = AskForSrv(name);
  if (!answer.ok()) return answer.status();
  if (answer->empty()) return std::vector<Url>();
  ldns_pkt* raw = nullptr;
  if (ldns_wire2pkt(&raw, answer->data(), answer->size()) != LDNS_STATUS_OK)
    return absl::UnavailableError(absl::StrCat("the answer for ", name, " is malformed"));
  const std::unique_ptr<ldns_pkt, void (*)(ldns_pkt*)> packet(raw, ldns_pkt_free);
  std::set<Url> targets;
  for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_answer(raw)); ++i) {
    const ldns_rr* record = ldns_rr_list_rr(ldns_pkt_answer(raw), i);
    if (ldns_rr_get_type(record) != LDNS_RR_TYPE_SRV || ldns_rr_rd_count(record) <= kSrvTargetField) continue;
    // ldns escapes odd bytes with a backslash, which no host may have.
    const std::unique_ptr<char, void (*)(void*)> text(ldns_rdf2str(ldns_rr_rdf(record, kSrvTargetField)),
                                                      std::free);
    const Url url{PlainName(text == nullptr ? "" : text.get()),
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

}  // namespace cairn::server
