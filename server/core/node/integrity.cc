#include "server/core/node/integrity.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

// The time for which absent voters may still decide a dispute before writes stop. Reports are repeated once
// in an election timeout.
absl::Duration DisputeLimit(const NodeOptions& options) {
  return std::max(absl::Seconds(5), 2 * options.election_timeout);
}

}  // namespace

Integrity::Integrity(NodeContext& context, Peers& peers, const LogWriter& log_writer, Leadership& leadership,
                     CommandQueue& commands, UpgradeTracker& upgrades, std::function<void()> on_quarantine)
    : NodePart(context),
      peers_(peers),
      log_writer_(log_writer),
      leadership_(leadership),
      commands_(commands),
      upgrades_(upgrades),
      on_quarantine_(std::move(on_quarantine)) {}

void Integrity::CompareStates() {
  hashes_.SetVoters(voters());
  std::vector<StateHash> reports = hashes_.TakeUnsent();
  const absl::Duration now = loop_.Now();
  // Reports can be lost, and no new ones follow while writes are stopped.
  if (hashes_.unsettled() && now - hashes_repeated_at_ >= options_.election_timeout) {
    hashes_repeated_at_ = now;
    reports = hashes_.Newest();
  }
  if (!reports.empty() && !quarantined()) {
    for (const raft::NodeId peer : peers_.Connected()) {
      std::ranges::copy(reports, std::back_inserter(peers_.OutboxOf(peer).state_hashes));
    }
  }
  JudgeStates();
  if (store().level() < options_.build.newest_level && StatesDiffer()) upgrades_.OnStatesDiffer();
}

void Integrity::OnPeerUp(raft::NodeId peer) {
  if (!quarantined()) peers_.OutboxOf(peer).state_hashes = hashes_.Newest();
}

void Integrity::OnHashes(raft::NodeId from, std::span<const StateHash> reports) {
  hashes_.SetVoters(voters());  // Reports can arrive before the first tick.
  hashes_.Report(from, reports);
}

