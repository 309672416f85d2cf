// Tells the network when the addresses in the member table may be outdated, and finds newer ones in the log.
//
// A crash can make a member forget that a change of an address was committed. The member can apply that
// change only under a leader, and the election may need the new address.
#ifndef CAIRN_SERVER_CORE_NODE_ADDRESS_DOUBT_H_
#define CAIRN_SERVER_CORE_NODE_ADDRESS_DOUBT_H_

#include <map>
#include <string>
#include <vector>

#include "server/core/node/peers.h"

namespace cairn::server {

class AddressDoubt : NodePart {
 public:
  AddressDoubt(NodeContext& context, const Peers& peers) : NodePart(context), peers_(peers) {}

  // Returns true if the result of ProposedFor() has changed.
  bool Tick();
  // The addresses that unapplied entries give to `member`.
  std::vector<std::string> ProposedFor(raft::NodeId member) const;

 private:
  bool ScanLog();

  const Peers& peers_;
  bool doubt_ = false;
  raft::LogIndex scanned_;
  std::map<raft::NodeId, std::vector<std::string>> proposed_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_ADDRESS_DOUBT_H_
