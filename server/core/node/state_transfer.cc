#include "server/core/node/state_transfer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

// Each backup in progress pins files on the disk.
constexpr size_t kMaxBackups = 4;

}  // namespace

void StateTransfer::Tick(bool in_step) {
  sender_.Tick();
  receiver_.Tick();
  if (in_step && !integrity_.quarantined()) receiver_.TidyUp(store().applied_index());
}

void StateTransfer::OnMessage(raft::NodeId from, const SnapshotMessage& message) {
  switch (message.kind) {
    case SnapshotMessage::Kind::kOffer:
      return receiver_.OnOffer(from, message);
    case SnapshotMessage::Kind::kPart:
      return receiver_.OnPart(from, message);
    case SnapshotMessage::Kind::kEnd:
      sender_.OnEnd(from, message);
      return receiver_.OnEnd(from, message);
    case SnapshotMessage::Kind::kRequest:
      // A request without a snapshot asks for a rebuild. The peer may have cut its log up to `offset`.
      if (message.snapshot_id != 0) return sender_.OnRequest(from, message);
      if (is_leader()) sender_.Want(from, raft::LogIndex(message.offset));
      return;
  }
}

void StateTransfer::OnPeerDown(raft::NodeId peer) {
  sender_.OnPeerDown(peer);
  receiver_.OnPeerDown(peer);
}

void StateTransfer::AddTo(KernelStats* stats) const {
  stats->snapshots_sent = sender_.sent();
  stats->snapshots_installed = switches_;
  stats->snapshot_bytes_sent = sender_.bytes_sent();
  stats->snapshot_bytes_received = receiver_.bytes_received();
}

// --- Giving ---

void StateTransfer::TakeSnapshot(Kernel::SnapshotDone done) {
  if (context_.stopped) return done(absl::UnavailableError("the member stops"));
  if (integrity_.quarantined())
    return done(absl::FailedPreconditionError(integrity_.quarantine() + ": use another member"));
  if (backups_ >= kMaxBackups) {
    return done(absl::ResourceExhaustedError(
        absl::StrCat("too many snapshots at once (limit ", kMaxBackups, "): wait and try again")));
  }
  ++backups_;
  auto on_taken = context_.lifetime.Guard([this](const absl::Status& status) {
    --backups_;
    if (absl::IsDataLoss(status)) OnStateDamaged(status);
  });
  context_.keeper.TakeSnapshot([on_taken, done = std::move(done)](auto taken) mutable {
    on_taken(taken.status());
    done(std::move(taken));
  });
}

void StateTransfer::SendTo(const std::vector<raft::NodeId>& wanted) {
  for (const raft::PeerStatus& peer : raft_.peers()) {
    // The peer's next entry may be unreadable, so an older snapshot would not help.
    if (std::ranges::count(wanted, peer.id) > 0) sender_.Want(peer.id, peer.next);
  }
}

void StateTransfer::SendSnapshotMessage(raft::NodeId to, SnapshotMessage message) {
  if (message.kind == SnapshotMessage::Kind::kOffer) {
    integrity_.hashes().Gives(message.manifest->meta.index, message.manifest->state_hash);
  }
  peers_.OutboxOf(to).snapshots.push_back(std::move(message));
  context_.ScheduleDrive();
}

void StateTransfer::OnSnapshotSent(raft::NodeId to, raft::LogIndex index) {
  raft_.SnapshotSent(to, index);
  observer_.OnSnapshotSent(to, index);
  context_.ScheduleDrive();
}

void StateTransfer::OnSnapshotFailed(raft::NodeId to, const std::string& why) {
  raft_.SnapshotFailed(to);
  observer_.OnSnapshotFailed(to, why);
  context_.ScheduleDrive();
}

// During a dispute, only a state that a majority has confirmed may be given away.
bool StateTransfer::MayGive(raft::LogIndex index) const {
  if (log_.FirstIndex() > index + 1 || integrity_.quarantined()) return false;
  return integrity_.hashes().verdict() == StateHashes::Verdict::kSound ||
         index <= integrity_.hashes().agreed();
}

// --- Receiving ---

void StateTransfer::OnQuarantined() {
  rebuild_asked_at_ = loop_.Now() - options_.election_timeout;
  observer_.OnQuarantined(integrity_.quarantine());
  sender_.Stop("this member's own state is not sound");
}

void StateTransfer::AskForRebuild() {
  const absl::Duration now = loop_.Now();
  if (!peers_.IsUp(raft_.leader()) || receiver_.active() || log_writer_.switching()) return;
  if (now - rebuild_asked_at_ < options_.election_timeout || !integrity_.RebuildHelps()) return;
  rebuild_asked_at_ = now;
  const raft::LogIndex applied = store().applied_index();
  if (!rebuild_from_) rebuild_from_ = applied;  // The answer to an earlier request may still come.
  SendSnapshotMessage(raft_.leader(), {.kind = SnapshotMessage::Kind::kRequest, .offset = applied.value()});
}

// A snapshot holds only committed entries. A member with its last entry needs no snapshot, even if the member
// has not heard of the commit yet.
bool StateTransfer::HasAllOf(const raft::SnapshotMeta& meta) const {
  if (meta.index <= raft_.commit()) return true;
  const absl::StatusOr<raft::Term> term = log_.TermAt(meta.index);
  return term.ok() && *term == meta.term;
}

