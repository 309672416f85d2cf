// Compares two clusters through etcd's API. Either cluster may be etcd from 3.4 on, or cairn. The comparison
// writes nothing.
//
// Thread safety: none.
// Lifetime:      borrows the clients.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_COMPARISON_H_
#define CAIRN_CLIENT_CLI_MIGRATE_COMPARISON_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/client.h"
#include "client/terminal/progress.h"

namespace cairn::client {

struct ComparedCluster {
  // Returns `status`. If that is an error, the command's message names this cluster.
  absl::Status Answered(absl::Status status) {
    has_failed = !status.ok();
    return status;
  }

  Client& client;
  std::string name;  // "source" or "target"
  bool has_failed = false;
  uint64_t id = 0;
  int64_t revision = 0;  // at which the keys are read
  int64_t keys = 0;
  size_t leases = 0;
  size_t users = 0;
  size_t roles = 0;
};

struct ClusterDifference {
  std::string kind;  // "writer", "key", "revision", "lease", "user", "role" or "auth"
  std::string name;  // may be empty, and need not be UTF-8
  std::string text;
};

struct Comparison {
  static constexpr size_t kNamedDifferences = 10;
  // Maps the name of each lease, user or role to a description of its content.
  using Descriptions = std::map<std::string, std::string>;

  void Add(ClusterDifference difference);
  void AddMissing(std::string kind, std::string name, const ComparedCluster& lacking);
  void AddDifferences(const std::string& kind, const Descriptions& of_source, const Descriptions& of_target);

  ComparedCluster source;
  ComparedCluster target;
  uint64_t difference_count = 0;
  std::vector<ClusterDifference> differences = {};  // the first ones
};

// Fills in the counts and the differences. If no cluster has failed, an error means that both are one
// cluster.
absl::Status CompareClusters(Comparison* comparison, Progress& progress);

// The steps of CompareClusters.
absl::Status CompareClusterKeys(Comparison* comparison, Progress& progress);
absl::Status CompareClusterLeases(Comparison* comparison, Progress& progress);
absl::Status CompareClusterAccess(Comparison* comparison, Progress& progress);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_COMPARISON_H_
