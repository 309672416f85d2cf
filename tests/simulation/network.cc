#include "tests/simulation/network.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "tests/simulation/sim_loop.h"

namespace cairn::sim {
namespace {

constexpr size_t kMaxUnlisted = 16;
constexpr absl::Duration kBetweenParts = absl::Milliseconds(100);  // of a long batch on a thin link
constexpr absl::Duration kRedial = absl::Milliseconds(100);

server::PeerBatch RaftAlone(const server::PeerBatch& batch) {
  server::PeerBatch raft;
  raft.raft = batch.raft;
  return raft;
}

size_t BytesOnWire(const server::PeerBatch& batch) {
  size_t bytes = 50;  // the frame and the small messages
  for (const raft::Message& message : batch.raft) {
    for (const raft::Entry& entry : message.entries) bytes += entry.size_bytes();
  }
  for (const raft::Payload& commands : batch.forward) bytes += commands->size();
  for (const server::SnapshotMessage& message : batch.snapshots)
    bytes += message.data ? message.data->size() : 0;
  return bytes;
}

}  // namespace

void Network::Attach(raft::NodeId member, const std::string& url, server::NetEvents* events, SimLoop* loop,
                     const server::PeerStart& start) {
  auto book = std::make_unique<server::PeerBook>(member, server::PeerBook::Urls{url}, kMaxUnlisted);
  book->SetJudge(
      [events](raft::NodeId peer, const server::PeerStart& shown) { return events->JudgePeer(peer, shown); });
  endpoints_[member] = {events, loop, ++lives_, start, scheduler_.now(), url, std::move(book)};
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
    const raft::NodeId other = pair.first == member ? pair.second : pair.first;
    const bool was_up = IsUp(other, member);
    Close(member, other);
    if (!was_up) continue;
    TellDown(other, member,
             silent ? dice_.Between(absl::Seconds(1), absl::Seconds(5))
                    : dice_.Between(absl::ZeroDuration(), absl::Milliseconds(1)));
  }
}

void Network::Heal(raft::NodeId from, raft::NodeId to) {
  auto it = cut_.find({from, to});
  if (it != cut_.end() && --it->second <= 0) cut_.erase(it);
}

bool Network::IsUp(raft::NodeId from, raft::NodeId to) const {
  const auto found = connections_.find(Key(from, to));
  return found != connections_.end() && found->second.up[Direction(from, to)];
}

void Network::Close(raft::NodeId a, raft::NodeId b) {
  if (!IsUp(a, b) && !IsUp(b, a)) return;
  Connection& connection = connections_[Key(a, b)];
  ++connection.epoch;
  for (const auto& [from, to] : {Pair(a, b), Pair(b, a)}) {
    const bool was_up = std::exchange(connection.up[Direction(from, to)], false);
    if (was_up && endpoints_[to].book != nullptr) endpoints_[to].book->OnCallEnded(from);
  }
}

void Network::Break(raft::NodeId a, raft::NodeId b) {
  const bool a_was_up = IsUp(a, b);
  const bool b_was_up = IsUp(b, a);
  if (!a_was_up && !b_was_up) return;
  Close(a, b);
  if (a_was_up) TellDown(a, b, dice_.Between(absl::ZeroDuration(), absl::Milliseconds(5)));
  if (b_was_up) TellDown(b, a, dice_.Between(absl::ZeroDuration(), absl::Milliseconds(5)));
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
    if (endpoint.events == nullptr || endpoint.life != life || IsUp(whom, about)) return;
    endpoint.loop->Schedule(absl::ZeroDuration(),
                            [events = endpoint.events, about] { events->OnPeerDown(about); });
  });
}

// One timer serves both members, until each has connected to the other.
void Network::Dial(raft::NodeId a, raft::NodeId b, absl::Duration after) {
  scheduler_.After(after, [this, a, b] {
    if (endpoints_[a].events == nullptr || endpoints_[b].events == nullptr) return;
    if (!IsCut(a, b) && !IsCut(b, a)) {
      if (Call(a, b) && faults_.call_back > absl::ZeroDuration())
        return Dial(b, a, dice_.Between(absl::ZeroDuration(), faults_.call_back));
      Call(b, a);
    }
    if (!IsUp(a, b) || !IsUp(b, a)) Dial(a, b, kRedial);
  });
}

bool Network::Call(raft::NodeId from, raft::NodeId to) {
  if (IsUp(from, to)) return false;
  const Endpoint& caller = endpoints_[from];
  const Endpoint& called = endpoints_[to];
  const std::optional<server::PeerBook::Address> address = caller.book->NextAddress(to);
  if (!address.has_value() || address->url != called.url) return false;
  if (const absl::Status checked = called.book->Check(from, caller.start, /*names_urls=*/true);
      !checked.ok()) {
    TellRefusal(from, to, checked);
    return false;
  }
  const auto fits = [&](const std::string& url) { return !certificates_ || url == caller.url; };
  server::PeerBook::Urls named = caller.book->OwnUrls();
  std::erase_if(named, std::not_fn(fits));
  if (certificates_ && !called.book->CertificateFits(from, named, fits)) return false;
  if (!called.book->OnCalled(from, std::move(named))) return false;
  if (!caller.book->Check(to, called.start, /*names_urls=*/true).ok()) {
    called.book->OnCallEnded(from);
    Break(from, to);
    return false;
  }
  caller.book->OnAnswered(to, address->url);
  // A real process admits the caller only after the events that already wait for it, such as the answer of
  // the caller's previous process.
  if (called.loop->paused() || called.loop->BusyUntil() > scheduler_.now()) {
    called.loop->Schedule(absl::ZeroDuration(), [events = called.events, from, start = caller.start] {
      events->JudgePeer(from, start).IgnoreError();
    });
  }
  Connection& connection = connections_[Key(from, to)];
  connection.up[Direction(from, to)] = true;
  connection.last_delivery[Direction(from, to)] = absl::ZeroDuration();
  TellUp(from, to);
  return true;
}

