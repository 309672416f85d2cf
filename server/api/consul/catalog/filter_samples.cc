#include "server/api/consul/catalog/filter_samples.h"

#include <string>

#include "server/api/consul/shared/consul_checks.h"

namespace cairn::server {
namespace {

ConsulJson WithOptionalServiceFields(ConsulJson service, const std::string& prefix) {
  const ConsulJson optional = ConsulJson::parse(R"({
    "Kind": "", "SocketPath": "", "TaggedAddresses": {"*": {"Address": "", "Port": 0}},
    "Connect": {"Native": false}, "Locality": {"Region": "", "Zone": ""},
    "Proxy": {
      "DestinationServiceName": "", "DestinationServiceID": "", "LocalServiceAddress": "",
      "LocalServicePort": 0, "LocalServiceSocketPath": "", "Mode": "", "Config": {},
      "MeshGateway": {"Mode": ""},
      "TransparentProxy": {"OutboundListenerPort": 0, "DialedDirectly": false},
      "Expose": {"Checks": false,
                 "Paths": [{"Path": "", "Protocol": "", "ListenerPort": 0, "LocalPathPort": 0}]},
      "Upstreams": [{"DestinationType": "", "DestinationNamespace": "", "DestinationName": "",
                     "Datacenter": "", "LocalBindAddress": "", "LocalBindPort": 0,
                     "LocalBindSocketPath": "", "MeshGateway": {"Mode": ""}}]}})");
  for (const auto& [name, value] : optional.items()) service[prefix + name] = value;
  return service;
}

}  // namespace

ConsulJson NodeSample() {
  return ConsulJson::parse(R"({"ID": "", "Node": "", "Address": "", "Datacenter": "", "TaggedAddresses": {},
                               "Meta": {}, "CreateIndex": 0, "ModifyIndex": 0})");
}

ConsulJson CheckSample() { return ChecksJson(SampleOfConsul()).front(); }

ConsulJson AgentServiceSample() {
  return WithOptionalServiceFields(AgentServiceJson(SampleOfConsul(), ""), "");
}

ConsulJson CatalogServiceSample() {
  return WithOptionalServiceFields(CatalogServiceJson(SampleOfConsul(), NodeSample()), "Service");
}

ConsulJson HealthSample() {
  return {{"Node", NodeSample()},
          {"Service", AgentServiceSample()},
          {"Checks", ConsulJson::array({CheckSample()})}};
}

}  // namespace cairn::server
