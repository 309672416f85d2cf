// Connection: the limits of the client's user.
#include <utility>

#include "server/api/zookeeper/connection.h"

namespace cairn::zookeeper {

// ZooKeeper has no error that its clients would retry, so each request is finally served.
bool Connection::IsDelayed(Op op) {
  if (access_.limiter() == nullptr || std::exchange(first_.asked_limiter, true)) return false;
  // A closed connection has at most one waiting request, so its charge is small.
  waiting_ = access_.caller().Delays(
      IsWrite(op) ? Limiter::Lane::kWrites : Limiter::Lane::kReads, [] { return true; },
      lifetime_.Guard([this] {
        waiting_ = delays_.is_waiting = false;
        Wake();
      }));
  if (!waiting_) return false;
  delays_.is_waiting = delays_.has_waited = true;
  if (delays_.timer == nullptr) ReassureLater();
  return true;
}

// kazoo disconnects if a ping stays unanswered for a little less than a third of the timeout.
void Connection::ReassureLater() {
  delays_.timer = kernel().loop().After(session_.timeout / 10, lifetime_.Guard([this] {
    if (!std::exchange(delays_.has_waited, delays_.is_waiting)) return delays_.timer.reset();
    Reassure();
    if (!is_closed()) ReassureLater();
  }));
}

void Connection::Reassure() {
  if (!takes_requests() || !session_.lease.has_value()) return;
  // The member does not read now, so only the acknowledgements of TCP show that the client lives.
  if (inbox_.IsFull()) {
    if (link_.TimeSinceAck() > session_.timeout / 2) return Close();
    session_.lease->OnHeard();
  }
  // Clients match the answer to a ping by its xid alone, and not by its place.
  Reply(kPingXid, &output_).Finish(0, Code::kOk);
  Wake();
}

void Connection::Watch(std::string_view path, WatchKinds kind) {
  if (is_closed()) return;
  Limiter* const limiter = access_.limiter();
  if (limiter == nullptr) return hub_.AddWatch(id_, path, kind);
  const bool is_surplus =
      !hub_.watches().Has(id_, path, kAllWatchKinds) && !limiter->MayHold(&Usage::watches);
  hub_.AddWatch(id_, path, kind);
  if (is_closed()) return;
  access_.SetWatches(hub_.watches().PathsOf(id_).size());
  if (!is_surplus) return;
  // No answer can refuse a watch. The session outlives the connection, so the client keeps its locks.
  Connection* largest = this;
  for (const auto& [id, other] : hub_.connections()) {
    if (other->access_.limiter() == limiter && other->access_.watches() > largest->access_.watches())
      largest = other;
  }
  largest->Drop(
      "the user has reached its limit of watches, and this client has the most: set fewer watches, or raise "
      "the limit with cairn user limit");
}

}  // namespace cairn::zookeeper
