#include "server/services/registry/nodes.h"

#include "boost/asio/ip/address.hpp"

namespace cairn::server {

std::string NodeAddressOf(const cairn::v1::Instance& instance) {
  const auto stored = instance.metadata().find(kNodeAddressKey);
  if (stored != instance.metadata().end() && !stored->second.empty()) return stored->second;
  const std::string node(NodeNameOf(instance));
  boost::system::error_code error;
  const boost::asio::ip::address ip = boost::asio::ip::make_address(node, error);
  return error ? node : ip.to_string();
}

std::optional<std::string> FindNodeAddress(const Registry& registry, const std::string& node) {
  std::optional<std::string> address;
  for (const char* name_space : {kConsulNodes, "default"}) {
    registry.VisitNode(name_space, node, [&address](const cairn::v1::Instance& instance) {
      address = NodeAddressOf(instance);
      return false;
    });
    if (address) break;
  }
  return address;
}

}  // namespace cairn::server