absl::Status StateTransfer::JudgeSnapshot(raft::NodeId from, const storage::SnapshotManifest& manifest) {
  if (from != raft_.leader())
    return absl::FailedPreconditionError("it comes from a member that does not lead");
  if (manifest.cluster_id != options_.cluster_id)
    return absl::FailedPreconditionError("it is of another cluster");
  if (!integrity_.quarantined() && HasAllOf(manifest.meta)) {
    return absl::AlreadyExistsError(
        absl::StrCat("this member has everything up to ", manifest.meta.index.value(), " in its log"));
  }
  observer_.OnSnapshotOffered(from, manifest);
  return absl::OkStatus();
}

// An observer keeps serving if its memory allows that, because its clients may reach no other member.
std::shared_ptr<void> StateTransfer::FreeMemoryFor(const storage::SnapshotManifest& manifest) {
  constexpr uint64_t kMostIndexBytesPerStoredByte = 3;
  if (context_.stopped || !context_.has_index) return nullptr;
  const uint64_t index = store().sizes().index_bytes;
  const bool is_large = index > options_.max_doubled_index_bytes && store().configuration().IsVoter(self());
  const bool is_in_the_way =
      admission() != nullptr && index > options_.max_doubled_index_bytes / 32 &&
      admission()->SpareMemory() < kMostIndexBytesPerStoredByte * manifest.total_bytes();
  return is_large || is_in_the_way ? drop_index_() : nullptr;
}

absl::Status StateTransfer::InstallSnapshot(const storage::SnapshotManifest& manifest,
                                            const std::string& directory) {
  if (context_.stopped) return absl::UnavailableError("the member stops");
  if (!raft_.RestoreSnapshot(manifest.meta, /*force=*/integrity_.quarantined())) {
    if (integrity_.quarantined() || !HasAllOf(manifest.meta)) {
      return absl::FailedPreconditionError("this member may not go back to it");
    }
    return absl::AlreadyExistsError("the log has all of it by now");
  }
  received_ = ReceivedState{manifest, directory};
  applier_.Pause();
  context_.ScheduleDrive();
  return absl::OkStatus();
}

void StateTransfer::OnSnapshotGivenUp(raft::NodeId from, const std::string& why) {
  rebuild_from_.reset();
  observer_.OnSnapshotGivenUp(from, why);
  if (!context_.has_index) observer_.OnMustReopen();
}

absl::StatusOr<storage::SnapshotManifest> StateTransfer::SwitchState() {
  if (!received_.has_value()) return absl::InternalError("the log names a state that was not received");
  storage::SnapshotManifest manifest = std::move(received_->manifest);
  received_.reset();
  rebuild_from_.reset();
  ++switches_;
  context_.keeper.Switch();
  if (store().applied_index() != manifest.meta.index || store().state_hash() != manifest.state_hash) {
    return absl::DataLossError(absl::StrCat("the snapshot of index ", manifest.meta.index.value(),
                                            " is not the state that it promised"));
  }
  integrity_.hashes().StateReplaced(receiver_.progress().from, manifest.meta.index, manifest.state_hash);
  applier_.Resume();
  return manifest;
}

// --- The log behind the state ---

void StateTransfer::CutLog(std::optional<uint64_t> spare_bytes) {
  if (spare_bytes == 0U) sender_.ReleaseOldFiles();
  if (received_.has_value()) return;  // The log must reach back to the received state.
  LogExtent view;
  view.first = log_.FirstIndex();
  view.last = log_.LastIndex();
  view.flushed = std::min(store().flushed_index(), log_writer_.persisted());
  view.log_bytes = log_.kept_bytes();
  view.held = sender_.kept_index();
  // A rebuild needs the entries after its snapshot. Older ones are still cut, because a rebuild can take
  // long.
  if (rebuild_from_) view.held = std::min(view.held.value_or(*rebuild_from_), *rebuild_from_);
  if (const std::optional<raft::LogIndex> read = feed_.read_by_all())
    view.held = std::min(view.held.value_or(*read), *read);
  for (const raft::PeerStatus& peer : raft_.peers()) {
    if (peer.id == self() || !peer.active || peer.snapshot) continue;
    view.held = std::min(view.held.value_or(peer.match), peer.match);
  }
  // The log keeps at most half of the room, because the state grows with the same writes.
  if (view.log_bytes > spare_bytes.value_or(view.log_bytes)) view.held.reset();
  // A disk loses whole blocks, so the cut goes beyond the damaged entry. Peers then get a snapshot.
  if (log_damaged_ >= view.first && view.flushed >= log_damaged_) return log_.Cut(log_damaged_);
  if (log_damaged_ >= view.first && store().applied_index() >= log_damaged_) store().Flush();
  if (const std::optional<raft::LogIndex> last = NextLogCut(view, options_.log_cut)) log_.Cut(*last);
}

void StateTransfer::CheckLog(raft::LogIndex from, size_t bytes,
                             absl::AnyInvocable<void(storage::CheckedEntries)> done) {
  auto checked =
      context_.lifetime.Guard([this, done = std::move(done)](storage::CheckedEntries found) mutable {
        if (!found.status.ok()) log_damaged_ = log_.LastIndex();
        done(std::move(found));
      });
  log_.CheckEntries(from, std::min(raft_.commit(), log_writer_.persisted()) + 1, bytes, std::move(checked));
}

}  // namespace cairn::server
