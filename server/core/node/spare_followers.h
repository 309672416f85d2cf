// Lets a follower that nobody waits for get several entries in one message, and store them with one sync.
//
// An entry goes at once to the followers whose clients wait for it, and to as many others as the quorum
// needs. The rest are spare. Their entries and the news of commits stay in the outbox until another message
// takes them along, or until they would apply an entry 2 ms late. This happens only while entries follow each
// other so closely that another message is likely.
//
// Raft sees only a slower network, so its safety does not depend on this class.

#ifndef CAIRN_SERVER_CORE_NODE_SPARE_FOLLOWERS_H_
#define CAIRN_SERVER_CORE_NODE_SPARE_FOLLOWERS_H_

#include <map>
#include <optional>
#include <span>

#include "server/core/node/drive_timer.h"
#include "server/core/node/log_writer.h"

namespace cairn::server {

class SpareFollowers : NodePart {
 public:
  SpareFollowers(NodeContext& context, const LogWriter& log_writer)
      : NodePart(context), log_writer_(log_writer) {}

  // The leader has appended an entry with commands of the members `origins`.
  void OnAppended(std::span<const raft::NodeId> origins);
  // Notes how far that entry has come.
  void Drive();
  // True if `outbox` is to wait. A drive follows when the wait ends.
  bool Holds(raft::NodeId follower, const PeerBatch& outbox);
  // Holds nothing until the next entries.
  void Reset();

 private:
  struct Follower {
    raft::LogIndex needs_entry;   // The follower gets the entries up to this one at once.
    raft::LogIndex needs_commit;  // It hears of commits at once, up to this one.
    raft::LogIndex sent;
    raft::LogIndex told_commit;
    absl::Duration due = absl::InfiniteDuration();  // when the outbox must leave
  };

  // Returns false if too few followers are known to answer promptly.
  bool ChooseQuorum();
  bool MayHold(const Follower& follower, const PeerBatch& outbox) const;

  const LogWriter& log_writer_;
  std::map<raft::NodeId, Follower> followers_;
  raft::LogIndex appended_;
  absl::Duration appended_at_ = -absl::InfiniteDuration();
  std::optional<absl::Duration> synced_at_;  // when the leader had `appended_` on its disk
  bool committed_ = false;
  // The time from the sync of an entry to its commit. A follower that gets the entry so much later still has
  // it on disk in time.
  absl::Duration slack_;
  bool holding_ = false;
  DriveTimer timer_{context_};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_SPARE_FOLLOWERS_H_
