// How the command line shows the guard that a namespace stores.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_GUARD_TEXT_H_
#define CAIRN_CLIENT_CLI_CONFIG_GUARD_TEXT_H_

#include <string>
#include <utility>
#include <vector>

#include "client/terminal/session.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// The plan's options apart from its steps, metrics and demand for a restart, with the names and values that
// cairn.yaml has.
std::vector<std::pair<std::string, std::string>> SettingsOf(const v1::RolloutPlan& plan);
// Such as "step 10%; bake 10m; service shop", or "none".
std::string GuardText(const v1::ConfigGuard& guard);
Json ToJson(const v1::ConfigGuard& guard);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_GUARD_TEXT_H_
