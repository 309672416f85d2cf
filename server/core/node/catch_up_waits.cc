#include "server/core/node/catch_up_waits.h"

#include <algorithm>
#include <utility>

namespace cairn::server {

void CatchUpWaits::Add(const Caller& caller, Kind kind, size_t bytes, Kernel::ErrorDone then) {
  bytes += kBytesPerCall;
  const size_t room = caller.user().empty() ? kMaxBytes / 2 : kMaxBytes;
  if (!caller.HasRoom(&Usage::waiting_reads, bytes_ + bytes, room) || LacksLeader() ||
      reads_.BarrierRefusal() != ClientError::kOk) {
    // A write that will be proposed must not overtake the caller's waiting writes.
    const auto is_earlier_write = [&caller](const Waits::value_type& wait) {
      return wait.second.caller == caller.usage() && wait.second.kind != Kind::kCall;
    };
    while (kind == Kind::kLaterWrite && HasWritesOf(caller))
      End(std::ranges::find_if(waits_, is_earlier_write), ClientError::kOk);
    return then(ClientError::kOk);
  }
  const uint64_t barrier = kind == Kind::kLaterWrite ? writers_.at(caller.usage()).barrier : ++barriers_;
  if (kind != Kind::kCall) {
    Writer& writer = writers_[caller.usage()];
    writer = {barrier, writer.writes + 1};
  }
  bytes_ += bytes;
  waits_.emplace(barrier, Wait{caller.usage(), kind, bytes, loop_.Now(), caller.Hold(&Usage::waiting_reads),
                               std::move(then)});
  if (kind == Kind::kLaterWrite) return;
  // A barrier also covers the calls that came before it.
  reads_.Barrier([this, barrier](ClientError error) {
    while (!waits_.empty() && waits_.begin()->first <= barrier) End(waits_.begin(), error);
  });
}

void CatchUpWaits::Tick(absl::Duration now, uint64_t progress) {
  if (std::exchange(progress_, progress) != progress) progress_at_ = now;
  while (!waits_.empty()) {
    const Wait& first = waits_.begin()->second;
    const bool is_stuck = now - std::max(first.since, progress_at_) >= options_.election_timeout;
    if (first.kind != Kind::kLaterWrite && !is_stuck && !LacksLeader()) return;
    End(waits_.begin(), ClientError::kOk);
  }
}

void CatchUpWaits::End(Waits::iterator wait, ClientError error) {
  Wait ended = std::move(wait->second);
  waits_.erase(wait);
  bytes_ -= ended.bytes;
  if (ended.kind != Kind::kCall && --writers_.at(ended.caller).writes == 0) writers_.erase(ended.caller);
  ended.then(error);
}

}  // namespace cairn::server
