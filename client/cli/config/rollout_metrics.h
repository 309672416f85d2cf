// Reads the metrics of a rollout from YAML: the file of --metrics, or `rollout.metrics` in cairn.yaml.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_METRICS_H_
#define CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_METRICS_H_

#include <string>
#include <vector>

#include "client/agent/settings/yaml_section.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// `node` maps each metric's name to its query and limit. Errors go to `file`.
std::vector<v1::RolloutMetric> ReadMetrics(agent::YamlFile& file, const formats::Node& node);
// Reads the file of --metrics. It may not be empty.
absl::StatusOr<std::vector<v1::RolloutMetric>> ReadMetricsFile(const std::string& path);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_METRICS_H_
