// Whole states: given to others as snapshots, received and switched to, and the log that is cut behind them.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/core/kernel/system_listener.h"
#include "server/core/node/node.h"

namespace cairn::server {
namespace {

// Snapshots asked for by callers at once; each pins files on the disk.
constexpr size_t kMaxSnapshotsForCallers = 4;

}  // namespace

// --- Giving ---

void Node::TakeSnapshot(SnapshotDone done) {
  if (stopped_) return done(absl::UnavailableError("the member stops"));
  if (!quarantine_.empty()) return done(absl::FailedPreconditionError(quarantine_ + ": use another member"));
  if (snapshots_for_callers_ >= kMaxSnapshotsForCallers) {
    return done(absl::ResourceExhaustedError(absl::StrCat("too many snapshots at once (limit ",
                                                          kMaxSnapshotsForCallers, "): wait and try again")));
  }
  ++snapshots_for_callers_;
  keeper_.TakeSnapshot([this, alive = alive_, done = std::move(done)](auto taken) mutable {
    if (*alive) --snapshots_for_callers_;
    if (*alive && absl::IsDataLoss(taken.status())) OnStateDamaged(taken.status());
    done(std::move(taken));
  });
}

void Node::SendSnapshotMessage(raft::NodeId to, SnapshotMessage message) {
  if (message.kind == SnapshotMessage::Kind::kOffer) {
    hashes_.Gives(message.manifest->meta.index, message.manifest->state_hash);
  }
  OutboxOf(to).snapshots.push_back(std::move(message));
  ScheduleDrive();
}

void Node::OnSnapshotSent(raft::NodeId to, raft::LogIndex index) {
  raft_->SnapshotSent(to, index);
  observer_.OnSnapshotSent(to, index);
  ScheduleDrive();
}

// Where nobody can mend it the member goes on, as with a value that cannot be read.
void Node::OnStateDamaged(const absl::Status& damage) { ReportDamage(damage).IgnoreError(); }

void Node::OnSnapshotFailed(raft::NodeId to, const std::string& why) {
  raft_->SnapshotFailed(to);
  observer_.OnSnapshotFailed(to, why);
  ScheduleDrive();
}

// While it is not known who is right, a state that not yet a majority has agreed with is given to nobody.
// What was given before a difference was seen does not count as another vote (StateHashes).
bool Node::MayGive(raft::LogIndex index) const {
  if (log_.FirstIndex() > index + 1 || !quarantine_.empty()) return false;
  return hashes_.verdict() == StateHashes::Verdict::kSound || index <= hashes_.agreed();
}

void Node::OnSnapshotMessage(raft::NodeId from, const SnapshotMessage& message) {
  switch (message.kind) {
    case SnapshotMessage::Kind::kOffer:
      return snapshot_receiver_.OnOffer(from, message);
    case SnapshotMessage::Kind::kPart:
      return snapshot_receiver_.OnPart(from, message);
    case SnapshotMessage::Kind::kEnd:
      snapshot_sender_.OnEnd(from, message);
      return snapshot_receiver_.OnEnd(from, message);
    case SnapshotMessage::Kind::kRequest:
      // Of no snapshot: the member's state has to be replaced; not by one from before `offset`, whose entries
      // may be gone from its log.
      if (message.snapshot_id != 0) return snapshot_sender_.OnRequest(from, message);
      if (is_leader()) snapshot_sender_.Want(from, raft::LogIndex(message.offset));
      return;
  }
}

// --- Receiving ---

// A state holds nothing that is not committed: whoever has its last entry needs what follows, nothing else.
// It need not know yet that this entry is committed, and may not hear of it before the sender goes on.
bool Node::HasAllOf(const raft::SnapshotMeta& meta) const {
  if (meta.index <= raft_->commit()) return true;
  const absl::StatusOr<raft::Term> term = log_.TermAt(meta.index);
  return term.ok() && *term == meta.term;
}

absl::Status Node::JudgeSnapshot(raft::NodeId from, const storage::SnapshotManifest& manifest) {
  if (from != raft_->leader())
    return absl::FailedPreconditionError("it comes from a member that does not lead");
  if (manifest.cluster_id != options_.cluster_id)
    return absl::FailedPreconditionError("it is of another cluster");
  if (quarantine_.empty() && HasAllOf(manifest.meta)) {
    return absl::AlreadyExistsError(
        absl::StrCat("this member has everything up to ", manifest.meta.index.value(), " in its log"));
  }
  observer_.OnSnapshotOffered(from, manifest);
  return absl::OkStatus();
}

absl::Status Node::InstallSnapshot(const storage::SnapshotManifest& manifest, const std::string& directory) {
  if (stopped_) return absl::UnavailableError("the member stops");
  if (!raft_->RestoreSnapshot(manifest.meta, /*force=*/!quarantine_.empty())) {
    if (!quarantine_.empty() || !HasAllOf(manifest.meta)) {
      return absl::FailedPreconditionError("this member may not go back to it");
    }
    return absl::AlreadyExistsError("the log has all of it by now");
  }
  installing_ = Installing{manifest, directory};
  ScheduleDrive();
  return absl::OkStatus();
}

void Node::OnSnapshotGivenUp(raft::NodeId from, const std::string& why) {
  rebuild_from_.reset();
  observer_.OnSnapshotGivenUp(from, why);
}

storage::LogReset Node::BeginSwitch(const raft::SnapshotMeta& meta) {
  CAIRN_CHECK(installing_.has_value() && installing_->manifest.meta.index == meta.index)
      << "a snapshot of index " << meta.index << " that nobody brought";
  switching_ = true;
  // What was handed out for applying before it is in the snapshot, too.
  to_apply_.clear();
  outcome_ = storage::Outcome();
  engine_retry_timer_.reset();
  engine_refuses_ = false;
  EndStall();
  return {meta.index, meta.term, installing_->directory, /*copied=*/true};
}

void Node::FinishSwitch() {
  ++counted_.snapshots_installed;
  const Installing installed = *std::exchange(installing_, std::nullopt);
  const storage::SnapshotManifest& manifest = installed.manifest;
  persisted_ = std::max(persisted_, manifest.meta.index);
  if (lessor_.leading()) lessor_.StepDown();

  // Nothing may refer to the former store when it goes.
  reads_.LetGo();
  for (SystemListener* listener : system_listeners_) listener->OnStateLeaving();
  keeper_.Switch();
  store_ = &keeper_.store();
  switching_ = false;
  if (store_->applied_index() != manifest.meta.index || store_->state_hash() != manifest.state_hash) {
    return Fail(absl::DataLossError(absl::StrCat("the snapshot of index ", manifest.meta.index.value(),
                                                 " is not the state that it promised")));
  }
  AttachStore();
  lag_.StateReplaced(loop_.Now());
  newest_applied_term_ = store_->applied_term();
  hashes_.StateReplaced(snapshot_receiver_.progress().from, manifest.meta.index, manifest.state_hash);
  watches_->OnStoreReplaced(*store_);
  for (SystemListener* listener : system_listeners_) listener->OnStateReplaced(*store_);
  MembersChanged();
  member_changes_.OnConfiguration(store_->configuration());
  // Those of them that the snapshot covers will not be seen to be applied.
  proposals_.FailSent(ClientError::kTimeout);
  reads_.Use(*store_);
  AnswerPhysicalCompactions();
  ReleaseReads();
  if (!quarantine_.empty()) EndQuarantine();
  observer_.OnStateReplaced(manifest);
  if (stopped_) return;
  snapshot_receiver_.Installed();
  RunStoreBackground();
  ScheduleDrive();
}

void Node::AttachStore() {
  store_->SetIsAwaited([this](uint64_t request_id) { return proposals_.IsAwaited(request_id); });
  store_->SetOnDamage([this, alive = alive_] {
    // Not now: it may end all that goes on.
    loop_.Post([this, alive] {
      if (*alive) OnDamagedRead();
    });
  });
  store_->SetOnPhysicallyCompacted([this, alive = alive_] {
    if (*alive && !stopped_) AnswerPhysicalCompactions();
  });
  store_->SetOnBackgroundWork([this, alive = alive_] {
    if (*alive && !stopped_) RunStoreBackground();
  });
}

// --- The log behind the state ---

void Node::CutLog() {
  // The log has to reach back to a state that is about to take over.
  if (switching_ || installing_.has_value()) return;
  LogCutter::View view;
  view.first = log_.FirstIndex();
  view.last = log_.LastIndex();
  view.flushed = std::min(store_->flushed_index(), persisted_);
  view.log_bytes = log_.kept_bytes();
  view.held = snapshot_sender_.kept_index();
  // To be rebuilt from a snapshot, the entries behind it must be here. No more than these, for it may take
  // long: a log that only grows ends in the alarm NOSPACE, which stops everybody's writes.
  if (rebuild_from_) view.held = std::min(view.held.value_or(*rebuild_from_), *rebuild_from_);
  for (const raft::PeerStatus& peer : raft_->peers()) {
    if (peer.id == options_.self || !peer.active || peer.snapshot) continue;
    view.held = std::min(view.held.value_or(peer.match), peer.match);
  }
  // Whoever needs it gets a snapshot. Not only the damaged entry: a block of the disk is lost as a whole.
  if (log_damaged_ >= view.first && view.flushed >= log_damaged_) return log_.Cut(log_damaged_);
  if (log_damaged_ >= view.first && store_->applied_index() >= log_damaged_) store_->Flush();
  if (const std::optional<raft::LogIndex> last = log_cutter_.Cut(view)) log_.Cut(*last);
}

void Node::CheckLog(raft::LogIndex from, size_t bytes,
                    absl::AnyInvocable<void(storage::CheckedEntries)> done) {
  log_.CheckEntries(from, std::min(raft_->commit(), persisted_) + 1, bytes,
                    [this, alive = alive_, done = std::move(done)](storage::CheckedEntries found) mutable {
                      if (!*alive) return;
                      if (!found.status.ok()) log_damaged_ = log_.LastIndex();
                      done(std::move(found));
                    });
}

}  // namespace cairn::server
