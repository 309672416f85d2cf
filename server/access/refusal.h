// How the gRPC APIs and cairn's own HTTP routes word a refusal by a Gate.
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
};

RefusalText DescribeRefusal(const Route& route, ClientError error);

// Ends a call that may have been carried out before its caller lost the right.
inline constexpr std::string_view kRightsChanged =
    "cairn: the caller lost its right during the call, so the outcome is unknown";

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_REFUSAL_H_
