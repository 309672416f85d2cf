// The client port of a member that waits for an operator. It passes the liveness probe, because a restart
// would end the wait. It speaks no HTTP/2, so gRPC clients get no connection and use another member.
//
// Thread safety: none; belongs to the core loop.

#ifndef CAIRN_SERVER_JOINING_PROBE_PORT_H_
#define CAIRN_SERVER_JOINING_PROBE_PORT_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/loop/asio_loop.h"
#include "server/settings/options.h"
#include "server/telemetry/log.h"
#include "server/wire/http/http_server.h"
#include "server/wire/socket/tls_endpoint.h"

namespace cairn::server {

class ProbePort {
 public:
  // Every request but /livez gets 503 with `reason`.
  static absl::StatusOr<std::unique_ptr<ProbePort>> Open(const Options& options, AsioLoop& loop, Logger& log,
                                                         const std::string& reason);

 private:
  std::unique_ptr<wire::TlsEndpoint> tls_;
  std::unique_ptr<HttpServer> server_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_JOINING_PROBE_PORT_H_
