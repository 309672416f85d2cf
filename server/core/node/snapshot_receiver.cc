#include "server/core/node/snapshot_receiver.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::server {

SnapshotReceiver::SnapshotReceiver(Loop& loop, storage::StateKeeper& keeper, Owner& owner,
                                   const Limits& limits)
    : loop_(loop), keeper_(keeper), owner_(owner), limits_(limits) {}

void SnapshotReceiver::OnOffer(raft::NodeId from, const SnapshotMessage& offer) {
  if (offer.manifest == nullptr || offer.manifest->id != offer.snapshot_id) return;
  if (session_ != nullptr && session_->from == from && session_->manifest->id == offer.snapshot_id) return;
  if (const absl::Status status = owner_.JudgeSnapshot(from, *offer.manifest); !status.ok()) {
    return Decline(from, offer.snapshot_id, status);
  }
  if (session_ != nullptr && session_->stage >= Stage::kLoading) {
    return SendEnd(from, offer.snapshot_id, "another snapshot is here already and being installed");
  }
  // A newer offer wins: the sender of the one before has no more of it, or leads no longer.
  session_.reset();
  if (working_) {
    next_ = Offer{from, offer.manifest};
  } else {
    Begin(from, offer.manifest);
  }
}

void SnapshotReceiver::Begin(raft::NodeId from, std::shared_ptr<const storage::SnapshotManifest> manifest) {
  auto session = std::make_shared<Session>();
  session->from = from;
  session->manifest = std::move(manifest);
  session->moved_at = session->asked_at = session->said_at = loop_.Now();
  session_ = session;
  left_ = session->manifest->meta.index;
  working_ = true;
  keeper_.Receive(
      *session->manifest,
      lifetime_.Guard([this, session](absl::StatusOr<std::shared_ptr<storage::SnapshotSink>> sink) {
        if (!WorkEnded(session)) return;
        if (!sink.ok()) return GiveUp(std::string(sink.status().message()));
        session->sink = *std::move(sink);
        FindPresent(session);
      }));
}

// The sink knows what is here, off this thread; then it is pulled from there on.
void SnapshotReceiver::FindPresent(const SessionPtr& session) {
  session->stage = Stage::kPreparing;
  session->parts.clear();
  session->asked = 0;
  session->fills_gap = false;
  working_ = true;
  auto present = std::make_shared<std::vector<uint64_t>>();
  loop_.Offload([sink = session->sink, present] { *present = sink->present(); },
                lifetime_.Guard([this, session, present] {
                  if (!WorkEnded(session)) return;
                  const std::vector<storage::SnapshotFile>& files = session->manifest->files;
                  CAIRN_CHECK(present->size() == files.size()) << present->size() << " of " << files.size();
                  session->present = std::move(*present);
                  session->stage = Stage::kPulling;
                  session->moved_at = session->asked_at = loop_.Now();
                  session->accepts = session->asks = FirstMissing(*session, 0);
                  Pull();
                  FinishIfWhole();
                }));
}

SnapshotReceiver::Position SnapshotReceiver::FirstMissing(const Session& session, size_t file) const {
  const std::vector<storage::SnapshotFile>& files = session.manifest->files;
  while (file < files.size() && session.present[file] >= files[file].bytes) ++file;
  return {file, file < files.size() ? session.present[file] : 0};
}

uint64_t SnapshotReceiver::PartBytes(const Session& session, const Position& at) const {
  return std::min(limits_.part_bytes, session.manifest->files[at.file].bytes - at.offset);
}

SnapshotReceiver::Position SnapshotReceiver::After(const Session& session, const Position& at) const {
  const uint64_t offset = at.offset + PartBytes(session, at);
  if (offset < session.manifest->files[at.file].bytes) return {at.file, offset};
  return FirstMissing(session, at.file + 1);
}

void SnapshotReceiver::Pull() {
  Session& session = *session_;
  while (session.asked + session.parts.size() < limits_.window && !IsEnd(session, session.asks)) {
    Ask(session.asks, PartBytes(session, session.asks));
    session.asks = After(session, session.asks);
    ++session.asked;
    session.asked_at = loop_.Now();
  }
}

