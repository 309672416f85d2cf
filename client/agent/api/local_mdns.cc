#include "client/agent/api/local_mdns.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/agent/pool/pool_records.h"
#include "client/registry_client.h"
#include "common/dns/dns_sd.h"
#include "common/dns/service_records.h"
#include "common/instance/calls.h"

namespace cairn::agent {
namespace {

// The rule is that of RFC 6335, section 5.1. python-zeroconf enforces it.
bool IsMdnsServiceName(const std::string& name) {
  const auto is_letter = [](unsigned char c) { return absl::ascii_isalpha(c); };
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-'; };
  return name.size() <= 15 && std::ranges::any_of(name, is_letter) && std::ranges::all_of(name, is_allowed) &&
         name.front() != '-' && name.back() != '-' && !absl::StrContains(name, "--");
}

// Returns nullptr if the instance can be announced.
const char* WhyNotByMdns(const v1::Instance& instance, const server::DnsEndpoint& endpoint) {
  if (instance.namespace_() != "default") return "multicast DNS has no namespaces";
  if (!IsMdnsServiceName(instance.service()))
    return "the name must have up to 15 letters, digits and inner hyphens";
  if (instance.ports().empty()) return "it has no port";
  const bool is_reachable = endpoint.ip ? !endpoint.ip->is_loopback() && !endpoint.ip->is_unspecified()
                                        : !endpoint.host.empty() && instance.address() != "localhost";
  return is_reachable ? nullptr : "other machines cannot reach its address";
}

void AddMdnsRecords(const v1::Instance& instance, const server::DnsEndpoint& endpoint,
                    const std::string& agent_id, std::set<mdns::Record>& records) {
  using server::DnsNameData;
  using server::DnsType;
  // Cloned machines can share the agent's id and the instance's id, but not the address.
  const std::string salt = absl::StrCat(agent_id, " ", instance.address());
  server::DnsLabels host = endpoint.host;
  if (endpoint.ip) {
    host = {server::DnsSdLabel(instance.address(), salt), "local"};
    records.insert({DnsNameData(host), endpoint.ip->is_v4() ? DnsType::kA : DnsType::kAaaa,
                    server::DnsAddressData(*endpoint.ip)});
  }
  const std::string service = "_" + absl::AsciiStrToLower(instance.service());
  std::set<std::string> transports;
  for (const v1::Port& port : instance.ports()) {
    const std::string transport = absl::EqualsIgnoreCase(port.protocol(), "udp") ? "_udp" : "_tcp";
    if (!transports.insert(transport).second) continue;
    const std::string type = DnsNameData({service, transport, "local"});
    const std::string name =
        DnsNameData({server::DnsSdLabel(instance.id(), salt), service, transport, "local"});
    records.insert({mdns::NameOfServiceList(), DnsType::kPtr, type});
    records.insert({type, DnsType::kPtr, name});
    records.insert({name, DnsType::kTxt, server::DnsSdText(instance)});
    records.insert({name, DnsType::kSrv,
                    server::DnsSrvData(static_cast<uint16_t>(instance.priority()),
                                       static_cast<uint16_t>(meaning::WeightOf(instance)),
                                       static_cast<uint16_t>(port.number()), host)});
  }
}

}  // namespace

LocalMdns::LocalMdns(boost::asio::io_context& io, AgentLog& log, const MdnsConfig& config)
    : log_(log), agent_id_(config.agent_id), announcer_(io, log, config.interface) {}

void LocalMdns::Announce(const std::vector<v1::Instance>& instances) {
  std::set<mdns::Record> records;
  const std::set<std::vector<std::string>> logged = std::exchange(skipped_, {});
  for (const v1::Instance& instance : instances) {
    server::DnsEndpoint endpoint;
    server::SetDnsAddress(instance.address(), &endpoint);
    if (const char* reason = WhyNotByMdns(instance, endpoint)) {
      if (logged.contains(*skipped_.insert({instance.namespace_(), instance.service(), instance.id()}).first))
        continue;
      log_.Warn("not announced by multicast",
                {{"service", instance.service()}, {"id", instance.id()}, {"reason", reason}});
    } else if (client::IsHealthy(instance)) {
      AddMdnsRecords(instance, endpoint, agent_id_, records);
    }
  }
  of_instances_ = std::move(records);
  Publish();
}

void LocalMdns::AnnouncePool(const std::string& id, const std::vector<gossip::Key>& keys) {
  of_pool_ = PoolRecords(id, keys);
  Publish();
}

void LocalMdns::Publish() {
  std::set<mdns::Record> records = of_instances_;
  records.insert(of_pool_.begin(), of_pool_.end());
  announcer_.Set(std::move(records));
}

}  // namespace cairn::agent
