// The rule of each gRPC method and HTTP route. route.cc has the table.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_SERVER_ACCESS_ROUTE_H_
#define CAIRN_SERVER_ACCESS_ROUTE_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn {

// What a member checks before a handler sees the call. No rule applies while authentication is off.
enum class Rule : uint8_t {
  kMissing,     // The table has no row, so only role `root` is let in.
  kOpen,        // nothing
  kLogin,       // any login
  kByRequest,   // The kernel reads the needed rights from the request.
  kEverything,  // role `root`, or the grant `everything`
  kRoot,
};

// Each API words a refusal as its clients expect.
enum class Api : uint8_t { kEtcd, kCairn, kConsul, kV2 };

struct Route {
  std::string name;  // "/etcdserverpb.KV/Put", or "GET /kv/*"
  Rule rule = Rule::kMissing;
  Api api = Api::kCairn;
  bool changes = false;  // The HTTP request can change something.
};

Route RouteOfMethod(std::string_view path);
Route RouteOfHttp(std::string_view method, std::string_view path);

std::string_view NameOf(Rule rule);
std::string_view NameOf(Api api);

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_ROUTE_H_
