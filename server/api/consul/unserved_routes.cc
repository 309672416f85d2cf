#include "server/api/consul/unserved_routes.h"

#include <initializer_list>
#include <string>

namespace cairn::server {

void AddUnservedRoutes(HttpRouter& router) {
  const auto refuse = [&router](const std::string& path, const std::string& reason, Rule rule) {
    for (const char* method : {"GET", "PUT", "POST", "DELETE"}) {
      router.Add(method, "/v1/" + path, rule, [reason](const HttpRequest&, HttpReply reply) {
        reply(HttpResponse::Text(501, reason + "\n"));
      });
    }
  };
  // Each path, and everything below it.
  const auto unserved = [&refuse](std::initializer_list<std::string> paths, const std::string& reason,
                                  Rule rule = Rule::kEverything) {
    for (const std::string& path : paths) {
      refuse(path, reason, rule);
      refuse(path + "/*", reason, rule);
    }
  };
  unserved({"event/fire"}, "events are not served: write a key and watch it instead", Rule::kLogin);
  unserved({"agent/join"}, "members are added with cairn member add");
  unserved({"agent/force-leave", "agent/leave"}, "members are removed with cairn member remove");
  unserved({"query"}, "prepared queries are not served: ask health/service/NAME", Rule::kLogin);
  unserved({"coordinate"}, "network coordinates are not kept");
  unserved({"operator"}, "the cluster is not operated here: members are shown and changed with cairn member",
           Rule::kLogin);
  unserved({"agent/metrics", "agent/host"},
           "Consul's metrics are not served: read /metrics on the client port");
  unserved({"agent/version"}, "Consul's build information is not served: read agent/self");
  unserved({"agent/monitor"}, "logs are not streamed: read the member's standard error");
  unserved({"agent/reload"},
           "a member reads no files of services: send this call to the cairn agent of the host");
  unserved({"agent/token"}, "a member has no tokens to set: see cairn user token");
  unserved({"snapshot"}, "Consul's snapshots are not served: use cairn snapshot");
  unserved({"internal"}, "Consul's web interface and its internal API are not served");
  unserved({"peering", "peerings", "exported-services", "imported-services"},
           "peering between clusters is not served");
  unserved({"namespace", "namespaces", "partition", "partitions"},
           "Consul's namespaces and partitions are not served");

  const std::string no_mesh = "there is no service mesh: find instances with health/service/NAME";
  unserved({"connect", "agent/connect", "discovery-chain", "catalog/gateway-services"}, no_mesh);
  // The client port serves cairn's own /v1/config/…, so Consul's kinds of entries are listed by name.
  refuse("config", no_mesh, Rule::kEverything);
  for (const char* kind :
       {"api-gateway", "control-plane-request-limit", "exported-services", "file-system-certificate",
        "http-route", "ingress-gateway", "inline-certificate", "jwt-provider", "mesh", "proxy-defaults",
        "sameness-group", "service-defaults", "service-intentions", "service-resolver", "service-router",
        "service-splitter", "tcp-route", "terminating-gateway"}) {
    unserved({std::string("config/") + kind}, no_mesh);
  }
}

}  // namespace cairn::server
