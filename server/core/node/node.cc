#include "server/core/node/node.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kDispatchMargin =
    absl::Seconds(5);  // etcd's: a request may take 5 s + 2 election timeouts

absl::Duration TimeLimit(const NodeOptions& options) {
  return kDispatchMargin + 2 * options.election_timeout;
}

Proposals::Limits ProposalLimits(const NodeOptions& options) {
  Proposals::Limits limits;
  limits.max_waiting = options.max_waiting;
  limits.max_command_bytes = options.max_request_bytes;
  limits.time_limit = TimeLimit(options);
  return limits;
}

Lessor::Options LessorOptions(const NodeOptions& options) {
  Lessor::Options lessor;
  lessor.election_timeout = options.election_timeout;
  return lessor;
}

WatchHubOptions HubOptions(const NodeOptions& options, std::function<raft::Term()> term) {
  WatchHubOptions hub = options.watch;
  hub.cluster_id = options.cluster_id;
  hub.member_id = options.self.value();
  hub.term = std::move(term);
  return hub;
}

UpgradeTracker::Options UpgradeOptions(const NodeOptions& options, const storage::LogStore& log) {
  const bool founds = options.found_cluster && log.LastIndex() == raft::LogIndex(0);
  // Only a restore makes a directory that has a state before its first start.
  const bool restored = options.start.number == 1 && log.LastIndex() > raft::LogIndex(0);
  return {options.self, options.build, options.finish_upgrades_after, founds || restored};
}

// A read that failed once may succeed after a restart; an entry that has rotted is gone from this disk.
absl::Status UnreadableEntry(const absl::Status& why) {
  return absl::Status(
      why.code(),
      absl::StrCat("a committed entry, to be applied next, cannot be read from the Raft log: ", why.message(),
                   ". Start this member again; if it ends so once more, its disk has lost the entry: replace "
                   "it from a healthy member (cairn member replace), or restore a backup if it is alone"));
}

}  // namespace

Node::Node(NodeOptions options, const Dependencies& dependencies)
    : options_(std::move(options)),
      loop_(dependencies.loop),
      net_(dependencies.net),
      random_(dependencies.random),
      log_(dependencies.log),
      keeper_(dependencies.keeper),
      observer_(dependencies.observer),
      proposals_(options_.self, random_.Next() >> 1, ProposalLimits(options_)),
      barriers_({.max_waiting = options_.max_waiting, .time_limit = TimeLimit(options_)}),
      reads_(loop_, dependencies.keeper.store(), [this] { OnDamagedRead(); }),
      lease_desk_(random_.Next() >> 1, {.max_waiting = options_.max_waiting,
                                        .time_limit = TimeLimit(options_),
                                        .resend_after = options_.election_timeout}),
      lessor_(loop_, LessorOptions(options_)),
      peer_starts_(options_.self),
      member_changes_(random_.Next() >> 1,
                      {.time_limit = TimeLimit(options_), .resend_after = options_.heartbeat_interval}),
      queries_(loop_, /*first_call_id=*/absl::ToInt64Nanoseconds(loop_.Now()),
               [this](raft::NodeId to, PeerQuery query) {
                 if (!is_up(to)) return false;
                 OutboxOf(to).queries.push_back(std::move(query));
                 ScheduleDrive();
                 return true;
               }),
      store_(&dependencies.keeper.store()),
      log_cutter_(options_.log_cut),
      snapshot_sender_(loop_, keeper_, *this, options_.snapshot_sending),
      snapshot_receiver_(loop_, keeper_, *this, options_.snapshot_receiving),
      hashes_(options_.self, log_.copied_at()),
      upgrades_(UpgradeOptions(options_, log_), loop_),
      directory_level_(store_->level(), log_.initial_conf_changes()),
      reported_level_(store_->level()),
      lag_(loop_.Now()) {
  peer_starts_.OnUp(options_.self, ShownStart(options_.incarnation, options_.start, log_));
  raft::Options raft_options;
  raft_options.self = options_.self;
  raft_options.incarnation = options_.incarnation;
  raft_options.election_ticks = static_cast<int>(options_.election_timeout / options_.heartbeat_interval);
  raft_options.heartbeat_ticks = 1;
  raft_options.seed = random_.Next();
  raft_ = std::make_unique<raft::Raft>(raft_options, log_.initial_hard_state(), store_->configuration(),
                                       store_->applied_index(), &log_, log_.initial_conf_changes());
  watches_ =
      std::make_unique<WatchHub>(loop_, *store_, HubOptions(options_, [this] { return raft_->term(); }));
  persisted_ = log_.LastIndex();
  last_indexes_ = {persisted_};
  newest_applied_term_ = store_->applied_term();
}

