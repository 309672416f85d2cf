#include "server/api/consul/registrations/other_hosts.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/names/consul_host.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

constexpr char kProxyClientKey[] = "consul-proxy-client";

// These two ignore what an operator has decided.
bool HasCriticalCheck(const v1::Instance& holder) {
  return std::ranges::count(holder.check_status(), v1::INSTANCE_STATE_CRITICAL, &v1::CheckStatus::state) > 0;
}

// A TTL check proves nothing about an address, because the caller itself may renew it.
bool AnswersAtItsAddress(const v1::Instance& holder) {
  return !std::ranges::all_of(holder.checks(), &v1::Check::has_ttl) &&
         std::ranges::all_of(holder.check_status(), storage::IsHealthy, &v1::CheckStatus::state);
}

}  // namespace

std::function<absl::Status(const v1::Instance&)> GuardOtherHosts(const HttpRequest& request,
                                                                 const ConsulCallers& callers,
                                                                 v1::Instance* instance) {
  const bool is_hidden = callers.IsHiddenByProxy(request);
  const std::string client = callers.ClientOfUnknownProxy(request);
  if (!client.empty()) (*instance->mutable_metadata())[kProxyClientKey] = client;
  // An agent has made sure that its host is the node.
  const bool is_of_agent = request.Header(consul_host::kForwardedHeader) != nullptr;
  return
      [=, sender = callers.Of(request).address, address = instance->address()](const v1::Instance& holder) {
        const bool moves = holder.address() != address;
        if (is_hidden) {
          if (!moves || !storage::IsHealthy(holder.state())) return absl::OkStatus();
          return HiddenByProxyError(absl::StrCat("a healthy service at ", holder.address(),
                                                 " has this ID: deregister it or choose another ID"));
        }
        const std::string holders_client = MetaOf(holder, kProxyClientKey);
        const bool is_of_other_host =
            !client.empty() && !holders_client.empty()
                ? client != holders_client && (moves || address == sender) && !HasCriticalCheck(holder)
                : !is_of_agent && moves && address != sender && holder.address() != sender &&
                      AnswersAtItsAddress(holder);
        if (!is_of_other_host) return absl::OkStatus();
        return absl::InvalidArgumentError(
            absl::StrCat("a live service at ", holders_client.empty() ? holder.address() : holders_client,
                         " has this ID, and has registered through ", sender,
                         " too. If that is a proxy, give each host its own ID, "
                         "or let the proxy send X-Forwarded-For and add it to --consul-proxies. If the "
                         "service has moved, deregister it first"));
      };
}

absl::Status CheckRemovalByClient(const std::string& client, const v1::Instance& holder) {
  const std::string holders_client = MetaOf(holder, kProxyClientKey);
  if (client.empty() || holders_client.empty() || client == holders_client || HasCriticalCheck(holder))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the host ", holders_client,
                   " has registered this ID through the same proxy: deregister it from "
                   "there, or by catalog/deregister"));
}

}  // namespace cairn::server
