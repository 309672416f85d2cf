// Integrity: members compare the hash chains of their states. One in the minority serves nothing until its
// state has been replaced by the leader's; where no majority agrees, nobody takes writes.
//
// - A member may serve wrong answers for up to kHashInterval entries before a comparison finds the
//   difference. Those answers are not retracted.
// - A quarantined member still votes, stores entries and acknowledges them, because that needs only the log.
// - Quarantine survives a restart through the replicated CORRUPT alarm. Raising that alarm by hand therefore
//   rebuilds the member. A member that dies before its alarm commits is found again at the next comparison.
// - If all voters have the alarm, there is no source for a rebuild, and an operator must decide.
// - With two voters, the cluster stalls until the damaged member is rebuilt.
// - A rebuild keeps the log. Replaying entries that are no longer in memory blocks the core loop on the disk,
//   which is acceptable because the member serves nothing.
#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"
#include "server/core/kernel/integrity_status.h"
#include "server/core/kernel/system_listener.h"
#include "server/core/node/node.h"

namespace cairn::server {
namespace {

// Voters that differ while others are not heard: for so long the others may still decide it.
constexpr absl::Duration kDisputeLimit = absl::Seconds(5);

}  // namespace

void Node::TendIntegrity() {
  hashes_.SetVoters(raft_->configuration().voters);
  std::vector<StateHash> reports = hashes_.TakeUnsent();
  const absl::Duration now = loop_.Now();
  // Nothing says which reports were lost, and when writes have stopped no later ones come.
  if (hashes_.unsettled() && now - hashes_repeated_at_ >= options_.election_timeout) {
    hashes_repeated_at_ = now;
    reports = hashes_.Newest();
  }
  if (!reports.empty() && quarantine_.empty()) {
    for (const auto& [peer, met] : peers_met_) {
      if (!met.up) continue;
      std::vector<StateHash>& outbox = OutboxOf(peer).state_hashes;
      outbox.insert(outbox.end(), reports.begin(), reports.end());
    }
  }
  JudgeStates();
  if (store_->level() < options_.build.newest_level && StatesDiffer()) upgrades_.OnStatesDiffer();
  if (!quarantine_.empty()) SeekRebuild();
  TendCorruptAlarm();
}

void Node::OnStateHashes(raft::NodeId from, std::span<const StateHash> reports) {
  // Before the first tick of this process, too.
  hashes_.SetVoters(raft_->configuration().voters);
  hashes_.Report(from, reports);
}

void Node::JudgeStates() {
  const StateHashes::Verdict verdict = hashes_.verdict();
  if (verdict == StateHashes::Verdict::kMinority && quarantine_.empty()) {
    ++times_in_minority_;
    std::string why = absl::StrCat("the state of this member differs from the majority's (seen at index ",
                                   hashes_.differs_at().value(), ")");
    if (const std::optional<std::string> other = BuildToGoBackTo()) {
      absl::StrAppend(&why, " again after a rebuild. This member runs build ", options_.build.version,
                      " and the majority runs build ", *other,
                      ", so another rebuild would not help: go back to build ", *other,
                      " on this member, and report the bug");
    }
    Quarantine(std::move(why));
  }
  const absl::Duration now = loop_.Now();
  if (verdict != StateHashes::Verdict::kDisputed) disputed_since_.reset();
  if (verdict == StateHashes::Verdict::kDisputed && !disputed_since_) disputed_since_ = now;
  const bool undecided = disputed_since_ && now - *disputed_since_ > kDisputeLimit;
  if (undecided) CompareAnew();
  const bool stop = verdict == StateHashes::Verdict::kNoMajority || undecided;
  if (stop == writes_stopped_) return;
  writes_stopped_ = stop;
  if (stop) {
    observer_.OnWritesStopped(absl::StrCat(
        "the members' states differ (seen at index ", hashes_.differs_at().value(), ") and no majority ",
        undecided ? "is there to decide: start the members that are down" : "agrees"));
  } else {
    observer_.OnWritesResumed();
  }
}

// Members that are there but were past the index in question when they started never computed its hash, and
// with writes stopped no other index comes. A term that begins is compared.
void Node::CompareAnew() {
  const std::vector<raft::NodeId>& voters = raft_->configuration().voters;
  const bool all_up = std::all_of(voters.begin(), voters.end(),
                                  [this](raft::NodeId id) { return id == options_.self || is_up(id); });
  const absl::Duration now = loop_.Now();
  if (!is_leader() || !all_up || raft_->transferring() || now - compared_anew_at_ < kDisputeLimit) return;
  const raft::NodeId successor = BestSuccessor();
  if (successor == raft::NodeId()) return;
  compared_anew_at_ = now;
  raft_->TransferLeadership(successor);
}

void Node::Quarantine(std::string why) {
  quarantine_ = std::move(why);
  rebuilt_ = false;
  rebuild_asked_at_ = loop_.Now() - options_.election_timeout;
  observer_.OnQuarantined(quarantine_);
  snapshot_sender_.Stop("this member's own state is not sound");
  if (lessor_.leading()) lessor_.StepDown();
  const std::string_view out_of_service = InfoOf(ClientError::kCorrupt).text;
  watches_->SetOutOfService(std::string(out_of_service));
  for (SystemListener* listener : system_listeners_) listener->SetOutOfService(out_of_service);
  RefuseAllForwarded(ClientError::kNoLeader);
  // What has been sent may well come to be applied, by the others and by this member's next state.
  proposals_.FailSent(ClientError::kTimeout);
  proposals_.FailAll(ClientError::kCorrupt);
  barriers_.FailAll(ClientError::kCorrupt);
  reads_.FailAll(ClientError::kCorrupt);
  lease_desk_.FailAll(ClientError::kCorrupt);
  ScheduleDrive();
}

void Node::EndQuarantine() {
  quarantine_.clear();
  rebuild_from_.reset();
  rebuilt_ = true;
  watches_->SetOutOfService("");
  for (SystemListener* listener : system_listeners_) listener->SetOutOfService({});
  observer_.OnRebuilt();
}

std::optional<std::string> Node::BuildToGoBackTo() const {
  if (times_in_minority_ < 2 || hashes_.verdict() != StateHashes::Verdict::kMinority) return std::nullopt;
  return upgrades_.OtherMajorityBuild(raft_->configuration().voters);
}

void Node::SeekRebuild() {
  if (is_leader()) {
    const raft::NodeId successor = BestSuccessor();
    if (successor != raft::NodeId() && !raft_->transferring()) raft_->TransferLeadership(successor);
    return;
  }
  const raft::NodeId leader = raft_->leader();
  const absl::Duration now = loop_.Now();
  if (leader == raft::NodeId() || !is_up(leader) || snapshot_receiver_.active() || switching_) return;
  if (now - rebuild_asked_at_ < options_.election_timeout || BuildToGoBackTo().has_value()) return;
  rebuild_asked_at_ = now;
  const raft::LogIndex applied = store_->applied_index();
  if (!rebuild_from_) rebuild_from_ = applied;  // else what comes may still answer the first question
  SnapshotMessage request;
  request.kind = SnapshotMessage::Kind::kRequest;
  request.offset = applied.value();
  SendSnapshotMessage(leader, std::move(request));
}

// One member at a time: were two of three to stop serving, so would the cluster.
absl::Status Node::ReportDamage(const absl::Status& damage) {
  if (!quarantine_.empty()) return absl::OkStatus();
  if (stopped_ || switching_) return absl::FailedPreconditionError("its state is about to be another");
  if (!OthersVote()) {
    return absl::FailedPreconditionError(
        "no other member votes, so nobody has a copy: restore a backup made before, or copy the "
        "keys that can still be read to another cluster");
  }
  // Without one this member may be the last that answers.
  const raft::NodeId giver = is_leader() ? BestSuccessor() : raft_->leader();
  if (!is_up(giver)) {
    return absl::FailedPreconditionError(
        "no other member is there to lead and to give it its state: start the others and let them catch up, "
        "or restore a backup");
  }
  for (raft::NodeId voter : raft_->configuration().voters) {
    if (voter == options_.self || !HasCorruptAlarm(voter)) continue;
    // That one gets the leader's state, and would refuse this one.
    if (is_leader() && !HasCorruptAlarm(giver)) {
      raft_->TransferLeadership(giver);
      ScheduleDrive();
    }
    return absl::FailedPreconditionError(absl::StrCat("member ", FormatId(voter.value()),
                                                      " is being rebuilt itself: this one waits for that"));
  }
  Quarantine(absl::StrCat("what it has stored is damaged: ", std::string(damage.message())));
  return absl::OkStatus();
}

bool Node::OthersVote() const {
  const std::vector<raft::NodeId>& voters = raft_->configuration().voters;
  return std::any_of(voters.begin(), voters.end(), [this](raft::NodeId id) { return id != options_.self; });
}

// Where nobody can mend it the member goes on: who asks for the value is told, and the daily scan says why.
void Node::OnDamagedRead() {
  ReportDamage(absl::DataLossError("a value that was asked for cannot be read")).IgnoreError();
}

// The process need not end, nor would a start help: it would come to the same entry, and find the same. The
// log is sound, so this member goes on to vote and to store entries.
void Node::AwaitAnotherState(const absl::Status& damage) {
  if (!OthersVote()) {
    return Fail(absl::DataLossError(
        absl::StrCat(damage.message(),
                     ". No other member votes, so nobody has a copy: start this member again; if it ends "
                     "so once more, restore a backup")));
  }
  engine_refuses_ = true;
  if (quarantine_.empty()) Quarantine(absl::StrCat("what it has stored is damaged: ", damage.message()));
}

bool Node::HasCorruptAlarm(raft::NodeId member) const { return IsInQuarantine(*store_, member); }

void Node::StayInQuarantine() {
  if (!quarantine_.empty() || rebuilt_ || !HasCorruptAlarm(options_.self)) return;
  // Only while there is somebody to be rebuilt from; else an operator has to say what is right.
  const std::vector<raft::NodeId>& voters = raft_->configuration().voters;
  if (std::all_of(voters.begin(), voters.end(), [this](raft::NodeId id) { return HasCorruptAlarm(id); }))
    return;
  Quarantine("the alarm CORRUPT stands for this member");
}

// Raised while this member is in quarantine, cleared when it has been rebuilt: also if its new state does not
// have the alarm, for that may be among the entries that follow, and is no reason to be rebuilt once more.
void Node::TendCorruptAlarm() {
  StayInQuarantine();
  const bool want = !quarantine_.empty();
  const bool settled = want ? HasCorruptAlarm(options_.self) : !rebuilt_;
  if (settled || alarm_proposed_ || raft_->leader() == raft::NodeId()) return;
  internal::Command command;
  internal::AlarmChange* change = command.mutable_alarm_change();
  change->set_clear(!want);
  change->set_member_id(options_.self.value());
  change->set_type(etcdserverpb::CORRUPT);
  alarm_proposed_ = true;
  // Past the gate of Propose: it is about the quarantine.
  proposals_.Add(
      command,
      [this, alive = alive_, want](const storage::Result& result) {
        if (!*alive) return;
        alarm_proposed_ = false;
        if (!want && result.error == ClientError::kOk) rebuilt_ = false;
      },
      loop_.Now());
  ScheduleDrive();
}

ClientError Node::IntegrityError() const {
  return quarantine_.empty() ? ClientError::kOk : ClientError::kCorrupt;
}

// With writes stopped members may still be removed or replaced: that is how it is mended. And whoever is in
// quarantine must be able to say so, though the leader is, too: else two that are could hand leadership to
// each other for ever.
bool Node::MayWrite(const internal::Command& command) const {
  if (!quarantine_.empty()) return command.has_alarm_change();
  if (!writes_stopped_) return true;
  switch (command.request_case()) {
    case internal::Command::kMemberAttributes:
    case internal::Command::kMemberChange:
    case internal::Command::kAlarmChange:
      return true;
    default:
      return false;
  }
}

bool Node::MayWrite(const raft::Payload& forwarded) const {
  if (quarantine_.empty() && !writes_stopped_) return true;
  internal::CommandBatch batch;
  return batch.ParseFromString(*forwarded) &&
         std::all_of(batch.commands().begin(), batch.commands().end(),
                     [this](const internal::Command& command) { return MayWrite(command); });
}

IntegrityStatus Node::GetIntegrity() const {
  IntegrityStatus status;
  status.applied_index = store_->applied_index();
  status.state_hash = store_->state_hash();
  status.agreed_index = hashes_.agreed();
  status.quarantine = quarantine_;
  status.differences = times_in_minority_;
  status.writes_stopped = writes_stopped_;
  status.diverged = hashes_.diverged();
  const SnapshotReceiver::Progress progress = snapshot_receiver_.progress();
  status.snapshot_from = progress.from;
  status.snapshot_received_bytes = progress.received_bytes;
  status.snapshot_total_bytes = progress.total_bytes;
  if (admission_ != nullptr) admission_->Describe(&status);
  return status;
}

}  // namespace cairn::server
