// What the leader makes of the table of members: the Raft configuration that it wants, from what operators
// wish and from how far each member is. Level-triggered: looked at again whenever something changed, by
// whoever leads then, so that nothing is lost with a leader.
//
//   added            learner, not started: nothing is sent to it
//   … started        its data directory is recorded; it gets the log
//   … caught up      votes, if it is meant to (a voter that was added, a learner with auto_promote); the one
//                    that it replaces leaves in the same step
//   removed          in no list any more
//
// Thread safety: free functions without state. Deterministic.
#ifndef CAIRN_SERVER_CORE_NODE_RECONCILE_H_
#define CAIRN_SERVER_CORE_NODE_RECONCILE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "proto/errors.h"
#include "proto/internal/command.pb.h"
#include "raft/raft.h"
#include "raft/types.h"

namespace cairn::server {

struct ClusterView {
  raft::NodeId self;                            // the leader
  raft::Configuration configuration;            // Raft's newest
  std::vector<internal::MemberRecord> members;  // the table, as of an index after the leader's no-op
  std::vector<raft::PeerStatus> peers;          // the leader's view of the others
  raft::LogIndex last_index;
  raft::LogIndex last_index_before;        // … one election timeout ago
  std::map<raft::NodeId, uint64_t> shown;  // data directories of the members that are connected
  // Changes that this leader has allowed, and that the table does not show yet.
  std::vector<internal::MemberChange> approved = {};
};

struct DesiredChange {
  raft::Configuration configuration;
  internal::CommandBatch context;
};

// The change to propose, if one is due. The configuration of `view` must not be joint.
std::optional<DesiredChange> DesiredConfiguration(const ClusterView& view);

// What the leader knows and the table does not: whether enough voters are up for the change (kUnhealthy), and
// whether a learner is far enough to be promoted (kLearnerNotReady; as in etcd, 90 % of the leader's log).
ClientError CheckReachable(const ClusterView& view, const internal::MemberChange& change);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_RECONCILE_H_