Node::~Node() {
  *alive_ = false;
  Stop();
}

void Node::Start() {
  CAIRN_CHECK(!started_) << "Start is called once";
  started_ = true;
  leader_lost_at_ = loop_.Now();
  log_.SetOnEntriesLoaded([this, alive = alive_] {
    if (!*alive || stopped_) return;
    raft_->EntriesLoaded();
    ScheduleDrive();
  });
  AttachStore();
  ArmTick();
  MembersChanged();
  BeginFounding();
  StayInQuarantine();
  CampaignSoon();
  ScheduleDrive();
  RunStoreBackground();
}

void Node::CampaignSoon() {
  if (raft_->configuration().voters == std::vector<raft::NodeId>{options_.self}) {
    raft_->Campaign();  // nobody else could lead: no need to wait
  } else {
    // A leader that lives is heard within a few heartbeats. If there is none, the whole cluster has just
    // started: an election timeout would be wasted. Where there is one, the pre-vote disturbs nobody.
    CampaignAfter(2 * options_.heartbeat_interval, 4 * options_.heartbeat_interval, options_.self);
  }
}

void Node::Stop() {
  if (stopped_) return;
  stopped_ = true;
  tick_timer_.reset();
  failover_timer_.reset();
  engine_retry_timer_.reset();
  gate_timer_.reset();
  background_timer_.reset();
  RefuseAllForwarded(ClientError::kStopped);
  for (PhysicalCompaction& compaction : std::exchange(physical_compactions_, {})) {
    compaction.result.error = ClientError::kStopped;
    compaction.done(std::move(compaction.result));
  }
  proposals_.FailAll(ClientError::kStopped);
  barriers_.FailAll(ClientError::kStopped);
  reads_.FailAll(ClientError::kStopped);
  lease_desk_.FailAll(ClientError::kStopped);
  member_changes_.FailAll(ClientError::kStopped);
  queries_.Stop();
  for (LeaderMove& move : std::exchange(leader_moves_, {})) move.done(ClientError::kStopped);
  if (hand_over_done_) std::exchange(hand_over_done_, nullptr)();
}

void Node::Fail(const absl::Status& reason) {
  if (stopped_) return;
  observer_.OnFatal(reason);
  Stop();
}

bool Node::is_up(raft::NodeId peer) const {
  auto it = peers_met_.find(peer);
  return it != peers_met_.end() && it->second.up;
}

// --- The turn ---

void Node::ScheduleDrive() {
  if (drive_scheduled_ || stopped_) return;
  drive_scheduled_ = true;
  loop_.Post([this, alive = alive_] {
    if (!*alive) return;
    drive_scheduled_ = false;
    Drive();
  });
}

