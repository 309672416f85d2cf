#include "server/api/consul/registrations/bridge_findings.h"

#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/bridge.h"
#include "proto/cairn/v1/admin.pb.h"

namespace cairn::server {
namespace {

// Only its TTL counts, and not a hold or its node's maintenance. In Consul's API, that TTL is a check.
bool PulseBeats(const v1::Instance& pulse) {
  return !pulse.expired() &&
         (pulse.check_status().empty() || pulse.check_status(0).state() == v1::INSTANCE_STATE_PASSING);
}

struct SeenBridge {
  bool has_anchor = false, runs = false;
  std::string problem;
};

// Returns the moves that have begun and not ended, by name.
std::map<std::string, SeenBridge> BridgesIn(const InstanceSource& registry) {
  constexpr size_t kMostBridges = 10;
  std::map<std::string, SeenBridge> bridges;
  registry.Visit({"default", bridge_names::kService}, [&bridges](const v1::Instance& instance) {
    const auto name = instance.metadata().find(bridge_names::kMark);
    if (name == instance.metadata().end()) return true;
    SeenBridge& bridge = bridges[name->second];
    // Consul's API puts the node before the id.
    if (instance.id().ends_with(bridge_names::kAnchorInCairn + name->second)) {
      bridge.has_anchor = true;
    } else if (absl::StrContains(instance.id(), bridge_names::kPulse) && PulseBeats(instance)) {
      bridge.runs = true;
      const auto problem = instance.metadata().find(bridge_names::kProblem);
      if (problem != instance.metadata().end()) bridge.problem = problem->second;
    }
    return bridges.size() <= kMostBridges;
  });
  std::erase_if(bridges, [](const auto& entry) { return !entry.second.has_anchor; });
  return bridges;
}

}  // namespace

void AddBridgeMetrics(const InstanceSource* registry, MetricFamilies* out) {
  std::map<std::string, size_t> counts = {{"failing", 0}, {"running", 0}, {"stopped", 0}};
  if (registry != nullptr) {
    for (const auto& [name, bridge] : BridgesIn(*registry))
      ++counts[!bridge.runs ? "stopped" : bridge.problem.empty() ? "running" : "failing"];
  }
  for (const auto& [state, count] : counts) {
    out->Gauge("cairn_bridges", "Moves from Consul or Eureka whose bridge is running, failing or stopped.",
               count, {{"state", state}});
  }
}

void AddBridgeFindings(const InstanceSource& registry, const Visible& visible, v1::DiagnoseResponse* out) {
  if (!visible.Service("default", bridge_names::kService)) return;
  for (const auto& [name, bridge] : BridgesIn(registry)) {
    if (bridge.runs && bridge.problem.empty()) continue;
    v1::Finding& finding = *out->add_findings();
    finding.set_severity(v1::Finding::WARNING);
    finding.set_check("bridge");
    finding.set_text(absl::StrCat(
        "the bridge ", QuotedInMessage(name),
        bridge.runs ? " has a problem: " + MessageText(bridge.problem)
                    : " has stopped, so its copies on both sides no longer follow their originals"));
    finding.set_next_step(
        bridge.runs ? "read its output, for example with journalctl -u cairn-bridge"
                    : "start cairn migrate bridge again, or end the move with cairn migrate finish");
  }
}

}  // namespace cairn::server
