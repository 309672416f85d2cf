// Decides which node a request of Consul's API comes from.
//
// A caller's node is its IP address. A request from one of --consul-proxies belongs to the host that its
// X-Forwarded-For names. Without that header, all these proxies are one node, named after the first of them.
//
// Thread safety: a value that never changes, so workers may use it too.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CALLERS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CALLERS_H_

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/cidr.h"
#include "server/api/consul/shared/consul_instance.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

class ConsulCallers {
 public:
  ConsulCallers() = default;
  // `member_address` is the result of MemberAddress().
  explicit ConsulCallers(std::string member_address, std::vector<Cidr> proxies = {})
      : member_address_(std::move(member_address)), proxies_(std::move(proxies)) {}

  ConsulCaller Of(const HttpRequest& request) const;

  // True if the request comes from a known proxy that does not name its client.
  bool IsHiddenByProxy(const HttpRequest& request) const;
  // Returns the sender's address if the request has X-Forwarded-For, but does not come from a known proxy.
  std::optional<std::string> UnknownProxyOf(const HttpRequest& request) const;
  // Returns the client that such a request names, or "".
  std::string ClientOfUnknownProxy(const HttpRequest& request) const;

 private:
  bool IsProxy(std::string_view host) const;
  std::optional<std::string> ForwardedHost(const HttpRequest& request) const;

  std::string member_address_;
  std::vector<Cidr> proxies_;
};

// INVALID_ARGUMENT for a request that could affect other hosts behind its proxy.
absl::Status HiddenByProxyError(const std::string& next_step);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CALLERS_H_
