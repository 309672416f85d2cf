// What was known of a service, in a file: for a process that starts while the cluster is away. Written whole
// or not at all; what is torn, rotten or of another service is refused. The format: docs/formats.md.
//
// Thread safety: free functions; one writer of a file at a time.
#ifndef CAIRN_CLIENT_SERVICE_SNAPSHOT_H_
#define CAIRN_CLIENT_SERVICE_SNAPSHOT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/instance_set.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::client {

struct ServiceSnapshot {
  v1::DiscoverRequest what;  // namespace, service and selector
  int64_t revision = 0;
  InstanceSet instances;
  absl::Time known_at;  // when this was last known to be so, by the wall clock
};

// Also syncs the file and its directory. The file is readable by its owner alone.
absl::Status WriteServiceSnapshot(const std::string& path, const ServiceSnapshot& snapshot);

// NOT_FOUND: there is no file. DATA_LOSS: it is damaged, or no such file. FAILED_PRECONDITION: it is of
// something else than `what`, or of a version that this program does not know.
absl::StatusOr<ServiceSnapshot> ReadServiceSnapshot(const std::string& path, const v1::DiscoverRequest& what);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_SERVICE_SNAPSHOT_H_
