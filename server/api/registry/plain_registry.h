// The plain registry: names and addresses, nothing else.
//
//   POST   /register {"name": N, "address": A}   adds an address to a name
//   GET    /discover/N                           {"address": A}: one of the healthy ones, in turn by weight
//   (Registry.Pick) DELETE /unregister/N                         takes all addresses away; with ?address=A
//   that one
//
// An address is an IP address or a host name, with or without ":PORT" ("[::1]:80" for IPv6). It becomes a
// permanent instance of service N in namespace "default" whose id says the address, so that it shows at every
// other door; and what was registered there can be discovered and unregistered here. Registering an address
// again changes nothing that a reader sees.
//
// /discover reads linearizably; while there is no quorum it answers with what this member has, and says so in
// the header x-cairn-stale-ms.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_REGISTRY_PLAIN_REGISTRY_H_
#define CAIRN_SERVER_API_REGISTRY_PLAIN_REGISTRY_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/registry.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

// `registry` outlives the router. `has_leader`: whether this member knows one. `leader_is_lost`: it has known
// none for so long that a linearizable read would only run out of time.
void RegisterPlainRegistry(HttpRouter& router, Registry& registry, std::function<bool()> has_leader,
                           std::function<bool()> leader_is_lost);

// The instance that an address of a name stands for: id, address, and its port if it has one.
absl::StatusOr<cairn::v1::Instance> InstanceOfAddress(std::string_view name, std::string_view address);
// The other way round, for any instance: its address, with its first port.
std::string AddressOfInstance(const cairn::v1::Instance& instance);

// An address that may begin an id: IPv6 addresses may begin with a colon, ids may not.
std::string IdPartOfAddress(std::string_view address);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_REGISTRY_PLAIN_REGISTRY_H_
