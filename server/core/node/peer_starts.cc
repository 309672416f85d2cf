#include "server/core/node/peer_starts.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

absl::Status OlderCopy(raft::NodeId member, const std::string& why) {
  const std::string id = FormatId(member.value());
  return absl::DataLossError(absl::StrCat(
      "member ", id, " runs on an older copy of its data directory: ", why,
      "; it has forgotten votes or writes that it acknowledged and must not vote again: give it its newest "
      "directory back, or put a new member in its place: cairn member replace ",
      id));
}

}  // namespace

PeerStart ShownStart(uint64_t incarnation, const storage::DirectoryStart& start,
                     const storage::LogStore& log) {
  const raft::HardState hard_state = log.initial_hard_state();
  return {incarnation, start, hard_state.term, hard_state.vote, log.LastIndex()};
}

void PeerStarts::SetRecorded(const std::vector<internal::MemberRecord>& members) {
  recorded_.clear();
  for (const internal::MemberRecord& member : members) {
    if (member.removed() || member.incarnation() == 0) continue;
    const internal::MemberPromise& promise = member.promise();
    recorded_[raft::NodeId(member.member_id())] = {
        member.incarnation(),
        {member.start().number(), member.start().token()},
        {promise.start(), raft::Term(promise.term()), raft::NodeId(promise.vote()),
         raft::LogIndex(promise.index())},
        /*speaks=*/0};
  }
}

absl::Status PeerStarts::Judge(raft::NodeId member, const PeerStart& shown) const {
  for (const auto* list : {&met_, &recorded_}) {
    const auto known = list->find(member);
    if (known == list->end()) continue;
    if (absl::Status status = Compare(member, known->second, shown); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status PeerStarts::Compare(raft::NodeId member, const Known& known, const PeerStart& shown) {
  if (known.incarnation != shown.incarnation) return absl::OkStatus();
  const storage::DirectoryStart& newest = known.start;
  if (shown.start.number < newest.number) {
    return OlderCopy(member, absl::StrCat("this is start ", shown.start.number, " of the directory, start ",
                                          newest.number, " has been seen"));
  }
  if (shown.start.number == newest.number && shown.start.token != newest.token) {
    return OlderCopy(member, absl::StrCat("start ", newest.number, " of the directory was another one"));
  }
  // The life that promised has shown what it began with, which may be less.
  if (shown.start.number <= known.promise.start) return absl::OkStatus();
  const Promise& promise = known.promise;
  if (shown.term < promise.term) {
    return OlderCopy(member, absl::StrCat("it had been in term ", promise.term.value(),
                                          ", its disk is at term ", shown.term.value()));
  }
  if (shown.term > promise.term) return absl::OkStatus();
  if (promise.vote != raft::NodeId(0) && shown.vote != promise.vote) {
    return OlderCopy(member, absl::StrCat("its vote in term ", promise.term.value(), " is not on its disk"));
  }
  if (shown.last_index < promise.index) {
    return OlderCopy(
        member, absl::StrCat("it had the log up to entry ", promise.index.value(), " of term ",
                             promise.term.value(), ", its disk has it up to ", shown.last_index.value()));
  }
  return absl::OkStatus();
}

// Its start itself does not count yet: a copy that was started beside the member calls, too, and does not
// answer at the member's address.
void PeerStarts::OnAccepted(raft::NodeId member, const PeerStart& shown) {
  const auto met = met_.find(member);
  if (met == met_.end() || met->second.incarnation != shown.incarnation) return;
  met->second.speaks = shown.start.number;
}

void PeerStarts::OnUp(raft::NodeId member, const PeerStart& shown) {
  Known& known = met_[member];
  if (known.incarnation != shown.incarnation) known = {shown.incarnation, {}, {}, 0};
  known.start = shown.start;
  known.speaks = shown.start.number;
}

void PeerStarts::OnMessage(const raft::Message& message) {
  const auto met = met_.find(message.from);
  if (met == met_.end()) return;
  Promise promise{met->second.speaks, message.term, {}, {}};
  switch (message.type) {
    case raft::MessageType::kAppendReply:
      // What is matched in a term is not replaced in it.
      if (message.reject) return;
      promise.index = message.index;
      break;
    case raft::MessageType::kHeartbeat:  // a leader says how much of its log its own disk has
      promise.vote = message.from;
      promise.index = message.index;
      break;
    case raft::MessageType::kVoteReply:
      if (message.reject) return;
      promise.vote = self_;
      break;
    case raft::MessageType::kVote:
      // Not the end of its log: the leader of this very term may replace that.
      promise.vote = message.from;
      break;
    default:
      return;
  }
  Promise& known = met->second.promise;
  if (promise.term < known.term) return;
  if (promise.term == known.term) {
    if (promise.vote == raft::NodeId(0)) promise.vote = known.vote;
    promise.index = std::max(promise.index, known.index);
  }
  known = promise;
}

bool PeerStarts::Reaches(const Promise& reached, const Promise& promise) {
  if (reached.term != promise.term) return reached.term > promise.term;
  return reached.index >= promise.index && (promise.vote == raft::NodeId(0) || reached.vote == promise.vote);
}

std::optional<internal::MemberSeen> PeerStarts::ToRecord(raft::NodeId member, bool promise) const {
  const auto met = met_.find(member);
  const auto recorded = recorded_.find(member);
  if (met == met_.end() || recorded == recorded_.end()) return std::nullopt;
  const Known& known = met->second;
  const Known& written = recorded->second;
  if (known.incarnation != written.incarnation) return std::nullopt;
  const bool new_start = known.start.number > written.start.number;
  const bool new_promise = promise && !Reaches(written.promise, known.promise);
  if (!new_start && !new_promise) return std::nullopt;
  internal::MemberSeen seen;
  seen.set_member_id(member.value());
  seen.set_incarnation(known.incarnation);
  seen.mutable_start()->set_number(known.start.number);
  seen.mutable_start()->set_token(known.start.token);
  if (promise) {
    internal::MemberPromise& said = *seen.mutable_promise();
    said.set_start(known.promise.start);
    said.set_term(known.promise.term.value());
    said.set_vote(known.promise.vote.value());
    said.set_index(known.promise.index.value());
  }
  return seen;
}

}  // namespace cairn::server
