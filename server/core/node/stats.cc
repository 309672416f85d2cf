// What the node has counted, for metrics.
#include "server/core/node/node.h"

namespace cairn::server {

KernelStats Node::GetStats() const {
  KernelStats stats = counted_;
  stats.messages_refused = raft_->refused_count();
  stats.first_log_index = log_.FirstIndex();
  stats.log_bytes = log_.kept_bytes();
  stats.commands_waiting = proposals_.waiting();
  stats.commands_failed = proposals_.failed();
  stats.reads_waiting = barriers_.waiting();
  stats.read_rounds = barriers_.rounds();
  stats.read_rounds_failed = barriers_.rounds_failed();
  stats.entries_to_apply = to_apply_.size();
  stats.engine_refuses = engine_refuses_since_.has_value();
  stats.leases = store_->lease_count();
  stats.lease_calls_waiting = lease_desk_.waiting();
  stats.snapshots_sent = snapshot_sender_.sent();
  stats.snapshot_bytes_sent = snapshot_sender_.bytes_sent();
  stats.snapshot_bytes_received = snapshot_receiver_.bytes_received();
  return stats;
}

}  // namespace cairn::server