void Node::Drive() {
  if (stopped_) return;
  if (proposals_.has_queued() || !forwarded_.empty()) ProposeQueued();
  if (lag_.wants_target() && barriers_.idle()) barriers_.Add([](ClientError) {}, loop_.Now());
  if (barriers_.wants_round() && !read_round_refused_) StartReadRound();
  if (lease_desk_.has_unsent()) RouteLeaseCalls();
  if (member_changes_.has_unsent()) RouteMemberChecks();
  while (!stopped_ && raft_->HasReady()) HandleReady(raft_->TakeReady());
  // The others hear of the commit before it is applied here, not after: one command may delete very many
  // keys, and members that stand still one after the other would miss each other. Who stands still counts no
  // ticks. What applying brings for the others goes with the next turn, which it asks for.
  SendOutbox();
  if (!to_apply_.empty() && !apply_again_posted_) ApplySome();
}

void Node::ArmTick() {
  tick_timer_ = loop_.After(options_.heartbeat_interval, [this] { Tick(); });
}

void Node::Tick() {
  const absl::Duration now = loop_.Now();
  raft_->Tick();
  last_indexes_.push_back(raft_->last_index());
  const auto timeout_ticks = static_cast<size_t>(options_.election_timeout / options_.heartbeat_interval);
  if (last_indexes_.size() > timeout_ticks + 1) last_indexes_.pop_front();
  if (raft_->leader() != raft::NodeId() && store_->applied_term() == raft_->term()) led_until_ = now;
  read_round_refused_ = false;
  // The question or the answer was lost, though the connection stood. Not sooner: where members are far apart
  // a round takes some heartbeats, and each one given up would have to begin anew.
  barriers_.GiveUpRoundBegunBefore(now - options_.election_timeout);
  proposals_.Expire(now, raft_->leader() != raft::NodeId());
  barriers_.Expire(now);
  lease_desk_.Tick(now);
  member_changes_.Tick(now);
  std::vector<ErrorDone> late_moves;
  std::erase_if(leader_moves_, [&](LeaderMove& move) {
    if (move.deadline > now) return false;
    late_moves.push_back(std::move(move.done));
    return true;
  });
  for (ErrorDone& done : late_moves) done(ClientError::kTimeout);
  if (hand_over_done_ && hand_over_deadline_ <= now) std::exchange(hand_over_done_, nullptr)();
  if (stopped_) return;
  WatchForStalledDisk();
  DriveLessor();
  snapshot_sender_.Tick();
  snapshot_receiver_.Tick();
  if (quarantine_.empty() && lag_.once_in_step()) snapshot_receiver_.TidyUp(store_->applied_index());
  TendIntegrity();
  CutLog();
  PublishAttributes();
  TryToFound();
  TellFounding();
  ReportFounding();
  Reconcile();
  RecordSeen();
  LeaveIfRemoved();
  if (stopped_) return;
  ArmTick();
  Drive();
}

void Node::HandleReady(raft::Ready ready) {
  if (!ready.unreadable.ok()) return Fail(UnreadableEntry(ready.unreadable));
  for (raft::Message& message : ready.messages) OutboxOf(message.to).raft.push_back(std::move(message));
  if (!ready.snapshots_wanted.empty()) SendSnapshots(ready.snapshots_wanted);
  WriteLog(ready);
  if (!ready.committed.empty()) {
    to_apply_.insert(to_apply_.end(), std::make_move_iterator(ready.committed.begin()),
                     std::make_move_iterator(ready.committed.end()));
  }
  for (const raft::ReadState& state : ready.reads) OnReadState(state);
  if (ready.configuration_changed) SetPeers();
  if (ready.leadership_changed) OnLeadershipChanged();
}

void Node::SendSnapshots(const std::vector<raft::NodeId>& wanted) {
  for (const raft::PeerStatus& peer : raft_->peers()) {
    if (std::find(wanted.begin(), wanted.end(), peer.id) == wanted.end()) continue;
    // What it needs next may be in the log and not to be read: a snapshot from before that entry, kept for
    // others, would bring it no further.
    snapshot_sender_.Want(peer.id, peer.next);
  }
}

