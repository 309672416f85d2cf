// The network between members in production: TCP on the core loop.
//
// Delivery: in order or not at all while a connection stands; what waits when it breaks is lost, and
//           OnPeerDown says so at once (a killed process's connections break with it, which is what makes
//           fail-over fast).
// Members:  a PeerBook decides whom to call, whom to admit and when to hang up.
// Thread safety: none; everything on the core loop's thread.
// Lifetime: the destructor stops; the loop, log and random source outlive it, and the loop runs no handler of
//           it that does anything afterwards.
#ifndef CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_H_
#define CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/url.h"
#include "proto/internal/member_set.pb.h"
#include "proto/internal/peer.pb.h"
#include "server/loop/asio_loop.h"
#include "server/loop/ports.h"
#include "server/telemetry/log.h"
#include "server/wire/peer_book/peer_book.h"
#include "server/wire/transport/handshake.h"
#include "server/wire/transport/identity.h"
#include "server/wire/transport/transport_options.h"
#include "server/wire/transport/transport_stats.h"

namespace cairn::server {

class PeerConnection;
class PeerLink;
class PeerListener;
struct TransportContext;

class Transport final : public Net {
 public:
  Transport(const TransportOptions& options, AsioLoop& loop, Random& random, Logger& log);
  ~Transport() override;

  // Binds an address for peers. Nobody is answered before Start. [::] takes IPv4, too, unless `v6_only`: as
  // it must be beside an IPv4 address with the same port. With `allows_plain`, an https port also serves
  // plain connections.
  absl::StatusOr<uint16_t> Listen(const Url& url, bool v6_only = false, bool allows_plain = false);

  // Begins to answer and to call the members of SetPeers. `events` outlives Stop(); `describe_members`
  // answers those that are to join. With the cluster id 0 it accepts no member, and `events` may be null.
  void Start(NetEvents* events, std::function<internal::MemberAnswer()> describe_members);

  // Also answers the members of a numbered set. A query has `join` only if the asker's certificate fits its
  // URL.
  void AnswerSet(std::function<internal::SetAnswer(const internal::SetQuery&)> answer);

  // Closes everything; no event after this.
  void Stop();

  bool Send(raft::NodeId to, PeerBatch batch) override;

  // Before Start or after it. This member itself may be among `peers`: it names those addresses in its calls.
  // OnPeerDown of connections that are closed comes in a later turn.
  void SetPeers(std::vector<PeerAddress> peers, std::vector<raft::NodeId> removed) override;
  void DoubtAddresses(bool doubt) override;

  // A system call for each connection that stands.
  TransportStats stats() const;

 private:
  void OnCaller(const internal::Hello& hello, PeerBook::Urls named,
                std::shared_ptr<PeerConnection> connection);
  void AddMissingLinks();
  void DropLink(raft::NodeId id);

  const TransportOptions options_;
  AsioLoop& loop_;
  Logger& log_;
  PeerBook book_;
  Handshake handshake_;
  std::unique_ptr<TransportContext> context_;
  std::shared_ptr<PeerListener> listener_;
  std::map<raft::NodeId, std::shared_ptr<PeerLink>> links_;
  uint64_t unlisted_refused_ = 0;
  uint64_t late_heartbeats_of_dropped_ = 0;
  NetEvents* events_ = nullptr;  // set by Start
  std::shared_ptr<bool> running_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_TRANSPORT_TRANSPORT_H_
