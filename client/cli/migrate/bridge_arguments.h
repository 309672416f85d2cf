// The options that `cairn migrate bridge`, `keys`, `status` and `finish` share, and the two registries that
// they name.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_BRIDGE_ARGUMENTS_H_
#define CAIRN_CLIENT_CLI_MIGRATE_BRIDGE_ARGUMENTS_H_

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "client/bridge/consul_keys.h"
#include "client/bridge/markers.h"
#include "client/cli/migrate/source_login.h"
#include "client/terminal/session.h"

namespace cairn::client {

struct BridgeArguments {
  std::string consul, eureka, to, name, token_file;
  SourceLogin source;
  std::vector<std::string> only, except;
  bridge::KeySelection keys;
  bool no_keys = false;
};

void AddBridgeOptions(CLI::App* command, BridgeArguments* arguments);

struct BridgeEnds {
  bridge::Sides sides() const { return {name, *old, *cairn}; }

  std::string name;
  bridge::Selection selection;
  std::unique_ptr<bridge::Registry> old, cairn;
  std::unique_ptr<bridge::Registry> cairn_for_pulse;  // Its requests go on after `stop`.
};

// It does not connect yet, so all errors are those of the command line. `stop` is borrowed.
absl::StatusOr<BridgeEnds> OpenBridgeEnds(Session& session, const BridgeArguments& arguments,
                                          const std::atomic<bool>& stop);
// For the commands that a signal simply ends.
inline const std::atomic<bool> kMoveNeverStops = false;

// The error names the side.
absl::Status ReadSide(bridge::Registry& registry, bridge::Listing* listing);
// Also checks that the sides belong together.
absl::Status ReadBothSides(bridge::Sides* sides);

// Empty if the message says it all.
std::string NextStepOfMove(const bridge::Sides& sides, const absl::Status& status);
// Prints the error with a next step, and returns the exit code.
int FailBridge(Session& session, const bridge::Sides& sides, const absl::Status& status);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_BRIDGE_ARGUMENTS_H_
