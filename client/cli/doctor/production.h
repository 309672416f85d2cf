// `cairn doctor --production`: judges each step of docs/operation/production.md. A step that cannot be seen
// counts as missing.
//
// Thread safety: a free function over values.
#ifndef CAIRN_CLIENT_CLI_DOCTOR_PRODUCTION_H_
#define CAIRN_CLIENT_CLI_DOCTOR_PRODUCTION_H_

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/doctor/doctor.h"
#include "client/cli/doctor/prometheus.h"

namespace cairn::client {

inline constexpr std::array kProductionSteps = {"members", "tls",    "logins", "secret-key",
                                                "metrics", "alerts", "backup", "copy"};

// Returns at least one finding for each step: OK, a NOTE if it is skipped, or CRITICAL.
// `prometheus` is empty if none was named.
std::vector<v1::Finding> JudgeProduction(const ClusterFacts& facts,
                                         const std::optional<absl::StatusOr<PrometheusFacts>>& prometheus,
                                         const std::vector<std::string>& skipped);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_PRODUCTION_H_
