// Turns the instances of a service into weighted localities. gRPC ignores the weights of endpoints unless it
// hashes, so versions, zones and weights all become weights of localities.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_XDS_XDS_SHARES_H_
#define CAIRN_SERVER_API_XDS_XDS_SHARES_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"
#include "proto/xds/envoy.pb.h"
#include "server/services/config/xds_settings.h"

namespace cairn::server {

// True if gRPC's clients and proxies reach the instance at different ports by default.
bool HasOwnGrpcPort(const v1::Instance& instance);

// The instances of a service, as far as they decide its endpoints.
struct XdsInstances {
  struct Instance {
    std::string address;  // an IP address in its canonical form
    std::string zone;
    std::string version;
    uint32_t port;
    uint32_t weight;
    uint32_t priority;
    bool healthy;  // An unhealthy instance is no endpoint, but it lowers the share of its zone.
  };

  // `registered` is sorted by id. Of two healthy instances with one address, the first becomes the endpoint.
  static XdsInstances Of(std::span<const v1::Instance* const> registered, const XdsSettings& settings,
                         bool for_grpc);

  std::vector<Instance> instances;
  std::set<std::string> zones;  // the named zones that have an endpoint
  bool is_split = false;        // A version of the split has an endpoint.
  size_t endpoints = 0;
  size_t left_out_count = 0;
  std::vector<std::pair<std::string, std::string>> left_out;  // the first ids, each with its reason
};

// Adds the localities for a client in `zone`, which may be empty. Equal arguments give equal bytes.
void AddLocalities(const XdsInstances& instances, const XdsSettings& settings, XdsPolicy policy,
                   const std::string& zone, xds::ClusterLoadAssignment* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_SHARES_H_
