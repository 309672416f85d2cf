// Turns the options of `config rollout start` and `config guard` into a plan. A folder's cairn.yaml has the
// same options.
//
// Thread safety: values and free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_OPTIONS_H_
#define CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

struct RolloutOptions {
  std::vector<std::string> steps;
  std::optional<uint32_t> max_rejected;
  std::optional<double> max_rejected_percent;
  double min_applied_percent = 0;
  std::string within, bake, max_lost, max_unhealthy, service, service_namespace, deadline;
  bool repair = false, require_restart = false;
  std::vector<v1::RolloutMetric> metrics;
  std::optional<std::string> metrics_file;
};

// All but --repair.
void AddRolloutOptions(CLI::App& command, RolloutOptions* options);

// INVALID_ARGUMENT names the wrong option.
absl::StatusOr<v1::RolloutPlan> PlanOf(const RolloutOptions& options);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_OPTIONS_H_
