#include "server/core/node/node_part.h"

namespace cairn::server {
namespace {

raft::Options RaftOptionsOf(const NodeOptions& node, uint64_t seed) {
  raft::Options options;
  options.self = node.self;
  options.incarnation = node.incarnation;
  options.election_ticks = static_cast<int>(node.election_timeout / node.heartbeat_interval);
  options.heartbeat_ticks = 1;
  options.seed = seed;
  return options;
}

}  // namespace

NodeContext::NodeContext(NodeOptions node_options, const NodeDependencies& dependencies, uint64_t raft_seed)
    : NodeDependencies(dependencies),
      options(std::move(node_options)),
      raft(RaftOptionsOf(options, raft_seed), log.initial_hard_state(), keeper.store().configuration(),
           keeper.store().applied_index(), &log, log.initial_conf_changes()) {}

void NodeContext::ScheduleDrive() {
  if (stopped || std::exchange(drive_scheduled, true)) return;
  loop.Post(WhileRunning([this] {
    drive_scheduled = false;
    drive();
  }));
}

void NodeContext::Fail(const absl::Status& reason) {
  if (stopped) return;
  observer.OnFatal(reason);
  stop();
}

}  // namespace cairn::server