void Node::WriteLog(raft::Ready& ready) {
  if (ready.hard_state.has_value()) unwritten_hard_state_ = ready.hard_state;
  if (!ready.must_persist && ready.entries.empty()) {
    SendPersisted(std::move(ready.messages_after_persist));
    return;
  }
  LogWriteInFlight in_flight;
  if (!ready.entries.empty()) {
    in_flight.last_entry = LogPosition{ready.entries.back().term, ready.entries.back().index};
    persisted_ = std::min(persisted_, ready.entries.front().index - 1);
  }
  in_flight.messages = std::move(ready.messages_after_persist);
  in_flight.began = loop_.Now();
  in_flight.switches_state = ready.snapshot.has_value();
  log_writes_.push_back(std::move(in_flight));
  storage::LogWrite write;
  if (ready.snapshot.has_value()) write.reset = BeginSwitch(*ready.snapshot);
  write.copy_confirmed = !switching_ && log_.copied_at() > hashes_.copied_at();
  write.hard_state = std::exchange(unwritten_hard_state_, std::nullopt);
  write.entries = std::move(ready.entries);
  const auto snapshot_level = write.reset ? std::optional(installing_->manifest.level) : std::nullopt;
  if (directory_level_.OnWrite(snapshot_level, write.entries)) {
    write.stamp = storage::LevelStamp{directory_level_.level(), options_.build.version};
  }
  log_.Append(std::move(write), [this, alive = alive_](const absl::Status& status) {
    if (*alive && !stopped_) OnLogWritten(status);
  });
}

void Node::OnLogWritten(const absl::Status& status) {
  if (!status.ok()) {
    // After a failed sync nobody knows what is on the disk: going on could acknowledge what is not there.
    Fail(status);
    return;
  }
  LogWriteInFlight written = std::move(log_writes_.front());
  log_writes_.pop_front();
  if (written.last_entry.has_value()) {
    const LogPosition last = *written.last_entry;
    absl::StatusOr<raft::Term> term = log_.TermAt(last.index);
    if (term.ok() && *term == last.term) persisted_ = std::max(persisted_, last.index);
    raft_->Persisted(last.term, last.index);
  }
  if (written.switches_state) FinishSwitch();
  if (stopped_) return;
  SendPersisted(std::move(written.messages));
  ScheduleDrive();
}

void Node::SendPersisted(std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) {
    if (message.to == options_.self) {
      raft_->Step(std::move(message));
      ScheduleDrive();
    } else {
      OutboxOf(message.to).raft.push_back(std::move(message));
    }
  }
}

void Node::SendOutbox() {
  for (auto& [peer, batch] : outbox_) {
    if (batch.empty()) continue;
    WithholdRaise(peer, &batch);
    if (batch.empty()) continue;
    if (!MayExchange(peer)) {
      // Only founding goes to a member that is not recorded; Raft waits until it is.
      const bool had_raft = !batch.raft.empty();
      PeerBatch rest;
      rest.founding = std::move(batch.founding);
      rest.founded = batch.founded;
      batch = std::move(rest);
      if (had_raft) raft_->PeerUnreachable(peer);
      if (batch.empty()) continue;
    }
    PeerBatch sending = std::exchange(batch, PeerBatch());
    const bool had_raft = !sending.raft.empty();
    const std::vector<raft::Payload> forwarded = sending.forward;  // shared, to name what was not sent
    if (net_.Send(peer, std::move(sending))) continue;
    if (had_raft) raft_->PeerUnreachable(peer);
    if (had_raft && peer == raft_->leader()) AbandonReadRound();
    for (const raft::Payload& commands : forwarded)
      RefuseForwarded(options_.self, commands, ClientError::kTooManyRequests);
    // Lease calls and answers: asked again after a while.
  }
}

// --- Leadership ---

