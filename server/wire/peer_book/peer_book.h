// Decides whom a member dials and at which address, whom it admits, and when it hangs up. The transport and
// the simulator's network both follow this class.
//
// A member normally uses only the addresses in its member table. Only a leader can correct that table, and a
// wrong address can prevent the election of one. A member in doubt (Net::DoubtAddresses) therefore also
// tries:
// - the addresses that unapplied entries of its log propose,
// - the addresses that a calling peer names as its own, and
// - the address at which the peer last answered.
// The last two always count for a peer that has no address in the table. Such a peer was added while this
// member was behind, or it was removed and Raft still needs its vote.
//
// Thread safety: none; belongs to the core loop. Nothing survives a restart.
#ifndef CAIRN_SERVER_WIRE_PEER_BOOK_PEER_BOOK_H_
#define CAIRN_SERVER_WIRE_PEER_BOOK_PEER_BOOK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "raft/types.h"
#include "server/loop/ports.h"

namespace cairn::server {

class PeerBook {
 public:
  using Urls = std::vector<std::string>;
  // As NetEvents::JudgePeer.
  using Judge = std::function<absl::Status(raft::NodeId peer, const PeerStart& shown)>;

  // The state of the two connections with a peer.
  struct Link {
    std::optional<PeerStart> shown;  // set if either connection exists
    bool up = false;                 // The peer has answered this member's call.
  };
  struct Address {
    std::string url;
    size_t choices = 0;  // the number of addresses that take turns
    size_t round = 0;    // how often all of them were tried
  };

  // `advertised` are the peer URLs in this member's settings. `max_unlisted` limits the callers that the
  // table does not have.
  PeerBook(raft::NodeId self, Urls advertised, size_t max_unlisted)
      : self_(self), advertised_(std::move(advertised)), max_unlisted_(max_unlisted) {}

  void SetJudge(Judge judge) { judge_ = std::move(judge); }

  // As Net::SetPeers. Returns the peers to hang up on. Those that Has() are then dialled again.
  std::vector<raft::NodeId> SetPeers(const std::vector<PeerAddress>& peers,
                                     const std::vector<raft::NodeId>& removed,
                                     absl::FunctionRef<Link(raft::NodeId)> link_of);
  // As Net::DoubtAddresses. Returns the peers that now have more addresses to try.
  std::vector<raft::NodeId> SetDoubt(bool doubt);

  // The peers to keep a link with.
  std::vector<raft::NodeId> Ids() const;
  bool Has(raft::NodeId id) const { return peers_.contains(id); }
  std::string NameOf(raft::NodeId id) const;
  // The addresses that this member names in its calls.
  Urls OwnUrls() const;

  // Returns why a caller or an answer is refused. PERMISSION_DENIED means that the peer was removed, and
  // DATA_LOSS that its data directory is outdated. `names_urls` says whether the peer names its addresses.
  absl::Status Check(raft::NodeId id, const PeerStart& shown, bool names_urls) const;
  // True if a caller's certificate fits an address that this member would dial. `fits` tests one address.
  bool CertificateFits(raft::NodeId id, const Urls& named,
                       absl::FunctionRef<bool(const std::string& url)> fits) const;
  // Notes an accepted call. `named` must all fit the caller's certificate. Returns false if the caller is
  // unknown and cannot be called back.
  bool OnCalled(raft::NodeId id, Urls named);
  // The connection that the peer had dialled is closed.
  void OnCallEnded(raft::NodeId id);

  // Returns the address for the next attempt, or nothing if none is known.
  std::optional<Address> NextAddress(raft::NodeId id);
  void OnAnswered(raft::NodeId id, const std::string& url);
  // True if the table has addresses for the peer, and `url` is not among them.
  bool IsOffTable(raft::NodeId id, const std::string& url) const;
  // True if the table has an address without TLS, as during a move to TLS.
  bool ListsPlainUrls() const;

 private:
  struct Peer {
    std::string name;
    bool listed = false;       // The last SetPeers() had this peer.
    uint64_t incarnation = 0;  // 0: any is accepted
    Urls urls;                 // from the table
    Urls proposed;
    Urls named;
    std::string answered_at;
    size_t next = 0;  // an index into ChoicesFor()
    size_t round = 0;
  };

  // Takes the table's row. Returns true if the link must be closed.
  bool Update(Peer& peer, const PeerAddress& row, const Link& link) const;
  static void ForgetTableUrls(Peer& peer);
  bool Doubts(const Peer& peer) const { return doubt_ || peer.urls.empty(); }
  Urls ChoicesFor(const Peer& peer) const;

  const raft::NodeId self_;
  const Urls advertised_;
  const size_t max_unlisted_;
  Judge judge_;
  bool doubt_ = false;
  Urls own_in_table_;
  std::map<raft::NodeId, Peer> peers_;
  std::set<raft::NodeId> removed_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_PEER_BOOK_PEER_BOOK_H_
