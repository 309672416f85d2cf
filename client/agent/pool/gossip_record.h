// An agent's instances as the record that gossip carries.
//
// Thread safety: pure functions.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/agent/shared/settings.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

// Equal instances give equal bytes.
std::string EncodeRecord(const std::vector<v1::Instance>& instances);
// Leaves out the instances that a registry would refuse, so that DNS and templates get only valid ones.
std::vector<v1::Instance> DecodeRecord(const std::string& record);

// RESOURCE_EXHAUSTED if the record of these services would be too large.
absl::Status CheckFitsIntoRecord(const std::vector<ServiceConfig>& services);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_RECORD_H_
