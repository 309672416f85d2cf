// Reads the answer to an instant query of Prometheus' HTTP API.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_METRICS_PROMETHEUS_ANSWER_H_
#define CAIRN_SERVER_SERVICES_CONFIG_METRICS_PROMETHEUS_ANSWER_H_

#include <string_view>

#include "server/services/config/metrics/source.h"

namespace cairn::server {

// An error quotes only Prometheus' own messages, and never the page of a proxy.
MetricValue ReadPrometheusAnswer(unsigned http_status, std::string_view body);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_METRICS_PROMETHEUS_ANSWER_H_
