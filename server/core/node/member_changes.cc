#include "server/core/node/member_changes.h"

#include <algorithm>
#include <utility>

#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"

namespace cairn::server {
namespace {

// Whether Raft's configuration has followed the change, and no step of it is left to be taken.
bool HasFollowed(const internal::MemberChange& change, const raft::Configuration& configuration) {
  const raft::NodeId id(change.member_id());
  switch (change.kind()) {
    case internal::MemberChange::ADD:
    case internal::MemberChange::REPLACE:
      return configuration.Contains(id) && !configuration.joint();
    case internal::MemberChange::REMOVE:
      return !configuration.Contains(id) && !configuration.joint();
    default:
      return true;  // addresses are no part of it; who is promoted votes as soon as it has caught up
  }
}

bool RecordShows(const internal::MemberRecord& member, const internal::MemberChange& change) {
  if (member.member_id() != change.member_id()) return false;
  switch (change.kind()) {
    case internal::MemberChange::REMOVE:
      return member.removed();
    case internal::MemberChange::UPDATE:
      return std::ranges::equal(member.peer_urls(), change.peer_urls());
    case internal::MemberChange::PROMOTE:
      return !member.removed() && !member.learner();
    default:
      return !member.removed();
  }
}

}  // namespace

bool TableShows(const std::vector<internal::MemberRecord>& members, const internal::MemberChange& change) {
  return std::ranges::any_of(members, [&change](const auto& member) { return RecordShows(member, change); });
}

bool HoldsMemberChange(const std::string& batch) {
  using google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(batch.data()),
                                            static_cast<int>(batch.size()));
  while (in.ReadTag() != 0) {  // a batch has nothing but commands
    uint32_t bytes = 0;
    if (!in.ReadVarint32(&bytes)) return false;
    const auto limit = in.PushLimit(static_cast<int>(bytes));
    while (const uint32_t tag = in.ReadTag()) {
      if (WireFormatLite::GetTagFieldNumber(tag) == internal::Command::kMemberChangeFieldNumber) return true;
      if (!WireFormatLite::SkipField(&in, tag)) return false;
    }
    in.PopLimit(limit);
  }
  return false;
}

void MemberChanges::Add(const Caller& caller, internal::MemberChange change, Kernel::ErrorDone done,
                        absl::Duration now) {
  if (calls_.size() >= limits_.max_waiting) return done(ClientError::kTooManyRequests);
  calls_.emplace(
      next_id_++,
      Call{caller, std::move(change), Step::kUnsent, {}, now + limits_.time_limit, std::move(done)});
}

bool MemberChanges::has_unsent() const {
  return std::any_of(calls_.begin(), calls_.end(),
                     [](const auto& call) { return call.second.step == Step::kUnsent; });
}

std::vector<MemberCheck> MemberChanges::TakeUnsent(absl::Duration now) {
  std::vector<MemberCheck> checks;
  for (auto& [id, call] : calls_) {
    if (call.step != Step::kUnsent) continue;
    call.step = Step::kAsked;
    call.asked_at = now;
    checks.push_back({id, call.change});
  }
  return checks;
}

void MemberChanges::ResendAll() {
  for (auto& [id, call] : calls_) {
    if (call.step == Step::kAsked) call.step = Step::kUnsent;
  }
}

std::optional<internal::MemberChange> MemberChanges::OnAnswer(const MemberCheckAnswer& answer) {
  const auto found = calls_.find(answer.call_id);
  if (found == calls_.end() || found->second.step != Step::kAsked) return std::nullopt;
  Call& call = found->second;
  if (answer.error == ClientError::kNotLeader) return std::nullopt;  // asked again after a while
  if (answer.error == ClientError::kOk) {
    call.step = Step::kProposed;
    return call.change;
  }
  Kernel::ErrorDone done = std::move(call.done);
  calls_.erase(found);
  done(answer.error);
  return std::nullopt;
}

void MemberChanges::OnProposed(uint64_t call_id, ClientError error,
                               const raft::Configuration& configuration) {
  const auto found = calls_.find(call_id);
  if (found == calls_.end()) return;
  if (error == ClientError::kTimeoutConnectionLost || error == ClientError::kTimeout) {
    found->second.step = Step::kUncertain;
    return;
  }
  if (error == ClientError::kOk && !HasFollowed(found->second.change, configuration)) {
    found->second.step = Step::kFollowing;
    return;
  }
  Kernel::ErrorDone done = std::move(found->second.done);
  calls_.erase(found);
  done(error);
}

void MemberChanges::OnTable(const std::vector<internal::MemberRecord>& members) {
  for (auto& [id, call] : calls_) {
    if (call.step == Step::kUncertain && TableShows(members, call.change)) call.step = Step::kFollowing;
  }
}

void MemberChanges::OnConfiguration(const raft::Configuration& configuration) {
  Finish(
      [&](const Call& call) {
        return call.step == Step::kFollowing && HasFollowed(call.change, configuration);
      },
      ClientError::kOk);
}

void MemberChanges::OnRemoved(raft::NodeId self) {
  Finish(
      [self](const Call& call) {
        return call.change.kind() == internal::MemberChange::REMOVE &&
               call.change.member_id() == self.value();
      },
      ClientError::kOk);
}

void MemberChanges::Tick(absl::Duration now) {
  for (auto& [id, call] : calls_) {
    if (call.step == Step::kAsked && call.asked_at + limits_.resend_after <= now) call.step = Step::kUnsent;
  }
  // A proposal has a time limit of its own, and tells more when that passes.
  Finish([now](const Call& call) { return call.step != Step::kProposed && call.deadline <= now; },
         ClientError::kTimeout);
}

void MemberChanges::FailAll(ClientError error) {
  Finish([](const Call&) { return true; }, error);
}

void MemberChanges::Finish(const std::function<bool(const Call&)>& which, ClientError error) {
  std::vector<Kernel::ErrorDone> finished;
  for (auto it = calls_.begin(); it != calls_.end();) {
    if (!which(it->second)) {
      ++it;
      continue;
    }
    finished.push_back(std::move(it->second.done));
    it = calls_.erase(it);
  }
  for (Kernel::ErrorDone& done : finished) done(error);  // may add a call
}

}  // namespace cairn::server
