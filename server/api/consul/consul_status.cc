#include <utility>

#include "absl/strings/str_cat.h"
#include "common/url.h"
#include "common/version.h"
#include "server/api/consul/consul_door.h"

namespace cairn::server {
namespace {

// "10.0.0.1:2380" of the first peer URL.
std::string AddressOf(const MemberInfo& member) {
  if (member.peer_urls.empty()) return {};
  const absl::StatusOr<Url> url = ParseUrl(member.peer_urls.front());
  return url.ok() ? url->HostPort() : std::string();
}

HttpHandler Says(int status, const std::string& text) {
  return [status, text](const HttpRequest&, HttpReply reply) { reply(HttpResponse::Text(status, text)); };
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
  return {
      {"Name", member.name.empty() ? absl::StrCat(absl::Hex(member.id.value())) : member.name},
      {"Addr", address},
      {"Port", port},
      {"Tags",
       {{"role", "consul"}, {"dc", kConsulDatacenter}, {"id", absl::StrCat(absl::Hex(member.id.value()))}}},
      {"Status", 1}};
}

void ConsulDoor::AddStatus(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("GET", "/v1/status/leader", [self](const HttpRequest&, HttpReply reply) {
    std::string leader;
    for (const MemberInfo& member : self->options_.members()) {
      if (member.id == self->options_.leader()) leader = AddressOf(member);
    }
    reply(ConsulAnswer(leader));
  });
  router.Add("GET", "/v1/status/peers", [self](const HttpRequest&, HttpReply reply) {
    Json peers = Json::array();
    for (const MemberInfo& member : self->options_.members()) peers.push_back(AddressOf(member));
    reply(ConsulAnswer(peers));
  });
  router.Add("GET", "/v1/agent/members", [self](const HttpRequest&, HttpReply reply) {
    Json members = Json::array();
    for (const MemberInfo& member : self->options_.members()) members.push_back(self->MemberJson(member));
    reply(ConsulAnswer(members));
  });
  router.Add("GET", "/v1/agent/self", [self](const HttpRequest&, HttpReply reply) {
    Json own = Json::object();
    for (const MemberInfo& member : self->options_.members()) {
      if (member.id == self->options_.self) own = self->MemberJson(member);
    }
    reply(ConsulAnswer({{"Config",
                         {{"Datacenter", kConsulDatacenter},
                          {"NodeName", self->options_.name},
                          {"NodeID", absl::StrCat(absl::Hex(self->options_.self.value()))},
                          {"Server", true},
                          {"Version", kVersion}}},
                        {"Member", own},
                        {"Meta", Json::object()}}));
  });
  router.Add("GET", "/v1/catalog/datacenters", [](const HttpRequest&, HttpReply reply) {
    reply(ConsulAnswer(Json::array({kConsulDatacenter})));
  });

  const auto no_events = [](const HttpRequest&, HttpReply reply) {
    HttpResponse response = ConsulAnswer(Json::array());
    response.headers.emplace_back("X-Consul-Index", "1");
    reply(std::move(response));
  };
  router.Add("GET", "/v1/event/list", no_events);
  router.Add("GET", "/v1/events", no_events);  // as spring-cloud-consul asks
  for (const char* method : {"PUT", "POST"}) {
    router.Add(method, "/v1/event/fire/*",
               Says(501, "events are not served: write a key and watch it instead\n"));
    router.Add(method, "/v1/agent/join/*", Says(501, "members are added with cairn member add\n"));
    router.Add(method, "/v1/agent/force-leave/*",
               Says(501, "members are removed with cairn member remove\n"));
  }
  // A 404 would be an empty answer to some clients.
  for (const char* method : {"GET", "PUT", "POST", "DELETE"}) {
    for (const char* path : {"/v1/query", "/v1/query/*"}) {
      router.Add(method, path, Says(501, "prepared queries are not served: ask health/service/NAME\n"));
    }
    router.Add(method, "/v1/coordinate/*", Says(501, "network coordinates are not kept\n"));
    router.Add(
        method, "/v1/operator/*",
        Says(501, "the cluster is not operated here: members are shown and changed with cairn member\n"));
  }
  for (const char* method : {"GET", "PUT"})
    router.Add(method, "/v1/acl/*", Says(401, "ACL support disabled\n"));
}

void ConsulDoor::AddTo(HttpRouter& router) {
  AddReads(router);
  AddAgent(router);
  AddStatus(router);
}

}  // namespace cairn::server
