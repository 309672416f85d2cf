#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/names/consul_host.h"
#include "common/url.h"
#include "common/version.h"
#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/node_record.h"

namespace cairn::server {
namespace {

// The Consul version that clients are told. Nomad places jobs with services only from this version on.
constexpr char kConsulVersion[] = "1.8.0";

// "10.0.0.1:2380" of the first peer URL.
std::string MemberAddressOf(const MemberInfo& member) {
  if (member.peer_urls.empty()) return {};
  const absl::StatusOr<Url> url = ParseUrl(member.peer_urls.front());
  return url.ok() ? url->HostPort() : std::string();
}

ConsulJson ConsulMemberJson(const ConsulDoorOptions& options, const MemberInfo& member) {
  std::string address;
  uint16_t port = 0;
  if (!member.peer_urls.empty()) {
    if (const absl::StatusOr<Url> url = ParseUrl(member.peer_urls.front()); url.ok()) {
      address = url->host;
      port = url->port;
    }
  }
  return {{"Name", member.name.empty() ? absl::StrCat(absl::Hex(member.id.value())) : member.name},
          {"Addr", address},
          {"Port", port},
          {"Tags",
           {{"role", "consul"},
            {"dc", options.datacenter},
            {"id", absl::StrCat(absl::Hex(member.id.value()))},
            {"build", absl::StrCat(kConsulVersion, ":cairn")},
            {"port", absl::StrCat(port)},
            {"segment", ""},
            {"vsn", "2"}}},
          {"Status", 1}};
}

// Go's client needs an object in each top-level field, and `consul info` needs strings in Stats.
ConsulJson ConsulSelfJson(const ConsulDoorOptions& options, const ConsulCaller& caller) {
  const std::vector<MemberInfo> members = options.members();
  const raft::NodeId leader = options.leader();
  ConsulJson own = ConsulJson::object();
  std::string leader_address;
  for (const MemberInfo& member : members) {
    if (member.id == options.self) own = ConsulMemberJson(options, member);
    if (member.id == leader) leader_address = MemberAddressOf(member);
  }
  ConsulJson dns_addresses = ConsulJson::array();
  for (const Url& url : options.dns_urls) dns_addresses.push_back("udp://" + url.HostPort());
  constexpr int kClosedPort = -1;
  const int dns_port = options.dns_urls.empty() ? kClosedPort : options.dns_urls.front().port;
  const ConsulJson config = {{"Datacenter", options.datacenter},
                             {"PrimaryDatacenter", options.datacenter},
                             {"NodeName", caller.node},
                             {"NodeID", NodeIdOf(*options.registry, caller.node)},
                             {"Server", true},
                             {"Version", kConsulVersion},
                             {"Revision", absl::StrCat("cairn-", kVersion)}};
  const bool auth_enabled = options.auth_table().enabled();
  ConsulJson debug_config = {{"ACLsEnabled", auth_enabled}, {"ConnectEnabled", false},
                             {"GRPCPort", kClosedPort},     {"GRPCTLSPort", kClosedPort},
                             {"DNSPort", dns_port},         {"DNSAddrs", dns_addresses}};
  debug_config.update(config);
  const ConsulJson stats = {{"build", {{"version", kConsulVersion}, {"revision", config["Revision"]}}},
                            {"consul",
                             {{"acl", auth_enabled ? "enabled" : "disabled"},
                              {"known_datacenters", "1"},
                              {"leader", leader == options.self ? "true" : "false"},
                              {"leader_addr", leader_address},
                              {"server", "true"}}},
                            {"serf_lan", {{"members", absl::StrCat(members.size())}}}};
  return {{"Config", config},
          {"DebugConfig", debug_config},
          {"Coord", ConsulJson::object()},
          {"Member", own},
          {"Stats", stats},
          {"Meta", ConsulJson::object()},
          {"xDS", {{"SupportedProxies", ConsulJson::object()}, {"Port", kClosedPort}}}};
}

}  // namespace

void AddStatusRoutes(HttpRouter& router, const ConsulOptionsPtr& options) {
  router.Add("GET", "/v1/status/leader", Rule::kOpen, [options](const HttpRequest&, HttpReply reply) {
    std::string leader;
    for (const MemberInfo& member : options->members()) {
      if (member.id == options->leader()) leader = MemberAddressOf(member);
    }
    HttpResponse answer = ConsulAnswer(leader);
    // Agents ask every two seconds, so they leave before their reads of locks fail.
    if (options->age() >= kConsulMaxAge - absl::Seconds(4))
      answer.headers.emplace_back(consul_host::kBehindHeader, "true");
    reply(std::move(answer));
  });
  router.Add("GET", "/v1/status/peers", Rule::kOpen, [options](const HttpRequest&, HttpReply reply) {
    ConsulJson peers = ConsulJson::array();
    for (const MemberInfo& member : options->members()) peers.push_back(MemberAddressOf(member));
    reply(ConsulAnswer(peers));
  });
  router.Add("GET", "/v1/agent/members", Rule::kLogin, [options](const HttpRequest&, HttpReply reply) {
    ConsulJson members = ConsulJson::array();
    for (const MemberInfo& member : options->members()) members.push_back(ConsulMemberJson(*options, member));
    reply(ConsulAnswer(members));
  });
  router.Add("GET", "/v1/agent/self", Rule::kLogin, [options](const HttpRequest& request, HttpReply reply) {
    reply(ConsulAnswer(ConsulSelfJson(*options, options->callers.Of(request))));
  });
  router.Add("GET", "/v1/catalog/datacenters", Rule::kLogin, [options](const HttpRequest&, HttpReply reply) {
    reply(ConsulAnswer(ConsulJson::array({options->datacenter})));
  });
}

}  // namespace cairn::server
