// The nodes of Consul's catalog that have a failing check of their own. As in Consul, DNS leaves out their
// services.
//
// Thread safety: none; the core loop's thread.
// Lifetime:      the registry outlives it.
#ifndef CAIRN_SERVER_API_DNS_FAILING_NODES_H_
#define CAIRN_SERVER_API_DNS_FAILING_NODES_H_

#include <cstdint>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "server/services/registry/registry.h"
#include "storage/ports/types.h"

namespace cairn::server {

class FailingNodes {
 public:
  explicit FailingNodes(const Registry& registry) : registry_(registry) {}

  // Reads the nodes that have changed since the last call.
  void Refresh();

  // True if the instance is on a node that failed at the last Refresh().
  bool Hosts(const v1::Instance& instance) const;
  // Rises whenever the set of failing nodes may have changed.
  uint64_t version() const { return version_; }

 private:
  // Adds the failing records of one node, or of all if the name is empty.
  void Read(const std::string& node);

  const Registry& registry_;
  storage::Revision changed_at_;
  uint64_t rebuilds_ = 0;
  uint64_t version_ = 0;
  absl::flat_hash_set<std::string> names_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_FAILING_NODES_H_
