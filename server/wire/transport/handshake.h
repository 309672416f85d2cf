// Who may talk to whom: what this member says of itself, and what it accepts from others.
//
// Thread safety: none; belongs to the core loop.
// Invariants:    a member whose data directory (incarnation) is recorded is refused with any other: one whose
//                disk was wiped has forgotten its votes, and letting it vote again could lose acknowledged
//                writes.
#ifndef CAIRN_SERVER_WIRE_TRANSPORT_HANDSHAKE_H_
#define CAIRN_SERVER_WIRE_TRANSPORT_HANDSHAKE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "proto/internal/peer.pb.h"
#include "raft/types.h"
#include "server/loop/ports.h"
#include "server/wire/peer_book/peer_book.h"
#include "server/wire/transport/transport_stats.h"

namespace cairn::server {

// What a Hello says of the sender's data directory.
PeerStart StartIn(const internal::Hello& hello);

class Handshake {
 public:
  // `book` and `loop` outlive this object.
  Handshake(uint64_t cluster_id, raft::NodeId self, const PeerStart& own, const PeerBook& book,
            const Loop& loop)
      : cluster_id_(cluster_id), self_(self), own_(own), book_(book), loop_(loop), started_at_(loop.Now()) {}

  internal::Hello HelloTo(raft::NodeId to) const;
  // Closes a connection with a reason that the other side can log. PERMISSION_DENIED: the other side has been
  // removed from the cluster, DATA_LOSS: it runs on an older copy of its data directory or on another one; it
  // is told so.
  internal::Hello Refusal(raft::NodeId to, const absl::Status& reason) const;

  // Accepts what the other side says; else why not, with values and next step. A caller that this member has
  // not heard of is accepted if it says where it can be reached: it was added while this member was behind.
  absl::Status Check(const internal::Hello& hello) const;
  // The same for the answer of a member that we called.
  absl::Status CheckAnswer(const internal::Hello& hello, raft::NodeId called) const;

  // What kind of refusal `checked` is, which Check has said of `hello`.
  PeerRefusal KindOf(const internal::Hello& hello, const absl::Status& checked) const;

  // Whether the answer of a member that we called says that we have been removed.
  bool SaysRemoved(const internal::Hello& hello, raft::NodeId called) const;
  // … or that we run on an older copy of our data directory, or on another one.
  bool SaysOutdated(const internal::Hello& hello, raft::NodeId called) const;

 private:
  // A refusal of this member by the one that it called.
  bool RefusesUs(const internal::Hello& hello, raft::NodeId called) const;

  const uint64_t cluster_id_;
  const raft::NodeId self_;
  const PeerStart own_;
  const PeerBook& book_;
  const Loop& loop_;
  const absl::Duration started_at_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_TRANSPORT_HANDSHAKE_H_
