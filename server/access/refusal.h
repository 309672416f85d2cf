// How the gRPC APIs and cairn's own HTTP routes word a refusal.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_ACCESS_REFUSAL_H_
#define CAIRN_SERVER_ACCESS_REFUSAL_H_

#include <string>
#include <string_view>

#include "proto/errors.h"
#include "server/access/route.h"

namespace cairn {

struct RefusalText {
  GrpcCode code;
  std::string text;
  ClientError error;
};

struct Refusal {
  ClientError error = ClientError::kOk;
  std::string missing_right = {};  // empty: the right of the route's rule
};

// `route` is null for a call without a connection.
RefusalText DescribeRefusal(const Route* route, const Refusal& refusal);

// Ends a call that may have been carried out before its caller lost the right.
inline constexpr std::string_view kRightsChanged =
    "cairn: the caller lost its right during the call, so the outcome is unknown";

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_REFUSAL_H_
