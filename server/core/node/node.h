// One member: drives the Raft core, its disk, its peers and the store, and serves the kernel to the doors.
//
// A turn of the loop collects what comes in (commands, reads, messages, finished disk writes); one Drive() at
// its end does everything that follows from it, so that batches form by themselves: one log entry for all
// waiting commands, one confirmation round for all waiting reads, one frame for each peer.
//
//   Propose ─▶ Proposals ─▶ raft ─▶ LogStore (sync) ─┐          ┌─▶ Proposals (answers)
//                             └───▶ Net (followers) ─┴▶ committed ─▶ Store ─▶ WatchHub, Lessor
//   Range ─▶ ReadBarriers ─▶ raft ReadIndex ─▶ applied far enough ─▶ ReadRunner
//
// Thread safety: none; everything on the core loop. Deterministic given its ports.
// Survives a crash: nothing of its own; LogStore and StateEngine hold it all. Nothing is answered before a
//                quorum has it on disk, nothing is applied before this member has it on disk.
#ifndef CAIRN_SERVER_CORE_NODE_NODE_H_
#define CAIRN_SERVER_CORE_NODE_NODE_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raft/raft.h"
#include "server/core/kernel/admission.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/upgrades.h"
#include "server/core/lease/lessor.h"
#include "server/core/node/command_level.h"
#include "server/core/node/directory_level.h"
#include "server/core/node/founding.h"
#include "server/core/node/lease_desk.h"
#include "server/core/node/log_cutter.h"
#include "server/core/node/member_changes.h"
#include "server/core/node/peer_queries.h"
#include "server/core/node/peer_starts.h"
#include "server/core/node/proposals.h"
#include "server/core/node/read_barriers.h"
#include "server/core/node/read_runner.h"
#include "server/core/node/reconcile.h"
#include "server/core/node/snapshot_receiver.h"
#include "server/core/node/snapshot_sender.h"
#include "server/core/node/state_hashes.h"
#include "server/core/node/state_lag.h"
#include "server/core/node/upgrade_tracker.h"
#include "server/core/watch/watch_hub.h"
#include "server/loop/ports.h"
#include "storage/mvcc/state_keeper.h"
#include "storage/mvcc/store.h"
#include "storage/ports/log_store.h"

namespace cairn::server {

struct NodeOptions {
  uint64_t cluster_id = 0;
  raft::NodeId self;
  std::string name;                      // this member's own, to be told to the others …
  std::vector<std::string> client_urls;  // … with these
  uint64_t incarnation = 0;              // of its data directory
  storage::DirectoryStart start;         // … and which start of it this is
  // Whom to talk to, itself among them, until the state says who the members are: the initial members of a
  // new cluster, or those that a member which is to join was told.
  std::vector<MemberInfo> members;
  // With an empty log: founds a new cluster together with `members`. Else it waits for a leader.
  bool found_cluster = false;

  Build build = {storage::kNewestLevel, "unversioned"};
  // The time for which all members must run a newer build before the leader raises the feature level.
  absl::Duration finish_upgrades_after = absl::Hours(24);

  absl::Duration heartbeat_interval = absl::Milliseconds(100);
  absl::Duration election_timeout = absl::Seconds(1);
  // A follower that loses its connection to the leader campaigns after a random part of this.
  absl::Duration failover_delay = absl::Milliseconds(50);

