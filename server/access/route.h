// What a member checks before it serves a gRPC method, an HTTP route or a TCP connection.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_SERVER_ACCESS_ROUTE_H_
#define CAIRN_SERVER_ACCESS_ROUTE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/access/dialect.h"
#include "server/access/limiter.h"

namespace cairn {

// What a member checks before a handler sees the call. No rule applies while authentication is off.
//
// The rules of keys, services and configurations ask for that right on anything. The exact check follows
// below the handler, where the names are known.
enum class Rule : uint8_t {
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
  kConfigPublishOrDraft,  // Publish, whose dry run a drafter may call
  kConfigRollout,
  kConfigApprove,
  kZooKeeperRead,
  kClusterRead,
  kClusterOperate,
  kClusterBackup,
  kEverything,  // role `root`, or the grant `everything`
  kRoot,
};

// Exceptions to the default checks. A route combines them with `|`.
enum RouteTrait : uint16_t {
  // A GET of this route can change data.
  kChangesByGet = 1,
  // The handler reports each refusal itself, and ends its own watches when their right is taken away. The
  // member still checks the rule again when rights change.
  kGuardsOwnReads = 2,
  // The call can end its own caller's login, so the member does not check it again. The handler checks the
  // caller when it answers. A stream cannot have this trait.
  kChangesLogins = 4,
  // The stream stays open with a bad token, and the handler refuses each of its requests.
  kOutlivesBadToken = 8,
  // The route reads without a quorum. The member then checks a password against its own copy of the users.
  kReadsWithoutQuorum = 16,
  // The call keeps something alive or ends it, so no limit of its user delays or refuses it. Open routes and
  // the
  // administration of the cluster need no such mark.
  kNeverLimited = 32,
  // The call never writes, although its rule and its method do not say so.
  kOnlyReads = 64,
  // The stream carries one answer in parts, and no events.
  kStreamsAnswer = 128,
  // The gate admits a whole connection. Its handler asks the user's limiter about each request.
  kLimitsOwnRequests = 256,
  // The answer describes the member or the list of members, and has no users' data. A new member serves only
  // such routes and the open ones.
  kDescribesMember = 512,
  // The route is open, but its answer depends on the users. A new member's handler refuses it.
  kDescribesLogins = 1024,
  // The route is open, and shows more to the user of a valid fixed token. It ignores every other token, so
  // that a wrong one
  // never costs the rest of the answer.
  kTakesFixedToken = 2048,
};

struct RouteRule {
  constexpr RouteRule(Rule rule, uint16_t traits = 0)  // NOLINT(google-explicit-constructor)
      : rule(rule), traits(traits) {}

  Rule rule;
  uint16_t traits;
};

struct Route {
  enum class Kind : uint8_t { kUnary, kStream, kHttp };

  Route(std::string name, Kind kind, RouteRule declared, const Dialect& dialect);

  bool Has(RouteTrait trait) const { return (traits & trait) != 0; }

  std::string name;  // "/etcdserverpb.KV/Put", or "GET /kv/*"
  const Dialect* dialect;
  Rule rule;
  uint16_t traits;
  bool is_http;
  bool is_stream;  // a gRPC stream or a TCP connection
  bool changes;    // The HTTP request can change something.
  // The call remembers the rights to read that it has used, and ends when one of them is taken away. An HTTP
  // request also remembers a refusal, and the server then replaces the handler's answer by that refusal.
  bool keeps_rights;
  bool is_limited;  // The user's limits apply.
  Limiter::Lane lane;
};

std::string_view NameOf(Rule rule);
// For example "service write".
std::string_view RightOf(Rule rule);

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_ROUTE_H_
