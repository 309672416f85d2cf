// Which port of an instance a caller uses, and whether it has TLS.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_INSTANCE_PORTS_H_
#define CAIRN_COMMON_INSTANCE_PORTS_H_

#include <cstdint>
#include <string>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::meaning {

// Spring's gRPC starters register the HTTP port, and put the gRPC port under this key of the metadata.
inline constexpr char kGrpcPortKey[] = "gRPC_port";
// Spring Cloud Consul writes "true" or "false" under this key, and its callers choose the scheme by it.
inline constexpr char kSecureKey[] = "secure";

// The functions that return a port's number return 0 if the instance has no such port.

// The port of a caller that names none.
inline uint32_t MainPortOf(const v1::Instance& instance) {
  return instance.ports().empty() ? 0 : instance.ports(0).number();
}
// Returns HOST, HOST:PORT or [IPV6]:PORT.
std::string AddressWithPort(const std::string& address, uint32_t port);
inline std::string AddressWithPort(const v1::Instance& instance) {
  return AddressWithPort(instance.address(), MainPortOf(instance));
}
uint32_t PortNamed(const v1::Instance& instance, const std::string& name);
uint32_t PortInMetadata(const v1::Instance& instance, const std::string& key);
// The port that gRPC's clients use instead of the main port.
uint32_t OwnGrpcPortOf(const v1::Instance& instance);

// True if the metadata or a tag says `secure=true`. Spring Cloud Consul used the tag before version 3.
bool IsMarkedSecure(const v1::Instance& instance);
bool MainPortHasTls(const v1::Instance& instance);

}  // namespace cairn::meaning

#endif  // CAIRN_COMMON_INSTANCE_PORTS_H_