  size_t max_request_bytes = 1536 << 10;
  size_t max_waiting = 50'000;             // calls of each kind
  uint64_t max_unapplied_entries = 5'000;  // committed, not applied; above it: kTooManyRequests
  WatchHubOptions watch;                   // ids and term are filled in here
  LogCutOptions log_cut;
  SnapshotSender::Limits snapshot_sending;
  SnapshotReceiver::Limits snapshot_receiving;
};

// What the node tells the outside, for logs. Called on the core loop, in the middle of the node's work: may
// ask it and have it hand over, must not destroy it.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  // `leader` 0 = none known.
  virtual void OnLeader(raft::NodeId leader, raft::Term term) = 0;
  // Once: this member knows a leader and has told the others of itself.
  virtual void OnPublished() = 0;
  // The member can't go on (a sync failed, the engine broke): end the process with this reason.
  virtual void OnFatal(const absl::Status& reason) = 0;
  // The engine has taken nothing for a while (a full disk, most often); then that it takes entries again. The
  // member lives on, but whatever waits for its apply waits too.
  virtual void OnApplyStalled(const absl::Status& reason) = 0;
  virtual void OnApplyResumed(absl::Duration after) = 0;
  // Now and then while a new cluster is not founded yet: whom this member waits for; `problem`: why that will
  // not help, if so.
  virtual void OnFounding(const std::vector<raft::NodeId>& missing, const std::string& problem) = 0;
  // Once: this member has been removed from the cluster, and is to end in order. `by`: who says so; itself
  // when it has applied its removal.
  virtual void OnRemoved(raft::NodeId by) = 0;
  // Once: `by` says that this member runs on an older copy of its data directory, or on another one. Nothing
  // is done any more; the directory is not to be started again, and the process is to end.
  virtual void OnOutdated(raft::NodeId by, const std::string& why) = 0;
  // The state is now at a higher feature level.
  virtual void OnLevelRaised(storage::Level level) = 0;

  // --- Snapshots to and from other members ---
  virtual void OnSnapshotSent(raft::NodeId to, raft::LogIndex index) = 0;
  virtual void OnSnapshotFailed(raft::NodeId to, const std::string& why) = 0;
  // It is going to be received; then it is the state, or was given up.
  virtual void OnSnapshotOffered(raft::NodeId from, const storage::SnapshotManifest& manifest) = 0;
  virtual void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) = 0;
  virtual void OnStateReplaced(const storage::SnapshotManifest& manifest) = 0;

  // --- Integrity ---
  // This member serves nothing until its state has been replaced; then it does again.
  virtual void OnQuarantined(const std::string& why) = 0;
  virtual void OnRebuilt() = 0;
  // The members' states differ, and which of them is right cannot be told; then it can again.
  virtual void OnWritesStopped(const std::string& why) = 0;
  virtual void OnWritesResumed() = 0;
};

