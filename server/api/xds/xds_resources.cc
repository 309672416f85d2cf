#include "server/api/xds/xds_resources.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/names/names.h"
#include "google/protobuf/arena.h"
#include "proto/xds/envoy.pb.h"

namespace cairn::server {
namespace {

struct ResourceType {
  const char* name;
  const char* url;
};

// In the order of the enum.
constexpr ResourceType kResourceTypes[kXdsTypeCount] = {
    {"LDS", "type.googleapis.com/envoy.config.listener.v3.Listener"},
    {"CDS", "type.googleapis.com/envoy.config.cluster.v3.Cluster"},
    {"EDS", "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"},
    {"RDS", "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"},
};

const char* UrlOfType(XdsType type) { return kResourceTypes[static_cast<size_t>(type)].url; }

rpc::SharedBytes AsResource(XdsType type, std::string encoded) {
  xds::DiscoveryResponse response;
  xds::Any* resource = response.add_resources();
  resource->set_type_url(UrlOfType(type));
  resource->set_value(std::move(encoded));
  return std::make_shared<const std::string>(response.SerializeAsString());
}

void PackExtension(const char* type, const google::protobuf::MessageLite& message, xds::Any* out) {
  out->set_type_url(absl::StrCat("type.googleapis.com/envoy.extensions.", type));
  out->set_value(message.SerializeAsString());
}

// Every route names the hash header, so that a change of the policy changes no route.
xds::RouteAction* AddCatchAllRoute(const std::string& cluster, const XdsSettings& settings,
                                   xds::VirtualHost* host) {
  xds::Route* route = host->add_routes();
  route->mutable_match()->set_prefix("");
  xds::RouteAction* action = route->mutable_route();
  action->set_cluster(cluster);
  action->add_hash_policy()->mutable_header()->set_header_name(settings.hash_header);
  return action;
}

void AddBalancer(const char* name, const char* type, const google::protobuf::MessageLite& config,
                 xds::LoadBalancingPolicy* out) {
  xds::TypedExtensionConfig* extension = out->add_policies()->mutable_typed_extension_config();
  extension->set_name(absl::StrCat("envoy.load_balancing_policies.", name));
  PackExtension(absl::StrCat("load_balancing_policies.", name, ".v3.", type).c_str(), config,
                extension->mutable_typed_config());
}

// gRPC rejects MAGLEV, and most of its clients reject LEAST_REQUEST in `lb_policy`.
void SetGrpcPolicy(XdsPolicy policy, xds::Cluster* cluster) {
  if (Hashes(policy)) cluster->set_lb_policy(xds::Cluster::RING_HASH);
  if (policy != XdsPolicy::kLeastRequest) return;
  xds::WrrLocality localities;
  AddBalancer("least_request", "LeastRequest", xds::Empty(), localities.mutable_endpoint_picking_policy());
  AddBalancer("round_robin", "RoundRobin", xds::Empty(), localities.mutable_endpoint_picking_policy());
  AddBalancer("wrr_locality", "WrrLocality", localities, cluster->mutable_load_balancing_policy());
}

void SetEnvoyOptions(XdsPolicy policy, xds::Cluster* cluster) {
  if (policy == XdsPolicy::kLeastRequest) cluster->set_lb_policy(xds::Cluster::LEAST_REQUEST);
  if (policy == XdsPolicy::kRingHash) cluster->set_lb_policy(xds::Cluster::RING_HASH);
  if (policy == XdsPolicy::kMaglev) cluster->set_lb_policy(xds::Cluster::MAGLEV);
  if (!Hashes(policy)) cluster->mutable_common_lb_config()->mutable_locality_weighted_lb_config();
  xds::HttpProtocolOptions options;
  options.mutable_use_downstream_protocol_config()->mutable_http2_protocol_options();
  xds::ProtocolOptionsEntry* entry = cluster->add_typed_extension_protocol_options();
  entry->set_key("envoy.extensions.upstreams.http.v3.HttpProtocolOptions");
  PackExtension("upstreams.http.v3.HttpProtocolOptions", options, entry->mutable_value());
}

// Without thresholds, a client fails all calls beyond 1,024 (gRFC A32). Java reads the numbers as signed.
void LiftThresholds(xds::Cluster* cluster) {
  constexpr uint32_t kHighest = std::numeric_limits<int32_t>::max();
  xds::Thresholds* thresholds = cluster->mutable_circuit_breakers()->add_thresholds();
  thresholds->mutable_max_connections()->set_value(kHighest);
  thresholds->mutable_max_pending_requests()->set_value(kHighest);
  thresholds->mutable_max_requests()->set_value(kHighest);
}

bool IsLowerCaseDnsName(const std::string& name) {
  return FirstNotPlain(name, "-.") == std::string_view::npos &&
         std::ranges::none_of(name, [](unsigned char letter) { return absl::ascii_isupper(letter); });
}

}  // namespace

const char* NameOf(XdsType type) { return kResourceTypes[static_cast<size_t>(type)].name; }

std::optional<XdsType> XdsTypeOfUrl(std::string_view url) {
  for (const XdsType type : kXdsTypes) {
    if (url == UrlOfType(type)) return type;
  }
  return std::nullopt;
}

XdsPolicy PolicyFor(XdsClientKind kind, XdsPolicy wanted) {
  return kind == XdsClientKind::kGrpcWithoutHashing && Hashes(wanted) ? XdsPolicy::kSmoothWeighted : wanted;
}

std::optional<XdsServiceName> XdsServiceName::Parse(const std::string& name) {
  const size_t slash = name.find('/');
  XdsServiceName parsed = slash == std::string::npos
                              ? XdsServiceName{std::string(kDefaultNamespace), name}
                              : XdsServiceName{name.substr(0, slash), name.substr(slash + 1)};
  if (parsed.name_space.empty() || !CheckNames(parsed.name_space, parsed.service).ok()) return std::nullopt;
  return parsed;
}

std::optional<XdsServiceName> XdsServiceName::WithoutPort() const {
  const size_t colon = service.find_last_not_of("0123456789");
  if (colon == std::string::npos || colon == 0 || colon + 1 == service.size() || service[colon] != ':')
    return std::nullopt;
  return XdsServiceName{name_space, service.substr(0, colon)};
}

// Versions count per stream, because the version that a new stream names may come from another member.
std::string EncodeResponseHead(XdsType type, uint64_t nonce) {
  xds::DiscoveryResponse response;
  response.set_version_info(absl::StrCat(nonce));
  response.set_type_url(UrlOfType(type));
  response.set_nonce(response.version_info());
  return response.SerializeAsString();
}

rpc::SharedBytes EncodeListener(const std::string& name, const std::string& cluster,
                                const XdsSettings& settings) {
  xds::HttpConnectionManager manager;
  manager.set_stat_prefix("cairn");
  manager.mutable_route_config()->set_name(cluster);
  xds::VirtualHost* host = manager.mutable_route_config()->add_virtual_hosts();
  host->set_name("all");
  host->add_domains("*");
  AddCatchAllRoute(cluster, settings, host);
  xds::HttpFilter* router = manager.add_http_filters();
  router->set_name("envoy.filters.http.router");
  PackExtension("filters.http.router.v3.Router", xds::Empty(), router->mutable_typed_config());

  xds::Listener listener;
  listener.set_name(name);
  PackExtension("filters.network.http_connection_manager.v3.HttpConnectionManager", manager,
                listener.mutable_api_listener()->mutable_api_listener());
  return AsResource(XdsType::kListener, listener.SerializeAsString());
}

rpc::SharedBytes EncodeCluster(const std::string& name, XdsClientKind kind, const XdsSettings& settings) {
  xds::Cluster cluster;
  cluster.set_name(name);
  cluster.set_type(xds::Cluster::EDS);
  xds::ConfigSource* source = cluster.mutable_eds_cluster_config()->mutable_eds_config();
  source->mutable_ads();
  source->set_resource_api_version(xds::ConfigSource::V3);
  LiftThresholds(&cluster);
  if (kind == XdsClientKind::kEnvoy) {
    SetEnvoyOptions(settings.policy, &cluster);
  } else {
    SetGrpcPolicy(PolicyFor(kind, settings.policy), &cluster);
  }
  return AsResource(XdsType::kCluster, cluster.SerializeAsString());
}

rpc::SharedBytes EncodeEndpoints(const std::string& name, XdsClientKind kind, const std::string& zone,
                                 const XdsInstances& instances, const XdsSettings& settings) {
  google::protobuf::Arena arena;
  auto* assignment = google::protobuf::Arena::CreateMessage<xds::ClusterLoadAssignment>(&arena);
  assignment->set_cluster_name(name);
  AddLocalities(instances, settings, PolicyFor(kind, settings.policy), zone, assignment);
  return AsResource(XdsType::kEndpoints, assignment->SerializeAsString());
}

std::string EncodeVirtualHost(const XdsServiceName& name, const XdsSettings& settings) {
  if (!IsLowerCaseDnsName(name.service)) return "";
  xds::RouteConfiguration routes;
  xds::VirtualHost* host = routes.add_virtual_hosts();
  host->set_name(name.service);
  host->add_domains(name.service);
  host->add_domains(name.service + ":*");
  // Envoy's default of 15 seconds would cut streams.
  AddCatchAllRoute(name.Cluster(), settings, host)->mutable_timeout();
  return routes.SerializeAsString();
}

rpc::SharedBytes EncodeRoutes(const std::string& name, std::string_view virtual_hosts) {
  xds::RouteConfiguration routes;
  routes.set_name(name);
  std::string encoded = routes.SerializeAsString();
  encoded.append(virtual_hosts);
  return AsResource(XdsType::kRoutes, std::move(encoded));
}

}  // namespace cairn::server
