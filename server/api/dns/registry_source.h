// Gives DNS the member's registry. Its reads are stale, so they work without a quorum.
//
// Thread safety: none; the core loop's thread. The registry outlives it.

#ifndef CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_
#define CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_

#include <functional>
#include <utility>

#include "common/dns/dns_source.h"
#include "server/api/dns/node_records.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class RegistryDnsSource final : public DnsSource {
 public:
  // `shown` returns the services and nodes that a query may see.
  explicit RegistryDnsSource(
      const Registry& registry, std::function<Visible()> shown = [] { return Visible(); })
      : registry_(registry), shown_(std::move(shown)), nodes_(registry) {}

  bool Knows(const DnsSubject&) const override { return registry_.ready(); }
  void Visit(const std::string& name_space, const std::string& service, const Visitor& visit) const override {
    const Visible shown = shown_();
    RegistryScope scope{.name_space = name_space, .service = service, .as_shown = true};
    bool exists = false;
    const auto show = [&](const v1::Instance& instance) {
      exists = true;
      if (!shown.Service(instance.namespace_(), instance.service()))
        return service.empty() || scope.ignores_case;
      return visit(instance);
    };
    registry_.Visit(scope, show);
    // Whoever may register `WEB` must not add to the answers for an existing `web`.
    scope.ignores_case = true;
    if (!exists) registry_.Visit(scope, show);
  }
  Version VersionOf(const std::string& name_space, const std::string& service) const override {
    if (const uint64_t id = shown_().id(); std::exchange(shown_id_, id) != id) ++changes_of_rights_;
    return {registry_.ChangedAt({name_space, service, /*ignores_case=*/true}).value(),
            registry_.rebuilds() + changes_of_rights_};
  }
  uint32_t Serial() const override { return static_cast<uint32_t>(registry_.ChangedAt({}).value()); }

  std::optional<std::string> AddressOfNode(const std::string& node) override {
    return nodes_.AddressOf(node, shown_());
  }
  bool HasNodeBelow(const std::string& name) override { return nodes_.HasNodeBelow(name, shown_()); }
  std::optional<std::string> NodeAt(const boost::asio::ip::address& address) override {
    return nodes_.NodeAt(address, shown_());
  }

 private:
  const Registry& registry_;
  const std::function<Visible()> shown_;
  mutable uint64_t shown_id_ = 0;
  mutable uint64_t changes_of_rights_ = 0;
  DnsNodes nodes_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_REGISTRY_SOURCE_H_
