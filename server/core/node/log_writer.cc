#include "server/core/node/log_writer.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace cairn::server {

LogWriter::LogWriter(NodeContext& context, Peers& peers, std::function<void()> on_switched)
    : NodePart(context), peers_(peers), on_switched_(std::move(on_switched)) {}

void LogWriter::Write(raft::Ready& ready, const std::optional<ReceivedState>& received,
                      raft::LogIndex copied_at) {
  if (ready.hard_state.has_value()) unwritten_ = ready.hard_state;
  if (!ready.must_persist && ready.entries.empty())
    return peers_.Route(std::move(ready.messages_after_persist));
  InFlight& in_flight = in_flight_.emplace_back();
  if (!ready.entries.empty()) {
    in_flight.last_term = ready.entries.back().term;
    in_flight.last_index = ready.entries.back().index;
    persisted_ = std::min(persisted_, ready.entries.front().index - 1);
  }
  in_flight.messages = std::move(ready.messages_after_persist);
  in_flight.began = loop_.Now();
  storage::LogWrite write;
  std::optional<storage::Level> snapshot_level;
  if (ready.snapshot.has_value() && received.has_value()) {
    // The log store empties the log and names the new state in one durable step.
    write.reset = {ready.snapshot->index, ready.snapshot->term, received->directory, /*copied=*/true};
    snapshot_level = received->manifest.level;
    in_flight.switches_to = received->manifest.meta.index;
    switching_ = true;
  }
  CAIRN_CHECK(!ready.snapshot || ready.snapshot->index == in_flight.switches_to)
      << "Raft has a snapshot that this member did not receive";
  write.copy_confirmed = !switching_ && log_.copied_at() > copied_at;
  write.hard_state = std::exchange(unwritten_, std::nullopt);
  if (write.hard_state.has_value()) {
    in_flight.changes_vote =
        write.hard_state->term != submitted_.term || write.hard_state->vote != submitted_.vote;
    submitted_ = *write.hard_state;
    if (in_flight.changes_vote) ++votes_in_flight_;
    TellRaft(in_flight.began);
  }
  write.entries = std::move(ready.entries);
  if (directory_level_.OnWrite(snapshot_level, write.entries)) {
    write.stamp = storage::LevelStamp{directory_level_.level(), options_.build.version};
  }
  log_.Append(std::move(write),
              context_.WhileRunning([this](const absl::Status& status) { OnWritten(status); }));
}

void LogWriter::OnWritten(const absl::Status& status) {
  // The content of the disk is unknown after a failed sync. Continuing could acknowledge lost entries.
  if (!status.ok()) return context_.Fail(status);
  InFlight written = std::move(in_flight_.front());
  in_flight_.pop_front();
  if (written.changes_vote) --votes_in_flight_;
  synced_at_ = loop_.Now();
  TellRaft(synced_at_);
  if (written.last_index) {
    const absl::StatusOr<raft::Term> term = log_.TermAt(written.last_index);
    if (term.ok() && *term == written.last_term) persisted_ = std::max(persisted_, written.last_index);
    raft_.Persisted(written.last_term, written.last_index);
  }
  if (written.switches_to) {
    persisted_ = std::max(persisted_, written.switches_to);
    switching_ = false;
    on_switched_();
    if (context_.stopped) return;
  }
  peers_.Route(std::move(written.messages));
  context_.ScheduleDrive();
}

absl::Duration LogWriter::SyncTime(absl::Duration now) const {
  return in_flight_.empty() ? absl::ZeroDuration() : now - std::max(in_flight_.front().began, synced_at_);
}

void LogWriter::TellRaft(absl::Duration now) {
  raft_.SetDiskBusy(votes_in_flight_ > 0 || SyncTime(now) >= options_.election_timeout);
}

// If all disks are slow, a hand-over only costs time. A write can wait for the previous sync, and so take
// twice as long as on an equal disk. The election timeout caps that allowance.
bool LogWriter::Stalls(absl::Duration limit) {
  const auto oldest =
      std::ranges::find_if(in_flight_, [](const InFlight& write) { return bool(write.last_index); });
  if (oldest == in_flight_.end()) return false;
  const absl::Duration now = loop_.Now();
  std::optional<absl::Duration>& elsewhere = oldest->stored_elsewhere;
  if (!elsewhere && peers_.SuccessorBetterThan(raft::Condition::kStalled, oldest->last_index))
    elsewhere = now;
  if (!elsewhere || now - oldest->began < limit) return false;
  return now - *elsewhere >= std::min(*elsewhere - oldest->began, options_.election_timeout);
}

}  // namespace cairn::server
