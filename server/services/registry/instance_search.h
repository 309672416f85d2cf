// Answers ListInstances from the catalog. A search reads each instance of the selected services once.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_SEARCH_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_SEARCH_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/core/kernel/visible.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

// Ignores case and the spelling of an IPv6 address. An empty address matches all.
class AddressMatcher {
 public:
  explicit AddressMatcher(const std::string& wanted) : wanted_(wanted), ipv6_(Ipv6BytesOf(wanted)) {}
  bool Matches(std::string_view address) const;

 private:
  using Ipv6Bytes = std::array<uint8_t, 16>;
  static std::optional<Ipv6Bytes> Ipv6BytesOf(std::string_view address);

  const std::string wanted_;
  const std::optional<Ipv6Bytes> ipv6_;
};

absl::Status CheckInstanceSearch(const v1::ListInstancesRequest& request);

// The answer has no header yet.
v1::ListInstancesResponse SearchInstances(const Catalog& catalog, const Visible& visible,
                                          const v1::ListInstancesRequest& request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_SEARCH_H_
