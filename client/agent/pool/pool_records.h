// How the agents of a gossip pool find each other by multicast DNS. The name of the records has a fingerprint
// of the key, so that pools on one network do not disturb each other.
//
// Thread safety: pure functions.

#ifndef CAIRN_CLIENT_AGENT_POOL_POOL_RECORDS_H_
#define CAIRN_CLIENT_AGENT_POOL_POOL_RECORDS_H_

#include <set>
#include <string>
#include <vector>

#include "client/agent/shared/settings.h"
#include "common/mdns/message.h"

namespace cairn::agent {

// Returns the name whose PTR records lead to the agents that accept `key`.
std::string NameOfPool(const gossip::Key& key);

// Returns the records of the agent `id`. It has none with a loopback address.
std::set<mdns::Record> PoolRecords(const std::string& id, const std::vector<gossip::Key>& keys);

// Returns the ids of the other agents that have answered for the name `pool`, and that `own_id` can reach.
// With IPv6, these are in its own /64.
std::vector<std::string> AgentsIn(const std::set<mdns::Record>& records, const std::string& pool,
                                  const std::string& own_id);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_POOL_RECORDS_H_
