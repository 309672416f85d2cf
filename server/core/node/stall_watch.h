// Notices that this member's disk has stalled. It tells the leader, hands leadership to a member that is
// better off, and names stalled members in the log.
#ifndef CAIRN_SERVER_CORE_NODE_STALL_WATCH_H_
#define CAIRN_SERVER_CORE_NODE_STALL_WATCH_H_

#include <map>

#include "server/core/node/applier.h"
#include "server/core/node/integrity.h"

namespace cairn::server {

class StallWatch : NodePart {
 public:
  StallWatch(NodeContext& context, const Peers& peers, LogWriter& log_writer, Leadership& leadership,
             const Integrity& integrity, const Applier& applier)
      : NodePart(context),
        peers_(peers),
        log_writer_(log_writer),
        leadership_(leadership),
        integrity_(integrity),
        applier_(applier) {}

  void Tick(absl::Duration now);
  // True if this member's log or state has taken no write for several election timeouts.
  bool stands_still() const { return stands_still_; }

 private:
  struct Suspect {
    absl::Duration since;
    bool is_reported = false;
  };

  void ResignIfWorseOff(absl::Duration now);
  void WatchFollowers(absl::Duration now);

  const Peers& peers_;
  LogWriter& log_writer_;
  Leadership& leadership_;
  const Integrity& integrity_;
  const Applier& applier_;
  bool stands_still_ = false;
  std::map<raft::NodeId, Suspect> suspects_;  // followers that are connected, but stalled or silent
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_STALL_WATCH_H_
