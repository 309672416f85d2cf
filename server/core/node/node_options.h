// The settings of a Node, and the events that a Node reports.
#ifndef CAIRN_SERVER_CORE_NODE_NODE_OPTIONS_H_
#define CAIRN_SERVER_CORE_NODE_NODE_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/core/kernel/kernel.h"
#include "server/core/node/log_cutter.h"
#include "server/core/node/snapshot_receiver.h"
#include "server/core/node/snapshot_sender.h"
#include "server/core/watch/watch_hub.h"

namespace cairn::server {

struct NodeOptions {
  uint64_t cluster_id = 0;
  raft::NodeId self;
  std::string name;  // The member publishes its name and client URLs.
  std::vector<std::string> client_urls;
  uint64_t incarnation = 0;       // of its data directory
  storage::DirectoryStart start;  // the current start of that directory
  // The members, including this one, until the state has a member table.
  std::vector<MemberInfo> members;
  // If true, a member with an empty log founds a cluster with `members`. Otherwise it waits for a leader.
  bool found_cluster = false;

  // Milliseconds since 1970, for the events of this member's commands. Without it, they have no time.
  std::function<int64_t()> wall_clock_ms;

  Build build;
  // This member serves nothing below that level. Only simulated builds have another floor.
  storage::Level floor_level = storage::kFloorLevel;
  // The time for which all members must run a newer build before the leader raises the feature level.
  absl::Duration finish_upgrades_after = absl::Hours(24);

  uint32_t max_learners = 1;  // for the additions that this member proposes
  // How old the stored state is at the start, if that is known.
  std::optional<absl::Duration> age_at_start;
  // An earlier process began on an empty log or was quarantined, and the stored state has not caught up
  // since.
  bool needs_catch_up = false;

  absl::Duration heartbeat_interval = absl::Milliseconds(100);
  absl::Duration election_timeout = absl::Seconds(1);
  // A follower that loses its connection to the leader campaigns after a random part of this.
  absl::Duration failover_delay = absl::Milliseconds(50);

  size_t max_request_bytes = 1536 << 10;
  size_t max_waiting = 50'000;             // calls of each kind
  size_t write_window = 2'000;             // Callers take turns beyond so many unanswered commands.
  uint64_t max_unapplied_entries = 5'000;  // committed, not applied; above it: kTooManyRequests
  WatchHubOptions watch;                   // ids and term are filled in here
  LogCutOptions log_cut;
  SnapshotSender::Limits snapshot_sending;
  SnapshotReceiver::Limits snapshot_receiving;
  // A voter frees a larger index before it builds that of a snapshot.
  uint64_t max_doubled_index_bytes = 32 << 20;

  // The time after which a call fails. etcd uses the same limit.
  absl::Duration time_limit() const { return absl::Seconds(5) + 2 * election_timeout; }
};

// Receives the node's events, for the log. The calls come in the middle of the node's work. An observer may
// query the node and call HandOver(), but must not destroy the node.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  virtual void OnLeader(raft::NodeId leader, raft::Term term) = 0;  // `leader` is 0 if none is known.
  // The member table has this member's name and client URLs. Called once.
  virtual void OnPublished() = 0;
  // The member cannot continue, for example after a failed sync. The process must exit.
  virtual void OnFatal(const absl::Status& reason) = 0;
  // The engine has refused writes for a while, usually because the disk is full.
  virtual void OnApplyStalled(const absl::Status& reason) = 0;
  virtual void OnApplyResumed(absl::Duration after) = 0;
  // The disk of `member` has stalled for long, or works again. A leader also reports its followers, and those
  // that are connected but silent.
  virtual void OnStandingStill(raft::NodeId member, bool stands_still) = 0;
  // This leader begins to delay the expiry of so many silent instances. 0 means that the delay has ended.
  virtual void OnMassSilence(size_t /*instances*/) {}
  // A new or rebuilt member has caught up, and serves data from now on.
  virtual void OnCaughtUp() = 0;
  // Called periodically until a new cluster is founded. `problem` is set if waiting will not help.
  virtual void OnFounding(const std::vector<raft::NodeId>& missing, const std::string& problem) = 0;
  // Member `by`, which may be this one, reports this member's removal. The process should stop. Called once.
  virtual void OnRemoved(raft::NodeId by) = 0;
  // Member `by` found this data directory to be outdated or foreign. The node stops. The process must exit,
  // and must not start on this directory again.
  virtual void OnOutdated(raft::NodeId by, const std::string& why) = 0;
  virtual void OnLevelRaised(storage::Level level) = 0;

  virtual void OnSnapshotSent(raft::NodeId to, raft::LogIndex index) = 0;
  virtual void OnSnapshotFailed(raft::NodeId to, const std::string& why) = 0;
  // A transfer to this member begins. OnSnapshotGivenUp() or OnStateReplaced() follows.
  virtual void OnSnapshotOffered(raft::NodeId from, const storage::SnapshotManifest& manifest) = 0;
  virtual void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) = 0;
  virtual void OnStateReplaced(const storage::SnapshotManifest& manifest) = 0;

  // The member has freed its index for the snapshot, and serves no data until OnStateReplaced().
  virtual void OnIndexDropped() = 0;
  // That snapshot was not installed after all. The node must be replaced by one that opens the stored state
  // again.
  virtual void OnMustReopen() = 0;
  // The member serves nothing until OnRebuilt().
  virtual void OnQuarantined(const std::string& why) = 0;
  virtual void OnRebuilt() = 0;
  // The members' states differ, and no majority shows which one is right.
  virtual void OnWritesStopped(const std::string& why) = 0;
  virtual void OnWritesResumed() = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_NODE_OPTIONS_H_
