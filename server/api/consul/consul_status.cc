#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/url.h"
#include "common/version.h"
#include "server/api/consul/consul_door.h"
#include "server/api/consul/node_record.h"
#include "server/api/consul/unserved_routes.h"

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

}  // namespace

ConsulDoor::Json ConsulDoor::MemberJson(const MemberInfo& member) const {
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
            {"dc", options_.datacenter},
            {"id", absl::StrCat(absl::Hex(member.id.value()))},
            {"build", absl::StrCat(kConsulVersion, ":cairn")},
            {"port", absl::StrCat(port)},
            {"segment", ""},
            {"vsn", "2"}}},
          {"Status", 1}};
}

// Go's client needs an object in each top-level field, and `consul info` needs strings in Stats.
ConsulDoor::Json ConsulDoor::SelfJson(const ConsulCaller& caller) const {
  const std::vector<MemberInfo> members = options_.members();
  const raft::NodeId leader = options_.leader();
  Json own = Json::object();
  std::string leader_address;
  for (const MemberInfo& member : members) {
    if (member.id == options_.self) own = MemberJson(member);
    if (member.id == leader) leader_address = MemberAddressOf(member);
  }
  Json dns_addresses = Json::array();
  for (const Url& url : options_.dns_urls) dns_addresses.push_back("udp://" + url.HostPort());
  constexpr int kClosedPort = -1;
  const int dns_port = options_.dns_urls.empty() ? kClosedPort : options_.dns_urls.front().port;
  const Json config = {{"Datacenter", options_.datacenter},
                       {"PrimaryDatacenter", options_.datacenter},
                       {"NodeName", caller.node},
                       {"NodeID", NodeIdOf(*options_.registry, caller.node)},
                       {"Server", true},
                       {"Version", kConsulVersion},
                       {"Revision", absl::StrCat("cairn-", kVersion)}};
  const bool auth_enabled = options_.auth_table().enabled();
  Json debug_config = {{"ACLsEnabled", auth_enabled}, {"ConnectEnabled", false}, {"GRPCPort", kClosedPort},
                       {"GRPCTLSPort", kClosedPort},  {"DNSPort", dns_port},     {"DNSAddrs", dns_addresses}};
  debug_config.update(config);
  const Json stats = {{"build", {{"version", kConsulVersion}, {"revision", config["Revision"]}}},
                      {"consul",
                       {{"acl", auth_enabled ? "enabled" : "disabled"},
                        {"known_datacenters", "1"},
                        {"leader", leader == options_.self ? "true" : "false"},
                        {"leader_addr", leader_address},
                        {"server", "true"}}},
                      {"serf_lan", {{"members", absl::StrCat(members.size())}}}};
  return {{"Config", config},
          {"DebugConfig", debug_config},
          {"Coord", Json::object()},
          {"Member", own},
          {"Stats", stats},
          {"Meta", Json::object()},
          {"xDS", {{"SupportedProxies", Json::object()}, {"Port", kClosedPort}}}};
}

void ConsulDoor::AddStatus(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("GET", "/v1/status/leader", Rule::kOpen, [self](const HttpRequest&, HttpReply reply) {
    std::string leader;
    for (const MemberInfo& member : self->options_.members()) {
      if (member.id == self->options_.leader()) leader = MemberAddressOf(member);
    }
    reply(ConsulAnswer(leader));
  });
  router.Add("GET", "/v1/status/peers", Rule::kOpen, [self](const HttpRequest&, HttpReply reply) {
    Json peers = Json::array();
    for (const MemberInfo& member : self->options_.members()) peers.push_back(MemberAddressOf(member));
    reply(ConsulAnswer(peers));
  });
  router.Add("GET", "/v1/agent/members", Rule::kLogin, [self](const HttpRequest&, HttpReply reply) {
    Json members = Json::array();
    for (const MemberInfo& member : self->options_.members()) members.push_back(self->MemberJson(member));
    reply(ConsulAnswer(members));
  });
  router.Add("GET", "/v1/agent/self", Rule::kLogin, [self](const HttpRequest& request, HttpReply reply) {
    reply(ConsulAnswer(self->SelfJson(self->CallerOf(request))));
  });
  router.Add("GET", "/v1/catalog/datacenters", Rule::kLogin, [self](const HttpRequest&, HttpReply reply) {
    reply(ConsulAnswer(Json::array({self->options_.datacenter})));
  });
  // spring-cloud-consul asks for the second path.
  for (const char* path : {"/v1/event/list", "/v1/events"}) {
    router.Add("GET", path, Rule::kLogin, [self](const HttpRequest& request, HttpReply reply) {
      self->ListEvents(request, std::move(reply));
    });
  }
}

void ConsulDoor::AddTo(HttpRouter& router) {
  AddCatalogReads(router);
  AddHealthReads(router);
  AddAgent(router);
  AddAgentReads(router);
  AddStatus(router);
  AddAcl(router);
  AddUnservedRoutes(router);
}

}  // namespace cairn::server