void Node::OnLeadershipChanged() {
  const raft::NodeId leader = raft_->leader();
  read_round_refused_ = false;
  // The log may have been replaced from before it on, and the one that stands now may be shorter: commands
  // would wait for an entry that is not there. In a new term of this very leader, too.
  last_proposed_ = raft::LogIndex();
  if (lessor_.leading() && (!is_leader() || lessor_.term() != raft_->term())) lessor_.StepDown();
  if (!is_leader()) RefuseAllForwarded(ClientError::kLeaderChanged);
  if (!is_leader()) snapshot_sender_.Stop("its sender leads no longer");
  if (leader == known_leader_ && raft_->term() == known_leader_term_) return;
  lag_.LeaderChanged(leader != raft::NodeId(), loop_.Now());
  if (leader != raft::NodeId()) {
    failover_timer_.reset();
    ++counted_.leader_changes;
    lease_desk_.ResendAll();
    member_changes_.ResendAll();
  } else if (known_leader_ != raft::NodeId()) {
    leader_lost_at_ = loop_.Now();
  }
  const bool leader_was_known = known_leader_ != raft::NodeId();
  known_leader_ = leader;
  known_leader_term_ = raft_->term();
  if (leader != raft::NodeId() || leader_was_known) observer_.OnLeader(leader, raft_->term());

  std::vector<ErrorDone> moved;
  std::erase_if(leader_moves_, [&](LeaderMove& move) {
    if (move.to != leader) return false;
    moved.push_back(std::move(move.done));
    return true;
  });
  for (ErrorDone& done : moved) done(ClientError::kOk);
  if (hand_over_done_ && !is_leader() && leader != raft::NodeId()) std::exchange(hand_over_done_, nullptr)();
  ScheduleDrive();
}

void Node::WatchForStalledDisk() {
  // A leader whose own sync takes this long, or whose state takes no writes (a full disk), can't do its work:
  // let somebody else lead.
  if (!is_leader() || raft_->transferring()) return;
  const absl::Duration limit = options_.election_timeout / 2;
  const absl::Duration now = loop_.Now();
  const bool state_stalls = engine_refuses_since_ && now - *engine_refuses_since_ >= limit;
  if (!LogStalls(limit) && !state_stalls) return;
  const raft::NodeId successor = BestSuccessor();
  if (successor != raft::NodeId()) raft_->TransferLeadership(successor);
}

// Not where all disks are slow: the next leader would hand over as well, and each change costs time. A write
// may have to wait for the sync before it, and so take up to twice as long as on another disk of the same
// speed. (One that took very long elsewhere had more to wait for than a disk.)
bool Node::LogStalls(absl::Duration limit) {
  const auto oldest = std::find_if(log_writes_.begin(), log_writes_.end(), [](const LogWriteInFlight& write) {
    return write.last_entry.has_value();
  });
  if (oldest == log_writes_.end()) return false;
  const absl::Duration now = loop_.Now();
  if (!oldest->stored_elsewhere && BestSuccessor(oldest->last_entry->index) != raft::NodeId()) {
    oldest->stored_elsewhere = now;
  }
  if (!oldest->stored_elsewhere || now - oldest->began < limit) return false;
  const absl::Duration took = *oldest->stored_elsewhere - oldest->began;
  return now - *oldest->stored_elsewhere >= std::min(took, options_.election_timeout);
}

raft::NodeId Node::BestSuccessor(raft::LogIndex has) const {
  raft::NodeId best;
  std::pair<bool, raft::LogIndex> best_rank;
  for (const raft::PeerStatus& peer : raft_->peers()) {
    if (peer.id == options_.self || peer.learner || !peer.active || !is_up(peer.id)) continue;
    if (peer.match < has) continue;
    if (peer.snapshot) continue;  // it could not lead soon, and this very member gives it its state
    // One that would hand it on at once only if there is no other.
    const std::pair<bool, raft::LogIndex> rank = {!HasCorruptAlarm(peer.id), peer.match};
    if (best != raft::NodeId() && rank <= best_rank) continue;
    best = peer.id;
    best_rank = rank;
  }
  return best;
}

