#include "tests/simulation/network.h"

#include <algorithm>

#include "tests/simulation/sim_loop.h"

namespace cairn::sim {
namespace {

server::PeerBatch RaftAlone(const server::PeerBatch& batch) {
  server::PeerBatch raft;
  raft.raft = batch.raft;
  return raft;
}

}  // namespace

void Network::Attach(raft::NodeId member, server::NetEvents* events, SimLoop* loop,
                     const server::PeerStart& start) {
  endpoints_[member] = {events, loop, ++lives_, start, scheduler_.now(), {}, {}};
  for (auto& [other, endpoint] : endpoints_) {
    if (other != member && endpoint.events != nullptr) {
      Dial(member, other, dice_.Between(absl::Milliseconds(1), absl::Milliseconds(30)));
    }
  }
}

void Network::Detach(raft::NodeId member, bool silent) {
  endpoints_[member] = {};
  for (auto& [pair, connection] : connections_) {
    if (pair.first != member && pair.second != member) continue;
    if (!connection.up) continue;
    connection.up = false;
    ++connection.epoch;
    const raft::NodeId other = pair.first == member ? pair.second : pair.first;
    TellDown(other, member,
             silent ? dice_.Between(absl::Seconds(1), absl::Seconds(5))
                    : dice_.Between(absl::ZeroDuration(), absl::Milliseconds(1)));
  }
}

void Network::Heal(raft::NodeId from, raft::NodeId to) {
  auto it = cut_.find({from, to});
  if (it != cut_.end() && --it->second <= 0) cut_.erase(it);
}

void Network::Break(raft::NodeId a, raft::NodeId b) {
  Connection& connection = connections_[Key(a, b)];
  if (!connection.up) return;
  connection.up = false;
  ++connection.epoch;
  TellDown(a, b, dice_.Between(absl::ZeroDuration(), absl::Milliseconds(5)));
  TellDown(b, a, dice_.Between(absl::ZeroDuration(), absl::Milliseconds(5)));
  Dial(a, b, dice_.Between(absl::Milliseconds(10), absl::Milliseconds(300)));
}

void Network::BreakClogged() {
  for (auto& [pair, connection] : connections_) {
    const absl::Duration last = std::max(connection.last_delivery[0], connection.last_delivery[1]);
    if (last > scheduler_.now() + faults_.slow_delay) Break(pair.first, pair.second);
  }
}

void Network::TellDown(raft::NodeId whom, raft::NodeId about, absl::Duration after) {
  const uint64_t life = endpoints_[whom].life;
  scheduler_.After(after, [this, whom, about, life] {
    Endpoint& endpoint = endpoints_[whom];
    if (endpoint.events == nullptr || endpoint.life != life || connections_[Key(whom, about)].up) return;
    endpoint.loop->Schedule(absl::ZeroDuration(),
                            [events = endpoint.events, about] { events->OnPeerDown(about); });
  });
}

void Network::Dial(raft::NodeId a, raft::NodeId b, absl::Duration after) {
  scheduler_.After(after, [this, a, b] {
    Connection& connection = connections_[Key(a, b)];
    Endpoint& one = endpoints_[a];
    Endpoint& other = endpoints_[b];
    if (connection.up || one.events == nullptr || other.events == nullptr) return;
    if (IsCut(a, b) || IsCut(b, a)) return Dial(a, b, absl::Milliseconds(100));
    if (!Introduce(a, b) || !Introduce(b, a)) return Dial(a, b, absl::Milliseconds(100));
    connection.up = true;
    connection.last_delivery[0] = connection.last_delivery[1] = absl::ZeroDuration();
    TellUp(a, b);
    TellUp(b, a);
  });
}

// As in the real transport, a member can send only after it has learnt who is at the other end.
void Network::TellUp(raft::NodeId whom, raft::NodeId about) {
  Connection& connection = connections_[Key(whom, about)];
  bool& told = connection.told[whom < about ? 0 : 1];
  told = false;
  server::PeerStart start = endpoints_[about].start;
  start.build.running_for = scheduler_.now() - endpoints_[about].started_at;
  const Endpoint& endpoint = endpoints_[whom];
  endpoint.loop->Schedule(absl::ZeroDuration(), [events = endpoint.events, about, start = std::move(start),
                                                 &connection, epoch = connection.epoch, &told] {
    if (connection.epoch == epoch) told = true;
    events->OnPeerUp(about, start);
  });
}

void Network::SetPeers(raft::NodeId member, std::vector<server::PeerAddress> peers,
                       std::vector<raft::NodeId> removed) {
  Endpoint& endpoint = endpoints_[member];
  if (endpoint.events == nullptr) return;  // it has not begun
  endpoint.directories.clear();
  for (const server::PeerAddress& peer : peers) endpoint.directories[peer.id] = peer.incarnation;
  endpoint.removed = std::move(removed);
  for (auto& [pair, connection] : connections_) {
    if (!connection.up || (pair.first != member && pair.second != member)) continue;
    const raft::NodeId other = pair.first == member ? pair.second : pair.first;
    if (Knows(endpoint, other) && endpoint.events->JudgePeer(other, endpoints_[other].start).ok()) continue;
    Break(member, other);
  }
}

// Neither removed nor on another data directory than was recorded.
bool Network::Knows(const Endpoint& endpoint, raft::NodeId other) {
  const auto& removed = endpoint.removed;
  if (std::find(removed.begin(), removed.end(), other) != removed.end()) return false;
  const auto recorded = endpoint.directories.find(other);
  return recorded == endpoint.directories.end() || recorded->second == 0 ||
         recorded->second == endpoints_[other].start.incarnation;
}

// Shows `member` to `judge`, who may refuse it and tells it so.
bool Network::Introduce(raft::NodeId member, raft::NodeId judge) {
  const Endpoint& shown = endpoints_[member];
  const std::vector<raft::NodeId>& removed = endpoints_[judge].removed;
  if (std::find(removed.begin(), removed.end(), member) != removed.end()) {
    shown.loop->Schedule(absl::ZeroDuration(), [events = shown.events, judge] { events->OnRemoved(judge); });
    return false;
  }
  if (!Knows(endpoints_[judge], member)) return false;
  const absl::Status judged = endpoints_[judge].events->JudgePeer(member, shown.start);
  if (!absl::IsDataLoss(judged)) return judged.ok();
  shown.loop->Schedule(absl::ZeroDuration(), [events = shown.events, judge, why = judged.ToString()] {
    events->OnOutdated(judge, why);
  });
  return false;
}

bool Network::Send(raft::NodeId from, raft::NodeId to, server::PeerBatch batch) {
  Connection& connection = connections_[Key(from, to)];
  if (!connection.up || !connection.told[from < to ? 0 : 1]) return false;
  if (IsCut(from, to) || dice_.Chance(faults_.loss)) return true;
  absl::Duration delay = dice_.Between(faults_.delay / 5, faults_.delay);
  if (dice_.Chance(faults_.slow)) delay = dice_.Spread(faults_.delay, faults_.slow_delay + faults_.delay);
  if (dice_.Chance(faults_.clogged)) delay = dice_.Spread(faults_.slow_delay, faults_.clogged_delay);
  absl::Duration& last = connection.last_delivery[from < to ? 0 : 1];
  // A sender that is busy has read its clock for this message at the end of that time.
  const absl::Duration departs = endpoints_[from].loop->BusyUntil();
  const absl::Duration at = std::max(departs + delay + LagOf(to), last);
  last = at;
  if (faults_.repeated > 0 && dice_.Chance(faults_.repeated)) Repeat(from, to, at, batch);
  const bool late = dice_.Chance(faults_.late);
  const Endpoint& receiver = endpoints_[to];
  auto sent = std::make_unique<Sent>(
      Sent{from, connection, connection.epoch, receiver, receiver.life, late, std::move(batch)});
  scheduler_.After(at - scheduler_.now(),
                   [this, sent = std::move(sent)]() mutable { Deliver(std::move(sent)); });
  return true;
}

absl::Duration Network::LagOf(raft::NodeId to) const {
  const auto found = lags_.find(to);
  if (found == lags_.end()) return absl::ZeroDuration();
  // At half speed: the receiver goes on hearing something.
  return std::min(found->second.most, (scheduler_.now() - found->second.since) / 2);
}

// What Raft says may come again, long after it came first at `at`, whatever has happened to the connection:
// Raft asks of a network no order and no single delivery.
void Network::Repeat(raft::NodeId from, raft::NodeId to, absl::Duration at, const server::PeerBatch& batch) {
  auto again = std::make_shared<server::PeerBatch>(RaftAlone(batch));
  const absl::Duration delay = dice_.Spread(absl::Milliseconds(1), faults_.repeated_delay);
  scheduler_.After(at + delay - scheduler_.now(), [this, from, to, life = endpoints_[to].life, again] {
    const Endpoint& endpoint = endpoints_[to];
    if (faults_.repeated == 0 || endpoint.events == nullptr || endpoint.life != life) return;
    endpoint.loop->Schedule(absl::ZeroDuration(), [events = endpoint.events, from, again] {
      events->OnPeerBatch(from, std::move(*again));
    });
  });
}

void Network::Deliver(std::unique_ptr<Sent> sent) {
  const Endpoint& endpoint = sent->receiver;
  const bool stands = sent->connection.up && sent->connection.epoch == sent->epoch;
  const bool comes = stands || (sent->late && faults_.late > 0);
  if (endpoint.events == nullptr || endpoint.life != sent->life || !comes) return;
  // The rest relies on it that nothing comes behind the next connection's.
  if (!stands && sent->connection.up) sent->batch = RaftAlone(sent->batch);
  ++delivered_;
  endpoint.loop->Run([events = endpoint.events, sent = std::move(sent)] {
    events->OnPeerBatch(sent->from, std::move(sent->batch));
  });
}

}  // namespace cairn::sim