class Node final : public Kernel,
                   public NetEvents,
                   public Upgrades,
                   private SnapshotSender::Owner,
                   private SnapshotReceiver::Owner {
 public:
  struct Dependencies {  // all outlive the node
    Loop& loop;
    Net& net;
    Random& random;
    storage::LogStore& log;
    storage::StateKeeper& keeper;
    NodeObserver& observer;
  };

  Node(NodeOptions options, const Dependencies& dependencies);
  ~Node() override;

  // Who else may refuse what callers propose; nullptr: nobody. Borrowed.
  void SetAdmission(Admission* admission) { admission_ = admission; }

  // What members ask each other beside the log.
  MemberQueries& queries() { return queries_; }

  // Starts ticking. To be called once, before anything else.
  void Start();

  // Hands leadership over if this member leads (for an election timeout at most), then calls `done`. Calls
  // that come meanwhile are still served.
  void HandOver(absl::AnyInvocable<void()> done);

  // Answers everything that waits with kStopped and does nothing any more.
  void Stop();

  // --- Kernel ---
  uint64_t cluster_id() const override { return options_.cluster_id; }
  raft::NodeId self() const override { return options_.self; }
  Loop& loop() override { return loop_; }
  void Propose(internal::Command command, Done done) override;
  void Range(etcdserverpb::RangeRequest request, Done done) override;
  void ReadTxn(etcdserverpb::TxnRequest request, Done done) override;
  void LinearizableBarrier(ErrorDone done) override;
  void HashKv(storage::Revision at, Done done) override;
  void Scan(std::vector<storage::ScanScope> scopes, storage::Store::ScanVisitor visit, Done done) override;
  void LeaseKeepAlive(storage::LeaseId id, LeaseDone done) override;
  void LeaseTimeToLive(storage::LeaseId id, LeaseDone done) override;
  WatchHub& watches() override { return *watches_; }
  void AddSystemListener(SystemListener* listener) override { system_listeners_.push_back(listener); }
  void RemoveSystemListener(SystemListener* listener) override { std::erase(system_listeners_, listener); }
  std::vector<MemberInfo> Members() const override;
  KernelStatus GetStatus() const override;
  KernelStats GetStats() const override;
  raft::Term term() const override { return raft_->term(); }
  raft::NodeId leader() const override { return raft_->leader(); }
  bool is_learner() const override { return self_is_learner_; }
  void ChangeMembers(internal::MemberChange change, ErrorDone done) override;
  void MoveLeader(raft::NodeId to, ErrorDone done) override;
  void TakeSnapshot(SnapshotDone done) override;
  IntegrityStatus GetIntegrity() const override;
  absl::Status ReportDamage(const absl::Status& damage) override;
  void CheckLog(raft::LogIndex from, size_t bytes,
                absl::AnyInvocable<void(storage::CheckedEntries)> done) override;
  absl::Duration TimeWithoutLeader() const override;
  absl::Duration StateAge() const override { return lag_.Age(loop_.Now()); }
  bool IsCatchingUp() const override;
  storage::Store& store() override { return *store_; }

  // --- NetEvents ---
  void OnPeerBatch(raft::NodeId from, PeerBatch batch) override;
  absl::Status JudgePeer(raft::NodeId peer, const PeerStart& shown) override;
  void OnPeerUp(raft::NodeId peer, const PeerStart& shown) override;
  void OnPeerDown(raft::NodeId peer) override;
  void OnRemoved(raft::NodeId by) override;
  void OnOutdated(raft::NodeId by, const std::string& why) override;

  // --- Upgrades ---
  UpgradeStatus GetUpgrade() const override;
  void FinishUpgrade() override;

  // For invariants and metrics.
  const raft::Raft& raft() const { return *raft_; }

 private:
  struct LogPosition {
    raft::Term term;
    raft::LogIndex index;  // 0 = the write had no entries
  };
  // A write of the log under way, and what waits for it.
  struct LogWriteInFlight {
    std::optional<LogPosition> last_entry;
    std::vector<raft::Message> messages;
    absl::Duration began;
    // When a member that could lead was seen to have its entries on disk.
    std::optional<absl::Duration> stored_elsewhere;
    bool switches_state = false;
  };
  struct ForwardedBatch {
    raft::NodeId from;
    raft::Payload commands;
  };

  bool is_leader() const { return raft_->role() == raft::Role::kLeader; }
  bool is_up(raft::NodeId peer) const;
  // Leads, and in this very term has taken the leases over.
  bool CountsLeases() const { return is_leader() && lessor_.leading() && lessor_.term() == raft_->term(); }
  void Fail(const absl::Status& reason);

  // --- The turn (node.cc) ---
  void ScheduleDrive();
  void Drive();
  void Tick();
  void ArmTick();
  void HandleReady(raft::Ready ready);
  void SendSnapshots(const std::vector<raft::NodeId>& wanted);
  void WriteLog(raft::Ready& ready);
  void OnLogWritten(const absl::Status& status);
  void SendPersisted(std::vector<raft::Message> messages);
  void SendOutbox();
  void OnLeadershipChanged();
  void WatchForStalledDisk();
  bool LogStalls(absl::Duration limit);
  void CampaignSoon();
  // Starts a pre-vote after a random time between the two, unless somebody else than `lost` leads by then or
  // the connection to `lost` is back; again after some heartbeats, until somebody leads.
  void CampaignAfter(absl::Duration low, absl::Duration high, raft::NodeId lost);
  PeerBatch& OutboxOf(raft::NodeId peer) { return outbox_[peer]; }
  // The voter with the longest log, up to `has` at least, of those that are there and need no snapshot; 0 =
  // none.
  raft::NodeId BestSuccessor(raft::LogIndex has = {}) const;

  // --- Members (membership.cc) ---
  bool HasConfiguration() const { return !raft_->configuration().voters.empty(); }
  void BeginFounding();
  void TryToFound();
  void TellFounding();
  void ReportFounding();
  void OnFoundingHeard(raft::NodeId from, const std::vector<raft::Incarnation>& said, bool founded);
  // Whether messages of `peer` count, and may be sent to it: not of a member on another data directory than
  // the recorded one.
  bool MayExchange(raft::NodeId peer) const;
  // DATA_LOSS: it is certain that the cluster has recorded another data directory of `peer`.
  absl::Status JudgeDirectory(raft::NodeId peer, uint64_t incarnation) const;
  // The state's table of members or its configuration is another one, or the whole state is.
  void MembersChanged();
  bool HasLeft(raft::NodeId member) const;
  void SetPeers();
  void LeaveIfRemoved();
  // Leader: brings the table of members up to what was seen of their data directories.
  void RecordSeen();
  void ProposeSeen(internal::MemberSeen seen);
  ClusterView View() const;
  std::map<raft::NodeId, uint64_t> Shown() const;
  // Leader: brings Raft's configuration in line with the table of members.
  void Reconcile();
  void RouteMemberChecks();
  ClientError CheckAtLeader(const internal::MemberChange& change) const;
  void OnMemberCheckAnswer(const MemberCheckAnswer& answer);

  // --- Upgrades (upgrades.cc) ---
  UpgradeTracker::View UpgradeView() const;
  bool StatesDiffer() const;
  // Called on the leader when no other change of the configuration is pending or due.
  void RaiseLevelIfDue();
  // Removes from `batch` whatever could bring an older peer a raise that it does not know.
  void WithholdRaise(raft::NodeId peer, PeerBatch* batch);
  bool NeedsHigherLevel(const internal::Command& command);

  // --- Commands (commands.cc) ---
  bool ProposalGateOpen() const;
  void ProposeQueued();
  void ForwardQueued();
  void OnForwarded(raft::NodeId from, raft::Term term, std::vector<raft::Payload> batches);
  void RefuseForwarded(raft::NodeId from, const raft::Payload& batch, ClientError error);
  void RefuseAllForwarded(ClientError error);
  // A command of the leader itself that nobody waits for. False: not accepted now.
  bool ProposeOwn(const internal::Command& command);
  void PublishAttributes();

  // --- Applying (apply.cc) ---
  void ApplySome();
  bool CommitStore();
  void EndStall();  // the store takes writes, or another takes its place
  void PublishOutcome();
  void RunStoreBackground();
  void StoreBackgroundSlice();
  void AnswerPhysicalCompactions();

  // --- Whole states (state_transfer.cc) ---
  void SendSnapshotMessage(raft::NodeId to, SnapshotMessage message) override;
  void OnSnapshotSent(raft::NodeId to, raft::LogIndex index) override;
  void OnSnapshotFailed(raft::NodeId to, const std::string& why) override;
  void OnStateDamaged(const absl::Status& damage) override;
  bool MayGive(raft::LogIndex index) const override;
  bool HasAllOf(const raft::SnapshotMeta& meta) const;
  absl::Status JudgeSnapshot(raft::NodeId from, const storage::SnapshotManifest& manifest) override;
  absl::Status InstallSnapshot(const storage::SnapshotManifest& manifest,
                               const std::string& directory) override;
  void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) override;
  void OnSnapshotMessage(raft::NodeId from, const SnapshotMessage& message);
  // Between the two the log store empties the log and names the new state, in one durable step.
  storage::LogReset BeginSwitch(const raft::SnapshotMeta& meta);
  void FinishSwitch();
  void AttachStore();
  void CutLog();

  // --- Integrity (integrity.cc) ---
  void TendIntegrity();
  void OnStateHashes(raft::NodeId from, std::span<const StateHash> reports);
  void JudgeStates();
  // Leader, all voters being there: brings about an index at which all of them compare.
  void CompareAnew();
  void Quarantine(std::string why);
  // Where the alarm CORRUPT stands for this member: another process than this one was in quarantine, or an
  // operator wants it to be.
  void StayInQuarantine();
  void EndQuarantine();
  // Returns the version of the majority if this member's other build is the likely cause of its quarantine.
  std::optional<std::string> BuildToGoBackTo() const;
  void SeekRebuild();
  // Else nobody has a copy of this member's state.
  bool OthersVote() const;
  void OnDamagedRead();
  // Apply needs what is damaged. It stops until there is another state.
  void AwaitAnotherState(const absl::Status& damage);
  bool HasCorruptAlarm(raft::NodeId member) const;
  void TendCorruptAlarm();
  ClientError IntegrityError() const;
  bool MayWrite(const internal::Command& command) const;
  bool MayWrite(const raft::Payload& forwarded) const;  // every command of it

  // --- Reads and leases (reads.cc) ---
  // True: `done` was called, with kStopped or kTooManyRequests.
  bool RefusesLocalRead(Done& done);
  void StartReadRound();
  // The question to the leader, or its answer, was lost.
  void AbandonReadRound();
  void OnReadState(const raft::ReadState& state);
  // The store has moved on: reads that waited for it may run.
  void ReleaseReads();
  void RouteLeaseCalls();
  void AnswerLeaseCall(const LeaseCall& call, absl::AnyInvocable<void(const LeaseAnswer&)> answer);
  void KeepAliveAtLeader(uint64_t call_id, storage::LeaseId id,
                         absl::AnyInvocable<void(const LeaseAnswer&)> answer);
  void DriveLessor();

  // --- Constant after construction ---
  NodeOptions options_;
  Loop& loop_;
  Net& net_;
  Random& random_;
  storage::LogStore& log_;
  storage::StateKeeper& keeper_;
  NodeObserver& observer_;
  Admission* admission_ = nullptr;

  std::unique_ptr<raft::Raft> raft_;
  std::unique_ptr<WatchHub> watches_;
  std::vector<SystemListener*> system_listeners_;
  Proposals proposals_;
  ReadBarriers barriers_;
  ReadRunner reads_;
  LeaseDesk lease_desk_;
  Lessor lessor_;

  bool started_ = false;
  bool stopped_ = false;
  bool drive_scheduled_ = false;
  bool published_ = false;
  bool publishing_ = false;
  std::unique_ptr<Timer> tick_timer_;
  std::unique_ptr<Timer> failover_timer_;
  raft::Term yielded_in_;  // the last term in which CampaignAfter() let the candidate win that has our vote

  // Peers.
  struct Met {
    PeerStart shown;        // over the last connection
    bool up = false;        // it stands
    bool outdated = false;  // … to an older copy of its data directory, as is known since: nothing counts
  };
  std::map<raft::NodeId, Met> peers_met_;
  std::map<raft::NodeId, PeerBatch> outbox_;     // ordered, so that runs can be replayed
  PeerStarts peer_starts_;                       // of this member, too
  std::map<raft::NodeId, std::string> refused_;  // who was refused last, and why; until it is accepted
  std::map<raft::NodeId, absl::Duration> seen_proposed_;  // when

  // The log.
  std::deque<LogWriteInFlight> log_writes_;
  // Only its commit index is new: goes with the next write.
  std::optional<raft::HardState> unwritten_hard_state_;
  raft::LogIndex persisted_;      // this member has everything up to here on disk
  raft::LogIndex log_damaged_;    // the log was found damaged when it ended here
  raft::LogIndex last_proposed_;  // of the newest entry this leader appended
  absl::Duration last_proposed_at_;
  // Of the newest entry with a change of members that this leader appended, and its term.
  raft::LogIndex member_change_;
  raft::Term member_change_term_;
  std::unique_ptr<Timer> gate_timer_;  // runs while commands wait for the time alone

  // Leadership.
  raft::NodeId known_leader_;
  raft::Term known_leader_term_;
  absl::Duration leader_lost_at_;
  // When a leader was last known whose term has begun, so that a quorum followed it; none: never in this
  // life.
  std::optional<absl::Duration> led_until_;
  struct LeaderMove {
    raft::NodeId to;
    absl::Duration deadline;
    ErrorDone done;
  };
  std::vector<LeaderMove> leader_moves_;
  absl::AnyInvocable<void()> hand_over_done_;
  absl::Duration hand_over_deadline_;

  // Members.
  std::optional<Founding> founding_;  // until there is a first entry
  absl::Duration founding_reported_at_;
  std::vector<internal::MemberRecord> members_;  // the state's
  bool self_is_learner_ = false;
  std::deque<raft::LogIndex> last_indexes_;  // of the log, at each tick of the last election timeout
  MemberChanges member_changes_;
  PeerQueries queries_;
  bool left_ = false;  // its own removal is applied
  bool left_reported_ = false;

  // Commands of other members, waiting for the gate.
  std::deque<ForwardedBatch> forwarded_;
  size_t forwarded_bytes_ = 0;

  // Applying.
  storage::Store* store_;  // the keeper's current one
  std::deque<raft::Entry> to_apply_;
  storage::Outcome outcome_;  // applied in memory, not committed to the engine yet
  raft::Term newest_applied_term_;
  bool engine_refuses_ = false;  // Commit is to be tried again, or there will be another state
  std::optional<absl::Duration> engine_refuses_since_;
  bool stall_reported_ = false;
  bool apply_again_posted_ = false;
  std::unique_ptr<Timer> engine_retry_timer_;
  struct PhysicalCompaction {
    storage::Revision revision;
    Done done;
    storage::Result result;
  };
  std::vector<PhysicalCompaction> physical_compactions_;

  // Whole states.
  LogCutter log_cutter_;
  SnapshotSender snapshot_sender_;
  SnapshotReceiver snapshot_receiver_;
  struct Installing {
    storage::SnapshotManifest manifest;
    std::string directory;
  };
  std::optional<Installing> installing_;  // loaded and handed to Raft, not switched to yet
  bool switching_ = false;                // from BeginSwitch to FinishSwitch: nothing is applied
  size_t snapshots_for_callers_ = 0;

  // Integrity.
  StateHashes hashes_;
  std::string quarantine_;  // not empty: why this member serves nothing
  bool rebuilt_ = false;    // since it was quarantined; until its alarm is cleared
  absl::Duration rebuild_asked_at_;
  // The snapshot that was asked for, and has not come to its end, is of this index or a later one.
  std::optional<raft::LogIndex> rebuild_from_;
  bool alarm_proposed_ = false;
  std::optional<absl::Duration> disputed_since_;
  absl::Duration hashes_repeated_at_;  // to everybody
  absl::Duration compared_anew_at_;
  bool writes_stopped_ = false;
  uint64_t times_in_minority_ = 0;  // in this life

  // Upgrades.
  UpgradeTracker upgrades_;
  DirectoryLevel directory_level_;
  storage::Level reported_level_;  // to the observer
  std::optional<CommandLevels> command_levels_;

  // Reads.
  StateLag lag_;
  bool read_round_refused_ = false;  // try again after a tick or when something has changed
  bool background_due_ = false;      // posted, or the timer runs
  std::unique_ptr<Timer> background_timer_;

  KernelStats counted_;  // what is not counted elsewhere: GetStats fills in the rest

  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // false: callbacks that come late do nothing
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_NODE_H_
