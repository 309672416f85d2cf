#include "server/core/node/refusal_waits.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace cairn::server {

void RefusalWaits::Add(const Caller& caller, Kind kind, size_t bytes, Kernel::ErrorDone then) {
  bytes += kBytesPerCall;
  const size_t room = caller.user().empty() ? kMaxBytes / 2 : kMaxBytes;
  const bool is_full = !caller.HasRoom(&Usage::waiting_reads, bytes_ + bytes, room);
  const ClientError no_barrier = reads_.BarrierRefusal();
  if (is_full || LacksLeader(absl::ZeroDuration()) || no_barrier != ClientError::kOk) {
    // A learner decides by its own state. A stopped or damaged member sends the client to another member.
    ClientError error = no_barrier == ClientError::kNotSupportedForLearner ? ClientError::kOk : no_barrier;
    if (is_full) error = ClientError::kTooManyRequests;
    // A write that will be proposed must not overtake the caller's waiting writes.
    const auto is_earlier_write = [&caller](const Waits::value_type& wait) {
      return wait.second.caller == caller.usage() && wait.second.kind != Kind::kCall;
    };
    while (kind == Kind::kLaterWrite && HasWritesOf(caller))
      End(std::ranges::find_if(waits_, is_earlier_write), error);
    return then(error);
  }
  const uint64_t barrier = kind == Kind::kLaterWrite ? writers_.at(caller.usage()).barrier : ++barriers_;
  if (kind != Kind::kCall) {
    Writer& writer = writers_[caller.usage()];
    writer = {barrier, writer.writes + 1};
  }
  bytes_ += bytes;
  waits_.emplace(barrier, Wait{caller.usage(), kind, bytes, ClockAt(loop_.Now()),
                               caller.Hold(&Usage::waiting_reads), std::move(then)});
  if (kind == Kind::kLaterWrite) return;
  // A barrier also covers the calls that came before it.
  reads_.Barrier([this, barrier](ClientError error) {
    if (error == ClientError::kTimeout) error = ClientError::kOk;  // No leader has confirmed it.
    while (!waits_.empty() && waits_.begin()->first <= barrier) End(waits_.begin(), error);
  });
}

bool RefusalWaits::LacksLeader(absl::Duration waited) const {
  const absl::Duration without_leader = std::max(waited, leadership_.TimeWithoutLeader());
  if (without_leader < options_.election_timeout) return false;
  const auto is_up = [this](raft::NodeId voter) { return peers_.IsSelfOrUp(voter); };
  return without_leader >= 3 * options_.election_timeout || !raft::Quorum(raft_.configuration()).Has(is_up);
}

absl::Duration RefusalWaits::ClockAt(absl::Duration now) const {
  return clock_ + std::min(now - ticked_at_, 2 * options_.heartbeat_interval);
}

void RefusalWaits::Tick(absl::Duration now, uint64_t progress) {
  clock_ = ClockAt(now);
  ticked_at_ = now;
  const bool is_applying = raft_.leader() && reads_.barriers().confirmed_rounds() > 0;
  if (std::exchange(progress_, progress) != progress || !is_applying) progress_at_ = clock_;
  while (!waits_.empty()) {
    const Wait& first = waits_.begin()->second;
    const bool is_stuck = is_applying
                              ? clock_ - std::max(first.since, progress_at_) >= options_.election_timeout
                              : LacksLeader(clock_ - first.since);
    if (first.kind != Kind::kLaterWrite && !is_stuck) return;
    End(waits_.begin(), is_applying ? ClientError::kTimeoutWaitApplied : ClientError::kOk);
  }
}

void RefusalWaits::End(Waits::iterator wait, ClientError error) {
  Wait ended = std::move(wait->second);
  waits_.erase(wait);
  bytes_ -= ended.bytes;
  if (ended.kind != Kind::kCall && --writers_.at(ended.caller).writes == 0) writers_.erase(ended.caller);
  ended.then(error);
}

}  // namespace cairn::server
