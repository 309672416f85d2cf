// Encodes xDS resources. Each result is one element of DiscoveryResponse.resources with its tag, so a
// response is its head followed by any number of results.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_XDS_XDS_RESOURCES_H_
#define CAIRN_SERVER_API_XDS_XDS_RESOURCES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/xds/xds_shares.h"
#include "server/services/config/xds_settings.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

// In the order in which a stream gets them.
enum class XdsType : uint8_t { kListener, kCluster, kEndpoints, kRoutes };
inline constexpr XdsType kXdsTypes[] = {XdsType::kListener, XdsType::kCluster, XdsType::kEndpoints,
                                        XdsType::kRoutes};
inline constexpr size_t kXdsTypeCount = 4;

// "LDS", "CDS", "EDS" or "RDS".
const char* NameOf(XdsType type);
std::optional<XdsType> XdsTypeOfUrl(std::string_view url);

enum class XdsClientKind : uint8_t {
  kGrpc,
  kGrpcWithoutHashing,  // C-core 29 (gRPC 1.51) crashes on RING_HASH.
  kEnvoy,
};

// The policy that a client of this kind can follow.
XdsPolicy PolicyFor(XdsClientKind kind, XdsPolicy wanted);

struct XdsServiceName {
  // Reads SERVICE or NAMESPACE/SERVICE. Returns nothing if no service can have the name.
  static std::optional<XdsServiceName> Parse(const std::string& name);
  // Returns "web" for "web:8080", and nothing for a name that does not end with a port.
  std::optional<XdsServiceName> WithoutPort() const;
  std::string Cluster() const { return name_space + "/" + service; }

  std::string name_space;
  std::string service;
};

std::string EncodeResponseHead(XdsType type, uint64_t nonce);

rpc::SharedBytes EncodeListener(const std::string& name, const std::string& cluster,
                                const XdsSettings& settings);
rpc::SharedBytes EncodeCluster(const std::string& name, XdsClientKind kind, const XdsSettings& settings);
rpc::SharedBytes EncodeEndpoints(const std::string& name, XdsClientKind kind, const std::string& zone,
                                 const XdsInstances& instances, const XdsSettings& settings);

// Returns one element of RouteConfiguration.virtual_hosts, or nothing if the service is no lower-case DNS
// name. Envoy rejects all routes if two domains differ only in case.
std::string EncodeVirtualHost(const XdsServiceName& name, const XdsSettings& settings);
// `virtual_hosts` has results of EncodeVirtualHost.
rpc::SharedBytes EncodeRoutes(const std::string& name, std::string_view virtual_hosts);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_RESOURCES_H_
