// The simulated network between members: delays with a heavy tail, silent loss, cut links (also in one
// direction), connections that break with what was under way.
//
// As in the server, each member dials its own connection to each peer, and sends only on that one. The
// production PeerBook decides whom it dials, at which address, and when it hangs up.
#ifndef CAIRN_TESTS_SIMULATION_NETWORK_H_
#define CAIRN_TESTS_SIMULATION_NETWORK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/loop/ports.h"
#include "server/wire/peer_book/peer_book.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

class SimLoop;

struct NetworkFaults {
  double loss = 0;  // of a batch, without anybody being told
  double slow = 0;  // share of batches that take long
  absl::Duration delay = absl::Microseconds(500);
  absl::Duration slow_delay = absl::Milliseconds(200);
  double clogged = 0;  // share of batches that hold up their connection for very long
  absl::Duration clogged_delay = absl::Seconds(30);
  double late = 0;      // share of what is under way that still arrives when its connection breaks
  double repeated = 0;  // share of Raft's messages that come once more, behind later ones
  absl::Duration repeated_delay = absl::Seconds(3);
  absl::Duration call_back = absl::ZeroDuration();  // the longest time between a call and the peer's own call
};

class Network {
 public:
  Network(Scheduler& scheduler, Dice& dice) : scheduler_(scheduler), dice_(dice) {}

  void SetFaults(const NetworkFaults& faults) { faults_ = faults; }
  // Gives each member a certificate that fits only the address at which it listens.
  void UseCertificates() { certificates_ = true; }

  // A member's process begins to listen and to dial. Both must stay valid until Detach.
  void Attach(raft::NodeId member, const std::string& url, server::NetEvents* events, SimLoop* loop,
              const server::PeerStart& start);
  // It is gone. The others notice at once (the kernel closes its sockets) or, after a power cut, only later.
  void Detach(raft::NodeId member, bool silent);

  // What `from` sends to `to` vanishes; nobody is told.
  void Cut(raft::NodeId from, raft::NodeId to) { ++cut_[{from, to}]; }
  // Ends one Cut of the two.
  void Heal(raft::NodeId from, raft::NodeId to);
  void HealAll() {
    cut_.clear();
    lags_.clear();
    thin_.clear();
  }
  // From now on, each connection to `to` carries only so many bytes a second.
  void Thin(raft::NodeId to, double bytes_per_second) { thin_[to] = bytes_per_second; }
  // From now on what goes to `to` comes later and later, as through a queue that fills, up to `most` late.
  void Lag(raft::NodeId to, absl::Duration most) { lags_[to] = {scheduler_.now(), most}; }
  void EndLag(raft::NodeId to) { lags_.erase(to); }
  // Breaks the connection between two members that both live; it comes back after a moment.
  void Break(raft::NodeId a, raft::NodeId b);
  // The same to connections that what is under way holds up for long.
  void BreakClogged();

  bool Send(raft::NodeId from, raft::NodeId to, server::PeerBatch batch);

  // As in Net, for one member.
  void SetPeers(raft::NodeId member, const std::vector<server::PeerAddress>& peers,
                const std::vector<raft::NodeId>& removed);
  void DoubtAddresses(raft::NodeId member, bool doubt);

  uint64_t delivered() const { return delivered_; }

 private:
  using Pair = std::pair<raft::NodeId, raft::NodeId>;
  struct Endpoint {
    server::NetEvents* events = nullptr;
    SimLoop* loop = nullptr;
    uint64_t life = 0;
    server::PeerStart start;
    absl::Duration started_at;
    std::string url;
    std::unique_ptr<server::PeerBook> book;
  };
  // The two connections between two members. They break together.
  struct Connection {
    bool up[2] = {};                  // by direction: the sender's call was answered
    uint64_t epoch = 0;               // rises when it breaks: what is under way is lost
    absl::Duration last_delivery[2];  // by direction, keeps order
    bool told[2] = {};                // by direction: the sender has had its OnPeerUp
  };
  // On its way.
  struct Sent {
    raft::NodeId from;
    size_t direction;
    const Connection& connection;
    uint64_t epoch;  // … as it was
    const Endpoint& receiver;
    uint64_t life;  // … as it was
    // The receiver has it in its socket if the connection breaks, and reads it all the same, unless the next
    // connection stands by then.
    bool late;
    server::PeerBatch batch;
  };

  static Pair Key(raft::NodeId a, raft::NodeId b) { return a < b ? Pair(a, b) : Pair(b, a); }
  static size_t Direction(raft::NodeId from, raft::NodeId to) { return from < to ? 0 : 1; }
  bool IsUp(raft::NodeId from, raft::NodeId to) const;
  bool IsCut(raft::NodeId from, raft::NodeId to) const {
    if (cut_.empty()) return false;
    auto it = cut_.find({from, to});
    return it != cut_.end() && it->second > 0;
  }
  // By how much what is sent to a member now is late.
  absl::Duration LagOf(raft::NodeId to) const;
  // Returns when the last byte of `batch` arrives, if its first byte arrives at `at`.
  absl::Duration PassThinLink(raft::NodeId from, raft::NodeId to, absl::Duration at,
                              const server::PeerBatch& batch);
  void Dial(raft::NodeId a, raft::NodeId b, absl::Duration after);
  void TellUp(raft::NodeId whom, raft::NodeId about);
  // Returns true if the call connects now.
  bool Call(raft::NodeId from, raft::NodeId to);
  void TellRefusal(raft::NodeId whom, raft::NodeId by, const absl::Status& refusal);
  void Close(raft::NodeId a, raft::NodeId b);
  void Deliver(std::unique_ptr<Sent> sent);
  void Repeat(raft::NodeId from, raft::NodeId to, absl::Duration at, const server::PeerBatch& batch);
  void TellDown(raft::NodeId whom, raft::NodeId about, absl::Duration after);

  Scheduler& scheduler_;
  Dice& dice_;
  NetworkFaults faults_;
  bool certificates_ = false;
  // Maps, whose elements stay where they are.
  std::map<raft::NodeId, Endpoint> endpoints_;
  std::map<Pair, Connection> connections_;
  std::map<Pair, int> cut_;  // how many faults hold the direction cut
  struct Lagging {
    absl::Duration since;
    absl::Duration most;
  };
  std::map<raft::NodeId, Lagging> lags_;
  std::map<raft::NodeId, double> thin_;
  uint64_t lives_ = 0;
  uint64_t delivered_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_NETWORK_H_
