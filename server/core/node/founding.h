// How the initial members of a new cluster come to the same first entry of their logs: who they are, and
// which data directory each of them runs on.
//
// Each tells the others, again and again, which data directories it has met, its own among them. Once one has
// met all initial members and hears each of them say the very same, it has what the first entry holds. So all
// must be up once, at the same time: with fewer, a member whose disk is wiped during the first start could
// vote twice, for two different clusters.
//
//   meets the others ─▶ knows all ─(promised: says nothing else in this life)─▶ all say the same ─▶ agreed
//                                                  or one says that the first entry is on its disk ─▶ agreed
//
// Why no two members can come to different entries: for one of them all have promised its list at the same
// time (what a member said counts only while its connection stands). A member that promises another list
// later does so in another life, which began when nobody had agreed on the former; and one that has agreed
// says its entry for ever.
//
// Thread safety: none; belongs to the core loop. Deterministic.
// Survives a crash: nothing; a member that starts again asks anew.
#ifndef CAIRN_SERVER_CORE_NODE_FOUNDING_H_
#define CAIRN_SERVER_CORE_NODE_FOUNDING_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

class Founding {
 public:
  // `members`: all initial ones, `self` among them, which runs on the data directory `incarnation`.
  Founding(raft::NodeId self, uint64_t incarnation, const std::vector<raft::NodeId>& members);

  void OnPeerUp(raft::NodeId peer, uint64_t incarnation);
  void OnPeerDown(raft::NodeId peer);
  // What a peer says; `founded`: from the first entry on its disk.
  void OnHeard(raft::NodeId from, const std::vector<raft::Incarnation>& said, bool founded);

  // What to tell the others now; sorted. From when it names all members on it does not change any more.
  std::vector<raft::Incarnation> Say();

  // What the first entry holds, once it is certain.
  std::optional<std::vector<raft::Incarnation>> Agreed();

  // Who is waited for: has not been met, or is not connected, or does not say the same yet.
  std::vector<raft::NodeId> Missing() const;
  // Why waiting will not help, and what does; empty: no such reason.
  const std::string& problem() const { return problem_; }

 private:
  using List = std::vector<raft::Incarnation>;
  struct Peer {
    uint64_t incarnation = 0;  // met last, or promised; 0 = not met
    bool up = false;           // … and connected with that
    List said;                 // over this connection
  };

  List Known() const;
  bool complete() const;

  const raft::NodeId self_;
  const uint64_t incarnation_;
  std::map<raft::NodeId, Peer> peers_;  // without this member
  bool promised_ = false;               // Known() is complete, and was told
  std::optional<List> founded_;         // by another
  std::string problem_;
  raft::NodeId problem_of_;  // with whom
};

// The first entry of every member's log. `incarnations`: as agreed; `members`: with their addresses, which
// every initial member was given alike.
raft::Payload MakeFirstEntry(uint64_t cluster_id, const std::vector<MemberInfo>& members,
                             const std::vector<raft::Incarnation>& incarnations);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_FOUNDING_H_
