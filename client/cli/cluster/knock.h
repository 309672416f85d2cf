// Learns without a login whether a member runs, and whether it knows a leader.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_CLUSTER_KNOCK_H_
#define CAIRN_CLIENT_CLI_CLUSTER_KNOCK_H_

#include "absl/status/statusor.h"
#include "client/client.h"
#include "common/doctor/examine.h"

namespace cairn::client {

// `member` is a client with one endpoint. The error says why the member did not answer.
absl::StatusOr<doctor::SignOfLife> Knock(Client& member);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CLUSTER_KNOCK_H_
