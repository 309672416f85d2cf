#include "client/agent/pool/pool_records.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/gossip/wire.h"
#include "common/dns/dns_sd.h"
#include "common/mdns/lookup.h"

namespace cairn::agent {
namespace {

// Returns an empty text if the host has no address that suits `own_ip`.
std::string AddressOfHost(const std::set<mdns::Record>& records, const std::string& host,
                          const std::string& own_ip) {
  boost::system::error_code is_not_ipv6;
  const boost::asio::ip::address_v6 own = boost::asio::ip::make_address_v6(own_ip, is_not_ipv6);
  if (is_not_ipv6) {
    const auto addresses = mdns::AddressesOf(records, host);
    return addresses.empty() ? "" : addresses.front().to_string();
  }
  boost::asio::ip::address_v6::bytes_type bytes{};
  const auto found = records.lower_bound({host, server::DnsType::kAaaa, ""});
  if (found == records.end() || found->name != host || found->type != server::DnsType::kAaaa ||
      found->data.size() != bytes.size()) {
    return "";
  }
  std::ranges::copy(found->data, bytes.begin());
  // A stranger must not direct datagrams to loopback or to another network.
  const bool is_on_link = std::equal(bytes.begin(), bytes.begin() + 8, own.to_bytes().begin());
  return is_on_link ? boost::asio::ip::address_v6(bytes).to_string() : "";
}

}  // namespace

std::string NameOfPool(const gossip::Key& key) {
  return server::DnsNameData({"_" + gossip::FingerprintOf(key), "_sub", "_cairn-gossip", "_udp", "local"});
}

std::set<mdns::Record> PoolRecords(const std::string& id, const std::vector<gossip::Key>& keys) {
  const gossip::AgentAddress own = gossip::ParseId(id).value_or(gossip::AgentAddress());
  boost::system::error_code error;
  const boost::asio::ip::address ip = boost::asio::ip::make_address(own.ip, error);
  if (error || ip.is_loopback()) return {};
  const std::string label = server::DnsSdLabel(id);
  const std::string instance = server::DnsNameData({label, "_cairn-gossip", "_udp", "local"});
  std::set<mdns::Record> records = {
      {instance, server::DnsType::kSrv, server::DnsSrvData(0, 0, own.port, {label, "local"})},
      {server::DnsNameData({label, "local"}), ip.is_v4() ? server::DnsType::kA : server::DnsType::kAaaa,
       server::DnsAddressData(ip)}};
  for (const gossip::Key& key : keys) records.insert({NameOfPool(key), server::DnsType::kPtr, instance});
  return records;
}

std::vector<std::string> AgentsIn(const std::set<mdns::Record>& records, const std::string& pool,
                                  const std::string& own_id) {
  const std::string own_ip = gossip::ParseId(own_id).value_or(gossip::AgentAddress()).ip;
  std::vector<std::string> ids;
  for (const mdns::Instance& instance : mdns::InstancesOf(records, pool)) {
    std::optional<std::string> id =
        gossip::IdOf({AddressOfHost(records, instance.host, own_ip), instance.port});
    if (id && *id != own_id) ids.push_back(*std::move(id));
  }
  return ids;
}

}  // namespace cairn::agent
