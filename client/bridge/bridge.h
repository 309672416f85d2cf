// Runs a bridge: it follows both lists, writes the copies of each direction, and keeps its pulse.
#ifndef CAIRN_CLIENT_BRIDGE_BRIDGE_H_
#define CAIRN_CLIENT_BRIDGE_BRIDGE_H_

#include <atomic>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/bridge/markers.h"
#include "client/bridge/plan.h"

namespace cairn::client::bridge {

// A bridge that has crashed counts as running for so long. With two scrapes, the alert fires within a minute.
inline constexpr absl::Duration kLongestPulseTtl = absl::Seconds(12);

struct BridgeOptions {
  Selection selection;
  absl::Duration settle;
  std::function<void(const std::string&)> log = nullptr;  // It is called from one thread at a time.
};

// The rules for the copies from `source` to `target`. They do not trust the source.
Rules RulesFor(const std::string& bridge, const Registry& source, const Registry& target,
               const BridgeOptions& options);

// Blocks until `stop` is set. Only the start can fail: later failures are logged, and tried again for ever.
// `for_pulse` is cairn's side once more, on servers whose requests go on after `stop`.
absl::Status RunBridge(Sides sides, Registry& for_pulse, const BridgeOptions& options,
                       const std::atomic<bool>& stop);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_BRIDGE_H_
