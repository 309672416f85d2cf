// One run of a check, from the name to the verdict.
//
// Thread safety: all on the thread of the executor that it runs on.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_PROBE_H_
#define CAIRN_SERVER_SERVICES_HEALTH_PROBE_H_

#include <functional>

#include "boost/asio/awaitable.hpp"
#include "boost/asio/ssl/context.hpp"
#include "common/http/client_connection.h"
#include "server/services/health/check_targets.h"
#include "server/services/health/prober.h"

namespace cairn::server {

struct ProbeContext {
  const CheckTargets* targets;
  std::function<boost::asio::ssl::context&(bool verifies)> tls;
};

// Ends within the connection's time limit. The arguments must outlive the run.
boost::asio::awaitable<ProbeResult> RunProbe(const ProbeContext& context, const ProbeTarget& target,
                                             ClientConnection& connection);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_PROBE_H_
