#include "server/api/consul/shared/callers.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/peer_host.h"
#include "common/url.h"

namespace cairn::server {
namespace {

constexpr char kForwardedFor[] = "x-forwarded-for";

std::optional<boost::asio::ip::address> IpAddressOf(std::string_view text) {
  boost::system::error_code error;
  const boost::asio::ip::address address = boost::asio::ip::make_address(std::string(text), error);
  return error ? std::nullopt : std::optional(address);
}

// Some proxies add the client's port.
std::optional<std::string> HostOfHop(const std::string& hop) {
  if (IpAddressOf(hop)) return hop;
  const std::string host(HostOfPeer(hop));
  return IpAddressOf(host) ? std::optional(host) : std::nullopt;
}

}  // namespace

ConsulCaller ConsulCallers::Of(const HttpRequest& request) const {
  std::string host(HostOfPeer(request.peer));
  if (IsProxy(host)) {
    const std::optional<std::string> client = ForwardedHost(request);
    if (!client) return ConsulNodeAt(boost::asio::ip::address_v6(proxies_.front().address).to_string());
    // A client on loopback runs on the proxy's machine.
    if (!Url{.host = ConsulNodeAt(*client).address}.IsLoopback()) host = *client;
  }
  // Every machine has a 127.0.0.1, so a caller on this member's machine gets the member's address.
  ConsulCaller caller = ConsulNodeAt(host);
  const bool is_local = Url{.host = caller.address}.IsLoopback();
  return is_local && !member_address_.empty() ? ConsulNodeAt(member_address_) : caller;
}

bool ConsulCallers::IsHiddenByProxy(const HttpRequest& request) const {
  return IsProxy(HostOfPeer(request.peer)) && !ForwardedHost(request);
}

std::optional<std::string> ConsulCallers::UnknownProxyOf(const HttpRequest& request) const {
  const std::string host(HostOfPeer(request.peer));
  if (request.Header(kForwardedFor) == nullptr || IsProxy(host)) return std::nullopt;
  return ConsulNodeAt(host).address;
}

std::string ConsulCallers::ClientOfUnknownProxy(const HttpRequest& request) const {
  return UnknownProxyOf(request) ? ForwardedHost(request).value_or("") : "";
}

bool ConsulCallers::IsProxy(std::string_view host) const {
  if (proxies_.empty()) return false;
  const std::optional<boost::asio::ip::address> address = IpAddressOf(host);
  return address &&
         std::ranges::any_of(proxies_, [&](const Cidr& proxy) { return proxy.Contains(*address); });
}

// Each proxy appends the address that it saw. What precedes the last unknown address is only the client's
// claim.
std::optional<std::string> ConsulCallers::ForwardedHost(const HttpRequest& request) const {
  std::vector<std::string> hops;
  for (const auto& [name, value] : request.headers) {
    if (name != kForwardedFor) continue;
    for (const absl::string_view hop : absl::StrSplit(value, ','))
      hops.emplace_back(absl::StripAsciiWhitespace(hop));
  }
  std::optional<std::string> host;
  for (auto hop = hops.rbegin(); hop != hops.rend() && (!host || IsProxy(*host)); ++hop) {
    host = HostOfHop(*hop);
    if (!host) break;
  }
  return host;
}

absl::Status HiddenByProxyError(const std::string& next_step) {
  return absl::InvalidArgumentError("the request comes from a proxy that does not name its client; " +
                                    next_step + ", or let the proxy send X-Forwarded-For");
}

}  // namespace cairn::server
