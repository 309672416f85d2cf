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
//
// The rules of keys, services and configurations ask for that right on anything. The exact check follows
// below the handler, where the names are known.
enum class Rule : uint8_t {
  kMissing,    // The table has no row, so only role `root` is let in.
  kOpen,       // nothing
  kLogin,      // any login
  kByRequest,  // nothing; the kernel reads the needed rights from the request
  kKeys,
  kServiceList,  // any login, or kServiceRead
  kServiceRead,
  kServiceWrite,
  kConfigList,  // any login, or kConfigRead
  kConfigRead,
  kConfigDraft,
  kConfigPublish,
  kConfigRollout,
  kConfigApprove,
  kClusterRead,
  kClusterOperate,
  kClusterBackup,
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
  bool is_http = false;
  // The call remembers the rights to read that it has used, and ends when one of them is taken away. An HTTP
  // request also remembers a refusal, and the server then replaces the handler's answer by that refusal.
  bool keeps_rights = false;
  // The stream stays open with a bad token, and each of its requests is refused.
  bool outlives_bad_token = false;
};

Route RouteOfMethod(std::string_view path);
Route RouteOfHttp(std::string_view method, std::string_view path);

std::string_view NameOf(Rule rule);
// For example "service write".
std::string_view RightOf(Rule rule);
std::string_view NameOf(Api api);

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_ROUTE_H_
