// Gives the applied entries of the log to continuous backups, with the times at which they were applied.
//
// The log holds no times. The feed remembers them in memory, so that a backup that returns after a pause can
// still place each write. Followers read from the log and have no queues.
#ifndef CAIRN_SERVER_CORE_NODE_LOG_FEED_H_
#define CAIRN_SERVER_CORE_NODE_LOG_FEED_H_

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "server/core/kernel/log_follower.h"
#include "server/core/node/integrity.h"
#include "server/core/node/node_part.h"

namespace cairn::server {

class LogFeed : NodePart {
 public:
  LogFeed(NodeContext& context, const Integrity& integrity) : NodePart(context), integrity_(integrity) {}

  // As Kernel::FollowLog, after its checks.
  absl::StatusOr<std::shared_ptr<LogFollower>> Follow(const std::optional<LogPosition>& after);
  // The last index that every follower has read. Empty without followers.
  std::optional<raft::LogIndex> read_by_all() const;

  void OnApplied(absl::Duration now);
  void OnStateReplaced() { moments_.clear(); }

 private:
  class Follower;

  const Integrity& integrity_;
  std::deque<LogMoment> moments_;  // by index
  absl::Duration moment_ends_at_;  // Until then, a newer state replaces the last moment.
  std::vector<std::weak_ptr<Follower>> followers_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LOG_FEED_H_