void Integrity::JudgeStates() {
  const StateHashes::Verdict verdict = hashes_.verdict();
  if (verdict == StateHashes::Verdict::kMinority && !quarantined()) {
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
  const bool undecided = disputed_since_ && now - *disputed_since_ > DisputeLimit(options_);
  if (undecided) ForceComparison();
  const bool stop = verdict == StateHashes::Verdict::kNoMajority || undecided;
  if (stop == writes_stopped_) return;
  writes_stopped_ = stop;
  UpdateGate();
  if (stop) {
    observer_.OnWritesStopped(absl::StrCat(
        "the members' states differ (seen at index ", hashes_.differs_at().value(), ") and no majority ",
        undecided ? "is there to decide: start the members that are down" : "agrees"));
  } else {
    observer_.OnWritesResumed();
  }
}

// A member that started after the disputed index has no hash for it. All members compare the first entry of
// a term, so the leader starts a new term.
void Integrity::ForceComparison() {
  const bool all_up =
      std::ranges::all_of(voters(), [this](raft::NodeId id) { return peers_.IsSelfOrUp(id); });
  const absl::Duration now = loop_.Now();
  if (!all_up || raft_.transferring() || now - comparison_forced_at_ < DisputeLimit(options_)) return;
  if (leadership_.Resign()) comparison_forced_at_ = now;
}

void Integrity::Quarantine(std::string why) {
  quarantine_ = std::move(why);
  rebuilt_ = false;
  UpdateGate();
  on_quarantine_();
}

void Integrity::EndQuarantine() {
  quarantine_.clear();
  rebuilt_ = true;
  UpdateGate();
}

void Integrity::UpdateGate() {
  using enum CommandQueue::Gate;
  commands_.SetGate(quarantined() ? kQuarantined : writes_stopped_ ? kWritesStopped : kOpen);
}

std::optional<std::string> Integrity::BuildToGoBackTo() const {
  if (times_in_minority_ < 2 || hashes_.verdict() != StateHashes::Verdict::kMinority) return std::nullopt;
  return upgrades_.OtherMajorityBuild(voters());
}

absl::Status Integrity::ReportDamage(const absl::Status& damage) {
  if (quarantined()) return absl::OkStatus();
  if (context_.stopped || log_writer_.switching())
    return absl::FailedPreconditionError("its state is about to be another");
  if (!OthersVote()) {
    return absl::FailedPreconditionError(
        "no other member votes, so nobody has a copy: restore a backup made before, or copy the "
        "keys that can still be read to another cluster");
  }
  // Without a source for the rebuild, this member may be the last one that answers.
  const raft::NodeId giver = is_leader() ? peers_.BestSuccessor() : raft_.leader();
  if (!peers_.IsUp(giver)) {
    return absl::FailedPreconditionError(
        "no other member is there to lead and to give it its state: start the others and let them catch up, "
        "or restore a backup");
  }
  // Only one member is rebuilt at a time, because the cluster needs the others.
  for (const raft::NodeId voter : voters()) {
    if (voter == self() || !HasAlarm(voter)) continue;
    // The other member needs the leader's state, so a damaged member must not lead.
    if (is_leader() && !HasAlarm(giver)) {
      raft_.TransferLeadership(giver);
      context_.ScheduleDrive();
    }
    return absl::FailedPreconditionError(absl::StrCat("member ", FormatId(voter.value()),
                                                      " is being rebuilt itself: this one waits for that"));
  }
  Quarantine(absl::StrCat("what it has stored is damaged: ", std::string(damage.message())));
  return absl::OkStatus();
}

bool Integrity::OthersVote() const {
  return std::ranges::any_of(voters(), [this](raft::NodeId id) { return id != self(); });
}

void Integrity::OnDamagedRead() {
  ReportDamage(absl::DataLossError("a value that was asked for cannot be read")).IgnoreError();
}

void Integrity::OnDamagedApply(const absl::Status& damage) {
  if (!OthersVote()) {
    return context_.Fail(absl::DataLossError(
        absl::StrCat(damage.message(),
                     ". No other member votes, so nobody has a copy: start this member again; if it ends "
                     "so once more, restore a backup")));
  }
  if (!quarantined()) Quarantine(absl::StrCat("what it has stored is damaged: ", damage.message()));
}

void Integrity::ObeyAlarm() {
  if (quarantined() || rebuilt_ || !HasAlarm(self())) return;
  if (std::ranges::all_of(voters(), [this](raft::NodeId id) { return HasAlarm(id); })) return;
  Quarantine("the alarm CORRUPT stands for this member");
}

// A rebuilt member clears its alarm even if its new state lacks the alarm, because later entries may set it.
void Integrity::TendAlarm() {
  ObeyAlarm();
  const bool raise = quarantined();
  const bool settled = raise ? HasAlarm(self()) : !rebuilt_;
  if (settled || alarm_proposed_ || !raft_.leader()) return;
  internal::Command command;
  internal::AlarmChange* change = command.mutable_alarm_change();
  change->set_clear(!raise);
  change->set_member_id(self().value());
  change->set_type(etcdserverpb::CORRUPT);
  alarm_proposed_ = true;
  commands_.ProposeRepair(std::move(command),
                          context_.lifetime.Guard([this, raise](const storage::Result& result) {
                            alarm_proposed_ = false;
                            if (!raise && result.error == ClientError::kOk) rebuilt_ = false;
                          }));
}

bool Integrity::StatesDiffer() const {
  const auto is_corrupt = [](const auto& alarm) { return alarm.alarm() == etcdserverpb::CORRUPT; };
  return quarantined() || hashes_.verdict() != StateHashes::Verdict::kSound || !hashes_.diverged().empty() ||
         std::ranges::any_of(store().Alarms(), is_corrupt);
}

IntegrityStatus Integrity::GetStatus() const {
  IntegrityStatus status;
  status.applied_index = store().applied_index();
  status.state_hash = store().state_hash();
  status.agreed_index = hashes_.agreed();
  status.quarantine = quarantine_;
  status.differences = times_in_minority_;
  status.writes_stopped = writes_stopped_;
  status.diverged = hashes_.diverged();
  return status;
}

}  // namespace cairn::server