void Node::HandOver(absl::AnyInvocable<void()> done) {
  const raft::NodeId successor = is_leader() ? BestSuccessor() : raft::NodeId();
  if (stopped_ || successor == raft::NodeId()) {
    done();
    return;
  }
  hand_over_done_ = std::move(done);
  hand_over_deadline_ = loop_.Now() + options_.election_timeout;
  raft_->TransferLeadership(successor);
  ScheduleDrive();
}

void Node::MoveLeader(raft::NodeId to, ErrorDone done) {
  if (stopped_) return done(ClientError::kStopped);
  if (!is_leader()) return done(ClientError::kNotLeader);
  const std::vector<raft::NodeId>& voters = raft_->configuration().voters;
  if (std::find(voters.begin(), voters.end(), to) == voters.end())
    return done(ClientError::kBadLeaderTransferee);
  if (to == options_.self) return done(ClientError::kOk);
  if (leader_moves_.size() >= options_.max_waiting) return done(ClientError::kTooManyRequests);
  leader_moves_.push_back({to, loop_.Now() + options_.election_timeout * 3, std::move(done)});
  raft_->TransferLeadership(to);
  ScheduleDrive();
}

absl::Duration Node::TimeWithoutLeader() const {
  // As of the last turn, as `leader_lost_at_` is; the core may have lost the leader since.
  if (known_leader_ != raft::NodeId()) return absl::ZeroDuration();
  // At least a moment: the caller asks whether there is a leader.
  return std::max(loop_.Now() - leader_lost_at_, absl::Nanoseconds(1));
}

bool Node::IsCatchingUp() const {
  const bool has_leader = raft_->leader() != raft::NodeId();
  return (has_leader && !lag_.once_in_step()) || store_->applied_index() == raft::LogIndex();
}

// --- Peers ---

void Node::OnPeerBatch(raft::NodeId from, PeerBatch batch) {
  if (stopped_) return;
  if (!batch.founding.empty()) OnFoundingHeard(from, batch.founding, batch.founded);
  if (!MayExchange(from)) return ScheduleDrive();
  for (raft::Message& message : batch.raft) {
    if (message.from != from || message.to != options_.self) continue;
    peer_starts_.OnMessage(message);
    raft_->Step(std::move(message));
  }
  if (!batch.forward.empty()) OnForwarded(from, batch.forward_term, std::move(batch.forward));
  for (const ForwardRefused& refused : batch.refused) proposals_.Refused(refused.request_id, refused.error);
  for (const LeaseCall& call : batch.lease_calls) {
    AnswerLeaseCall(call, [this, from, alive = alive_](const LeaseAnswer& answer) {
      if (!*alive || stopped_) return;
      OutboxOf(from).lease_answers.push_back(answer);
      ScheduleDrive();
    });
  }
  for (const LeaseAnswer& answer : batch.lease_answers) lease_desk_.OnAnswer(answer);
  for (const SnapshotMessage& message : batch.snapshots) OnSnapshotMessage(from, message);
  if (!batch.state_hashes.empty()) OnStateHashes(from, batch.state_hashes);
  for (const MemberCheck& check : batch.member_checks) {
    OutboxOf(from).member_check_answers.push_back({check.call_id, CheckAtLeader(check.change)});
  }
  for (const MemberCheckAnswer& answer : batch.member_check_answers) OnMemberCheckAnswer(answer);
  for (const PeerQuery& query : batch.queries) OutboxOf(from).query_answers.push_back(queries_.Answer(query));
  for (PeerQueryAnswer& answer : batch.query_answers) queries_.OnAnswer(from, std::move(answer));
  ScheduleDrive();
}

