// Gives snapshots of the state to peers and backups, receives snapshots, and cuts the log behind the state.
#ifndef CAIRN_SERVER_CORE_NODE_STATE_TRANSFER_H_
#define CAIRN_SERVER_CORE_NODE_STATE_TRANSFER_H_

#include <optional>
#include <string>

#include "server/core/node/applier.h"
#include "server/core/node/integrity.h"
#include "server/core/node/log_feed.h"

namespace cairn::server {

class StateTransfer final : NodePart, SnapshotSender::Owner, SnapshotReceiver::Owner {
 public:
  StateTransfer(NodeContext& context, Peers& peers, const LogWriter& log_writer, Integrity& integrity,
                Applier& applier, const LogFeed& feed, std::function<std::shared_ptr<void>()> drop_index)
      : NodePart(context),
        peers_(peers),
        log_writer_(log_writer),
        integrity_(integrity),
        applier_(applier),
        feed_(feed),
        drop_index_(std::move(drop_index)) {}

  // As in Kernel and MemberKernel.
  void TakeSnapshot(Kernel::SnapshotDone done);
  void CheckLog(raft::LogIndex from, size_t bytes, absl::AnyInvocable<void(storage::CheckedEntries)> done);

  void SendTo(const std::vector<raft::NodeId>& wanted);
  void StopSending(const std::string& why) { sender_.Stop(why); }
  void OnMessage(raft::NodeId from, const SnapshotMessage& message);
  void OnPeerBytes(raft::NodeId from) { receiver_.OnBytes(from); }
  void OnPeerDown(raft::NodeId peer);
  // `in_step` is StateLag::once_in_step().
  void Tick(bool in_step);
  // `spare_bytes` is Admission::SpareBytes(). What this member keeps for others must not use up its disk.
  void CutLog(std::optional<uint64_t> spare_bytes);

  void OnQuarantined();
  // Asks the leader for its state. Called at each tick of a quarantined follower.
  void AskForRebuild();

  // The snapshot that Raft has accepted, until SwitchState().
  const std::optional<ReceivedState>& received() const { return received_; }
  // Makes the received snapshot the member's state. Nothing may refer to the old store any more.
  absl::StatusOr<storage::SnapshotManifest> SwitchState();
  // Tells the sender that the switch is complete.
  void Acknowledge() { receiver_.Installed(); }

  SnapshotReceiver::Progress progress() const { return receiver_.progress(); }
  void AddTo(KernelStats* stats) const;

 private:
  void SendSnapshotMessage(raft::NodeId to, SnapshotMessage message) override;
  void OnSnapshotSent(raft::NodeId to, raft::LogIndex index) override;
  void OnSnapshotFailed(raft::NodeId to, const std::string& why) override;
  void OnStateDamaged(const absl::Status& damage) override { integrity_.ReportDamage(damage).IgnoreError(); }
  bool MayGive(raft::LogIndex index) const override;
  absl::Status JudgeSnapshot(raft::NodeId from, const storage::SnapshotManifest& manifest) override;
  std::shared_ptr<void> FreeMemoryFor(const storage::SnapshotManifest& manifest) override;
  absl::Status InstallSnapshot(const storage::SnapshotManifest& manifest,
                               const std::string& directory) override;
  void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) override;
  bool HasAllOf(const raft::SnapshotMeta& meta) const;

  Peers& peers_;
  const LogWriter& log_writer_;
  Integrity& integrity_;
  Applier& applier_;
  const LogFeed& feed_;
  const std::function<std::shared_ptr<void>()> drop_index_;
  SnapshotSender sender_{loop_, context_.keeper, *this, options_.snapshot_sending};
  SnapshotReceiver receiver_{loop_, context_.keeper, *this, options_.snapshot_receiving};
  std::optional<ReceivedState> received_;
  uint64_t switches_ = 0;
  size_t backups_ = 0;
  absl::Duration rebuild_asked_at_;
  std::optional<raft::LogIndex> rebuild_from_;  // The requested snapshot has at least this index.
  raft::LogIndex log_damaged_;                  // The log ended here when CheckLog() found damage.
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_STATE_TRANSFER_H_
