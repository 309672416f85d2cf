// Keeps the cached instances of one service current by gossip while the cluster is away.
//
// Thread safety: none.

#ifndef CAIRN_CLIENT_AGENT_SERVICES_GOSSIP_FALLBACK_H_
#define CAIRN_CLIENT_AGENT_SERVICES_GOSSIP_FALLBACK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/instance_set.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::agent {

void SetHealth(v1::Instance& instance, v1::InstanceState state, const std::string& note, bool held);

// Returns the state that a drain or an operator has given the instance. It overrides all checks.
std::optional<v1::InstanceState> ImposedStateOf(const v1::Instance& registered);

class GossipFallback {
 public:
  using Instances = client::InstanceSet;

  // Remembers which instances belong to an agent. Call it after each change of either list, also while the
  // cluster answers.
  void NoteOwners(const Instances& cached, const Instances& gossiped);

  // Without `may_add`, gossip decides only the health of cached instances.
  Instances Merge(const Instances& cached, const Instances& gossiped, bool may_add) const;

 private:
  // The generation of each cached instance that gossip has shown. A later one may have another owner.
  std::map<std::string, int64_t> owned_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SERVICES_GOSSIP_FALLBACK_H_