// No bytes: only says that this member is still at work.
void SnapshotReceiver::Ask(const Position& at, uint64_t bytes) {
  session_->said_at = loop_.Now();
  SnapshotMessage request;
  request.kind = SnapshotMessage::Kind::kRequest;
  request.snapshot_id = session_->manifest->id;
  request.file = static_cast<uint32_t>(at.file);
  request.offset = at.offset;
  request.bytes = bytes;
  owner_.SendSnapshotMessage(session_->from, std::move(request));
}

void SnapshotReceiver::OnPart(raft::NodeId from, const SnapshotMessage& part) {
  if (session_ == nullptr || session_->stage != Stage::kPulling || session_->from != from ||
      session_->manifest->id != part.snapshot_id || part.data == nullptr) {
    return;
  }
  Session& session = *session_;
  if (IsEnd(session, session.accepts) || session.asked == 0) return;
  const Position at = {part.file, part.offset};
  // Parts come in the order in which they were asked for. After one was lost the rest is asked for again, and
  // what still arrives from before does not fit.
  if (at > session.accepts && at < session.asks && !std::exchange(session.fills_gap, true)) {
    session.asks = session.accepts;
    session.asked = 0;
    return Pull();
  }
  if (at != session.accepts || part.data->size() != PartBytes(session, at)) return;
  session.fills_gap = false;
  --session.asked;
  session.moved_at = session.asked_at = loop_.Now();
  bytes_received_ += part.data->size();
  session.parts.push_back({session.accepts, part.data});
  session.accepts = After(session, session.accepts);
  WriteNext();
}

void SnapshotReceiver::OnBytes(raft::NodeId from) {
  if (session_ != nullptr && session_->from == from) session_->moved_at = session_->asked_at = loop_.Now();
}

void SnapshotReceiver::WriteNext() {
  if (working_ || session_->parts.empty()) return;
  working_ = true;
  const Part part = session_->parts.front();
  auto status = std::make_shared<absl::Status>();
  loop_.Offload([sink = session_->sink, part,
                 status] { *status = sink->Write(part.at.file, part.at.offset, *part.data); },
                lifetime_.Guard([this, session = session_, part, status] {
                  if (WorkEnded(session)) OnWritten(session, part, *status);
                }));
}

void SnapshotReceiver::OnWritten(const SessionPtr& session, const Part& part, const absl::Status& status) {
  if (absl::IsDataLoss(status) && ++session->damaged <= limits_.max_damaged) return FindPresent(session);
  if (!status.ok()) return GiveUp(std::string(status.message()));
  session->parts.pop_front();
  session->present[part.at.file] += part.data->size();
  session->moved_at = loop_.Now();
  Pull();
  WriteNext();
  FinishIfWhole();
}

void SnapshotReceiver::FinishIfWhole() {
  if (working_ || !IsEnd(*session_, session_->accepts) || !session_->parts.empty()) return;
  session_->stage = Stage::kLoading;
  working_ = true;
  auto status = std::make_shared<absl::Status>();
  loop_.Offload([sink = session_->sink, status] { *status = sink->Finish(); },
                lifetime_.Guard([this, session = session_, status] {
                  if (!WorkEnded(session)) return;
                  if (!status->ok()) return GiveUp(std::string(status->message()));
                  FreeMemory(session);
                }));
}

void SnapshotReceiver::FreeMemory(const SessionPtr& session) {
  std::shared_ptr<void> memory = owner_.FreeMemoryFor(*session->manifest);
  if (memory == nullptr) return Load(session);
  working_ = true;
  loop_.Offload([memory = std::move(memory)]() mutable { memory.reset(); }, lifetime_.Guard([this, session] {
    if (WorkEnded(session)) Load(session);
  }));
}

void SnapshotReceiver::Load(const SessionPtr& session) {
  working_ = true;
  keeper_.Load(std::exchange(session->sink, nullptr),
               lifetime_.Guard([this, session](const absl::StatusOr<std::string>& directory) {
                 if (WorkEnded(session)) OnLoaded(session, directory);
               }));
}

