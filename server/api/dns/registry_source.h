// Gives DNS the member's registry. Its reads are stale, so they work without a quorum.
//
// Thread safety: none; the core loop's thread. The registry outlives it.

#ifndef CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_
#define CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_

#include "common/dns/dns_source.h"
#include "server/api/dns/failing_nodes.h"
#include "server/api/dns/node_records.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class RegistryDnsSource final : public DnsSource {
 public:
  explicit RegistryDnsSource(const Registry& registry)
      : registry_(registry), nodes_(registry), failing_(registry) {}

  bool Knows(const DnsSubject&) const override { return registry_.ready(); }
  void Visit(const std::string& name_space, const std::string& service, const Visitor& visit) const override {
    failing_.Refresh();
    bool exists = false;
    const auto show = [&](const v1::Instance& instance) {
      exists = true;
      if (!failing_.Hosts(instance)) return visit(instance);
      // The name still exists, so the instance is shown as failed and not left out.
      v1::Instance failed;
      failed.set_state(v1::INSTANCE_STATE_CRITICAL);
      return visit(failed);
    };
    RegistryScope scope{.name_space = name_space, .service = service, .as_shown = true};
    registry_.Visit(scope, show);
    // DNS has no rights, so whoever may register `WEB` must not add to the answers for an existing `web`.
    scope.ignores_case = true;
    if (!exists) registry_.Visit(scope, show);
  }
  Version VersionOf(const std::string& name_space, const std::string& service) const override {
    failing_.Refresh();
    return {registry_.ChangedAt({name_space, service, /*ignores_case=*/true}).value(),
            registry_.rebuilds() + failing_.version()};
  }
  uint32_t Serial() const override { return static_cast<uint32_t>(registry_.ChangedAt({}).value()); }

  std::optional<std::string> AddressOfNode(const std::string& node) override {
    return nodes_.AddressOf(node);
  }
  bool HasNodeBelow(const std::string& name) override { return nodes_.HasNodeBelow(name); }
  std::optional<std::string> NodeAt(const boost::asio::ip::address& address) override {
    return nodes_.NodeAt(address);
  }

 private:
  const Registry& registry_;
  DnsNodes nodes_;
  mutable FailingNodes failing_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_
