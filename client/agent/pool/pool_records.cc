#include "client/agent/pool/pool_records.h"

#include <optional>
#include <utility>

#include "client/gossip/wire.h"
#include "common/dns/dns_sd.h"
#include "common/mdns/lookup.h"

namespace cairn::agent {

std::string NameOfPool(const gossip::Key& key) {
  return server::DnsNameData({"_" + gossip::FingerprintOf(key), "_sub", "_cairn-gossip", "_udp", "local"});
}

std::set<mdns::Record> PoolRecords(const GossipConfig& config) {
  const gossip::AgentAddress own = gossip::ParseId(config.id).value_or(gossip::AgentAddress());
  boost::system::error_code error;
  const boost::asio::ip::address_v4 ip = boost::asio::ip::make_address_v4(own.ip, error);
  if (error || ip.is_loopback()) return {};
  const std::string label = server::DnsSdLabel(config.id);
  const std::string instance = server::DnsNameData({label, "_cairn-gossip", "_udp", "local"});
  std::set<mdns::Record> records = {
      {instance, server::DnsType::kSrv, server::DnsSrvData(0, 0, own.port, {label, "local"})},
      {server::DnsNameData({label, "local"}), server::DnsType::kA, server::DnsAddressData(ip)}};
  for (const gossip::Key& key : config.keys)
    records.insert({NameOfPool(key), server::DnsType::kPtr, instance});
  return records;
}

std::vector<std::string> AgentsIn(const std::set<mdns::Record>& records, const std::string& pool) {
  std::vector<std::string> ids;
  for (const mdns::Instance& instance : mdns::InstancesOf(records, pool)) {
    const auto addresses = mdns::AddressesOf(records, instance.host);
    if (addresses.empty()) continue;
    if (std::optional<std::string> id = gossip::IdOf({addresses.front().to_string(), instance.port}))
      ids.push_back(*std::move(id));
  }
  return ids;
}

}  // namespace cairn::agent
