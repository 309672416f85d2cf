// How the command line writes a step of a rollout: conditions joined by commas hold together, alternatives
// are parted by |.
//
//   label:canary=yes              clients with that label
//   zone:north,10%                a tenth of those in zone north
//   cidr:10.1.0.0/16|zone:south   those of that network, and those of zone south
//
// Of several zones, networks or values of one label, a client needs only one.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_SYNTAX_H_
#define CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_SYNTAX_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// INVALID_ARGUMENT for what is not of that form.
absl::StatusOr<v1::RolloutStep> ParseStep(std::string_view text);
// What ParseStep reads.
std::string StepText(const v1::RolloutStep& step);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_SYNTAX_H_