void Network::TellRefusal(raft::NodeId whom, raft::NodeId by, const absl::Status& refusal) {
  if (!absl::IsPermissionDenied(refusal) && !absl::IsDataLoss(refusal)) return;
  const Endpoint& endpoint = endpoints_[whom];
  endpoint.loop->Schedule(absl::ZeroDuration(), [events = endpoint.events, by, refusal] {
    if (absl::IsPermissionDenied(refusal)) return events->OnRemoved(by);
    events->OnOutdated(by, refusal.ToString());
  });
}

// As in the real transport, a member can send only after it has learnt who is at the other end.
void Network::TellUp(raft::NodeId whom, raft::NodeId about) {
  Connection& connection = connections_[Key(whom, about)];
  bool& told = connection.told[Direction(whom, about)];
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

void Network::SetPeers(raft::NodeId member, const std::vector<server::PeerAddress>& peers,
                       const std::vector<raft::NodeId>& removed) {
  const Endpoint& endpoint = endpoints_[member];
  if (endpoint.events == nullptr) return;  // it has not begun
  const auto link_of = [this, member](raft::NodeId peer) {
    if (!IsUp(member, peer) && !IsUp(peer, member)) return server::PeerBook::Link();
    return server::PeerBook::Link{endpoints_[peer].start, IsUp(member, peer)};
  };
  for (const raft::NodeId peer : endpoint.book->SetPeers(peers, removed, link_of)) Break(member, peer);
}

void Network::DoubtAddresses(raft::NodeId member, bool doubt) {
  if (endpoints_[member].events != nullptr) endpoints_[member].book->SetDoubt(doubt);
}

bool Network::Send(raft::NodeId from, raft::NodeId to, server::PeerBatch batch) {
  Connection& connection = connections_[Key(from, to)];
  const size_t direction = Direction(from, to);
  if (!connection.up[direction] || !connection.told[direction]) return false;
  if (IsCut(from, to) || dice_.Chance(faults_.loss)) return true;
  absl::Duration delay = dice_.Between(faults_.delay / 5, faults_.delay);
  if (dice_.Chance(faults_.slow)) delay = dice_.Spread(faults_.delay, faults_.slow_delay + faults_.delay);
  if (dice_.Chance(faults_.clogged)) delay = dice_.Spread(faults_.slow_delay, faults_.clogged_delay);
  absl::Duration& last = connection.last_delivery[direction];
  // A sender that is busy has read its clock for this message at the end of that time.
  const absl::Duration departs = endpoints_[from].loop->BusyUntil();
  const absl::Duration at = PassThinLink(from, to, std::max(departs + delay + LagOf(to), last), batch);
  last = at;
  if (faults_.repeated > 0 && dice_.Chance(faults_.repeated)) Repeat(from, to, at, batch);
  const bool late = dice_.Chance(faults_.late);
  const Endpoint& receiver = endpoints_[to];
  auto sent = std::make_unique<Sent>(
      Sent{from, direction, connection, connection.epoch, receiver, receiver.life, late, std::move(batch)});
  scheduler_.After(at - scheduler_.now(),
                   [this, sent = std::move(sent)]() mutable { Deliver(std::move(sent)); });
  return true;
}

absl::Duration Network::PassThinLink(raft::NodeId from, raft::NodeId to, absl::Duration at,
                                     const server::PeerBatch& batch) {
  const auto thin = thin_.find(to);
  if (thin == thin_.end()) return at;
  const absl::Duration end = at + absl::Seconds(static_cast<double>(BytesOnWire(batch)) / thin->second);
  for (absl::Duration part = at + kBetweenParts; part < end; part += kBetweenParts) {
    scheduler_.After(part - scheduler_.now(), [this, from, to] {
      const Endpoint& endpoint = endpoints_[to];
      if (endpoint.events == nullptr || !IsUp(from, to)) return;
      endpoint.loop->Run([events = endpoint.events, from] { events->OnPeerBytes(from); });
    });
  }
  return end;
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
  const bool stands = sent->connection.up[sent->direction] && sent->connection.epoch == sent->epoch;
  const bool comes = stands || (sent->late && faults_.late > 0);
  if (endpoint.events == nullptr || endpoint.life != sent->life || !comes) return;
  // The rest relies on it that nothing comes behind the next connection's.
  if (!stands && sent->connection.up[sent->direction]) sent->batch = RaftAlone(sent->batch);
  ++delivered_;
  endpoint.loop->Run([events = endpoint.events, sent = std::move(sent)] {
    events->OnPeerBatch(sent->from, std::move(sent->batch));
  });
}

}  // namespace cairn::sim
