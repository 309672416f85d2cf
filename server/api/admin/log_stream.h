// The call FollowLog of cairn.v1.Admin. A timer reads the log, so a stream adds no work to a write. A stream
// holds one message at most, and ends when its client stops reading.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_LOG_STREAM_H_
#define CAIRN_SERVER_API_ADMIN_LOG_STREAM_H_

#include <memory>

#include "server/api/shared/protocol.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `kernel` and the result outlive the server's handlers.
std::unique_ptr<Api> RegisterLogStream(rpc::Server& server, Kernel& kernel, absl::Duration election_timeout);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_LOG_STREAM_H_
