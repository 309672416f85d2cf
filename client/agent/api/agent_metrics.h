// The agent's metrics, in the text format of Prometheus.
//
// Thread safety: a pure function.

#ifndef CAIRN_CLIENT_AGENT_API_AGENT_METRICS_H_
#define CAIRN_CLIENT_AGENT_API_AGENT_METRICS_H_

#include <string>

#include "client/terminal/json.h"

namespace cairn::agent {

// `health` is the answer to GET /health.
std::string MetricsOf(const client::Json& health);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_AGENT_METRICS_H_