void Node::OnPeerUp(raft::NodeId peer, const PeerStart& shown) {
  peers_met_[peer] = {shown, true, !peer_starts_.Judge(peer, shown).ok()};
  read_round_refused_ = false;
  if (stopped_) return;
  if (!peers_met_[peer].outdated) {
    peer_starts_.OnUp(peer, shown);
    upgrades_.OnBuildSeen(peer, shown.build);
    refused_.erase(peer);
  }
  if (quarantine_.empty()) OutboxOf(peer).state_hashes = hashes_.Newest();
  if (founding_.has_value()) {
    founding_->OnPeerUp(peer, shown.incarnation);
    TellFounding();
  }
  Reconcile();
  RecordSeen();
  ScheduleDrive();
}

void Node::OnPeerDown(raft::NodeId peer) {
  peers_met_[peer].up = false;
  snapshot_sender_.OnPeerDown(peer);
  snapshot_receiver_.OnPeerDown(peer);
  if (stopped_) return;
  queries_.OnPeerDown(peer);
  if (founding_.has_value()) founding_->OnPeerDown(peer);
  raft_->PeerUnreachable(peer);
  if (peer == raft_->leader()) {
    proposals_.FailForwarded(ClientError::kTimeoutConnectionLost);
    lease_desk_.ResendAll();
    member_changes_.ResendAll();
    AbandonReadRound();
    raft_->LeaderUnreachable();
    // The leader's process is most likely dead. The random part keeps the others from splitting the vote.
    CampaignAfter(absl::ZeroDuration(), options_.failover_delay, peer);
  }
  if (hand_over_done_ && BestSuccessor() == raft::NodeId()) std::exchange(hand_over_done_, nullptr)();
  ScheduleDrive();
}

void Node::CampaignAfter(absl::Duration low, absl::Duration high, raft::NodeId lost) {
  const auto range_us = static_cast<uint64_t>(absl::ToInt64Microseconds(high - low));
  const auto random_us = static_cast<int64_t>(random_.Next() % (range_us + 1));
  failover_timer_ = loop_.After(low + absl::Microseconds(random_us), [this, lost] {
    if (raft_->leader() != lost && raft_->leader() != raft::NodeId()) return;  // somebody leads
    if (is_up(lost)) return;                                                   // it was the connection only
    // Never into an election under way: on a slow network or disk none would ever end. Once only the dead
    // have not answered it is none: two have split the votes, or asked before the others had noticed the
    // loss.
    const std::vector<raft::NodeId> awaited = raft_->awaited_votes();
    const bool undecided = std::any_of(awaited.begin(), awaited.end(),
                                       [this](raft::NodeId id) { return id == options_.self || is_up(id); });
    // Nor against whom this member has just voted for: before the vote is on disk and sent, a pre-vote would
    // be granted, and the new leader deposed at once. Waited for once: it may not have won.
    const bool yields = lost != options_.self && is_up(raft_->vote()) &&
                        std::exchange(yielded_in_, raft_->term()) != raft_->term();
    if (raft_->role() != raft::Role::kLeader && !undecided && !yields) raft_->Campaign();
    // Who had not noticed the loss yet has refused; by then it will have.
    CampaignAfter(2 * options_.heartbeat_interval, 4 * options_.heartbeat_interval, raft::NodeId());
    ScheduleDrive();
  });
}

// --- What it is asked ---

KernelStatus Node::GetStatus() const {
  KernelStatus status;
  status.leader = raft_->leader();
  status.is_learner = is_learner();
  status.peers = raft_->peers();
  for (const auto& [peer, met] : peers_met_) {
    if (met.up) status.connected.push_back(peer);
  }
  status.term = raft_->term();
  status.last_index = raft_->last_index();
  status.committed_index = raft_->commit();
  status.applied_index = store_->applied_index();
  status.disk_bytes = store_->disk_bytes();
  status.live_bytes = store_->live_bytes();
  if (status.leader == raft::NodeId()) status.problems.emplace_back(InfoOf(ClientError::kNoLeader).text);
  if (admission_ != nullptr) admission_->Describe(&status);
  return status;
}

}  // namespace cairn::server
