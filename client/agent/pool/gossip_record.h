// An agent's instances as the record that gossip carries.
//
// Thread safety: pure functions.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/agent/shared/settings.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// gossip.RecordExtras explains the keys and the deaths.
struct AgentRecord {
  std::vector<v1::Instance> instances;
  std::vector<uint32_t> keys;
  std::vector<uint64_t> deaths;
};

// Returns how many of the first instances fit into a record.
size_t CountFitting(const std::vector<v1::Instance>& instances);
// The instances must fit. Keys and deaths take the room that remains. Equal records give equal bytes.
std::string EncodeRecord(const AgentRecord& record);
// Leaves out the instances that a registry would refuse, so that DNS and templates get only valid ones.
AgentRecord DecodeRecord(const std::string& bytes);

// Returns the most bytes that the instances of these services can take in a record.
size_t RecordBytesOf(const std::vector<ServiceConfig>& services);
// RESOURCE_EXHAUSTED if the record of these services would be too large.
absl::Status CheckFitsIntoRecord(const std::vector<ServiceConfig>& services);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_