void SnapshotReceiver::OnLoaded(const SessionPtr& session, const absl::StatusOr<std::string>& directory) {
  if (!directory.ok()) return GiveUp(std::string(directory.status().message()));
  session->stage = Stage::kInstalling;
  const absl::Status status = owner_.InstallSnapshot(*session->manifest, *directory);
  if (status.ok()) return;
  keeper_.DropLoaded();
  session_.reset();
  Decline(session->from, session->manifest->id, status);
  owner_.OnSnapshotGivenUp(session->from, std::string(status.message()));
}

void SnapshotReceiver::Installed() {
  CAIRN_CHECK(session_ != nullptr && session_->stage == Stage::kInstalling) << "nothing was to be installed";
  ++installed_;
  left_.reset();
  const SessionPtr session = std::exchange(session_, nullptr);
  SendEnd(session->from, session->manifest->id, "");
}

void SnapshotReceiver::TidyUp(raft::LogIndex applied) {
  if (session_ != nullptr || working_ || !left_.has_value() || applied < *left_) return;
  left_.reset();
  keeper_.DropReceived();
}

void SnapshotReceiver::OnEnd(raft::NodeId from, const SnapshotMessage& end) {
  if (session_ == nullptr || session_->from != from || session_->manifest->id != end.snapshot_id) return;
  if (session_->stage >= Stage::kLoading) return;  // everything is here
  session_.reset();
  owner_.OnSnapshotGivenUp(from, end.reason);
}

void SnapshotReceiver::OnPeerDown(raft::NodeId peer) {
  if (next_.has_value() && next_->from == peer) next_.reset();
  if (session_ == nullptr || session_->from != peer || session_->stage >= Stage::kLoading) return;
  session_.reset();
  owner_.OnSnapshotGivenUp(peer, "the connection broke");
}

void SnapshotReceiver::Tick() {
  if (session_ == nullptr) return;
  Session& session = *session_;
  const absl::Duration now = loop_.Now();
  if (session.stage == Stage::kPulling && !working_) {
    if (now - session.moved_at > limits_.give_up_after) {
      return GiveUp(absl::StrCat("no part of it came for ", absl::FormatDuration(limits_.give_up_after)));
    }
    if (session.asked > 0 && now - session.asked_at > limits_.resend_after) {
      session.asked_at = now;
      Ask(session.accepts, PartBytes(session, session.accepts));
    }
  }
  if (now - session.said_at > limits_.say_alive_every) Ask({}, 0);
}

SnapshotReceiver::Progress SnapshotReceiver::progress() const {
  Progress progress;
  if (session_ == nullptr) return progress;
  progress.from = session_->from;
  progress.index = session_->manifest->meta.index;
  progress.total_bytes = session_->manifest->total_bytes();
  for (uint64_t bytes : session_->present) progress.received_bytes += bytes;
  progress.loading = session_->stage >= Stage::kLoading;
  return progress;
}

bool SnapshotReceiver::WorkEnded(const SessionPtr& session) {
  working_ = false;
  if (session_ == session) return true;
  if (session_ == nullptr && next_.has_value()) {
    const Offer next = *std::exchange(next_, std::nullopt);
    Begin(next.from, next.manifest);
  }
  return false;
}

void SnapshotReceiver::Decline(raft::NodeId from, uint64_t snapshot_id, const absl::Status& why) {
  SendEnd(from, snapshot_id, absl::IsAlreadyExists(why) ? "" : std::string(why.message()));
}

void SnapshotReceiver::GiveUp(const std::string& why) {
  const SessionPtr session = std::exchange(session_, nullptr);
  SendEnd(session->from, session->manifest->id, why);
  owner_.OnSnapshotGivenUp(session->from, why);
}

void SnapshotReceiver::SendEnd(raft::NodeId to, uint64_t snapshot_id, const std::string& why) {
  owner_.SendSnapshotMessage(
      to, {.kind = SnapshotMessage::Kind::kEnd, .snapshot_id = snapshot_id, .reason = why});
}

}  // namespace cairn::server
