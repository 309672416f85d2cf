#include "server/services/registry/nodes.h"

#include "boost/asio/ip/address.hpp"
#include "common/names/names.h"

namespace cairn::server {
namespace {

bool StoresNodeAddress(const cairn::v1::Instance& instance) {
  const auto stored = instance.metadata().find(kNodeAddressKey);
  return stored != instance.metadata().end() && !stored->second.empty();
}

}  // namespace

std::string NodeAddressOf(const cairn::v1::Instance& instance) {
  if (StoresNodeAddress(instance)) return instance.metadata().at(kNodeAddressKey);
  const std::string node(NodeNameOf(instance));
  boost::system::error_code error;
  const boost::asio::ip::address ip = boost::asio::ip::make_address(node, error);
  return error ? node : ip.to_string();
}

bool DescribesNode(const cairn::v1::Instance& service) {
  boost::system::error_code is_host_name;
  boost::asio::ip::make_address(std::string(NodeNameOf(service)), is_host_name);
  return StoresNodeAddress(service) == static_cast<bool>(is_host_name);
}

bool GivesNodeAddress(const cairn::v1::Instance& instance) {
  return NamespaceOrDefault(instance.namespace_()) == "default" && StoresNodeAddress(instance);
}

std::vector<storage::Need> NeedsOfNodeAddress(const Registry& registry, const cairn::v1::Instance& instance) {
  if (!GivesNodeAddress(instance)) return {};
  const std::string node(NodeNameOf(instance));
  const std::string address = NodeAddressOf(instance);
  bool has_record = false;
  registry.VisitNode(kConsulNodes, node, [&has_record](const cairn::v1::Instance& record) {
    has_record = StoresNodeAddress(record);
    return !has_record;
  });
  if (has_record || FindNodeAddress(registry, node) == address) return {};
  std::vector<storage::Need> needs;
  bool is_unchanged = false;
  registry.VisitNode("default", node, [&](const cairn::v1::Instance& other) {
    if (other.service() != instance.service()) {
      needs.push_back(storage::Need::Service(internal::SERVICE_WRITE, "default", other.service()));
    } else if (other.id() == instance.id()) {
      is_unchanged = StoresNodeAddress(other) && NodeAddressOf(other) == address;
    }
    return !is_unchanged;
  });
  if (is_unchanged) needs.clear();
  return needs;
}

std::optional<std::string> FindNodeAddress(const Registry& registry, const std::string& node) {
  std::optional<std::string> address;
  for (const char* name_space : {kConsulNodes, "default"}) {
    registry.VisitNode(name_space, node, [&address](const cairn::v1::Instance& instance) {
      const bool is_final = instance.namespace_() == kConsulNodes || DescribesNode(instance);
      if (is_final || !address) address = NodeAddressOf(instance);
      return !is_final;
    });
    if (address) break;
  }
  return address;
}

std::string StoredNodeName(const Registry& registry, const std::string& node) {
  if (FindNodeAddress(registry, node)) return node;
  for (const std::string& name : registry.Spellings(kConsulNodes, node)) {
    if (FindNodeAddress(registry, name)) return name;
  }
  return node;
}

}  // namespace cairn::server
