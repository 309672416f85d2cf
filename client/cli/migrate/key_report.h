// Says how the keys of Consul and cairn differ, and which command makes them equal.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_KEY_REPORT_H_
#define CAIRN_CLIENT_CLI_MIGRATE_KEY_REPORT_H_

#include <string>
#include <vector>

#include "client/bridge/key_plan.h"
#include "client/cli/migrate/bridge_arguments.h"

namespace cairn::client {

// True if the end of the move would lose something of this key. With `back`, the move ends in Consul.
bool HoldsUpMove(const bridge::KeyDifference& difference, bool back);

// For example "changed in Consul" or "only in cairn".
std::string StateOfKey(const bridge::KeysOfMove& keys, const bridge::KeyDifference& difference);
Json KeysToJson(const bridge::KeysOfMove& keys, const std::vector<bridge::KeyDifference>& differences);

// Printable lines that name some keys of each state, each state with its next step.
std::vector<std::string> LinesOfKeys(const bridge::KeysOfMove& keys,
                                     const std::vector<bridge::KeyDifference>& differences,
                                     const BridgeArguments& arguments, bool back);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_KEY_REPORT_H_
