// Compares the lists of Eureka's servers. They give up a replication after 30 s, and leave the rest to the
// leases. A copy's lease lasts for weeks, so the bridge must repair the copies itself.
//
// Thread safety: a pure function.
#ifndef CAIRN_CLIENT_BRIDGE_EUREKA_PEERS_H_
#define CAIRN_CLIENT_BRIDGE_EUREKA_PEERS_H_

#include "client/bridge/listing.h"

namespace cairn::client::bridge {

// Adds what `peer` has. A copy that only one list has, or that differs, loses its digest. So the next plan
// writes or removes it again. A healthy original counts for as long as any server lists it.
void AddPeer(const Listing& peer, Listing* listing);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_EUREKA_PEERS_H_
