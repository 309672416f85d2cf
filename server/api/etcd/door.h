// The door of etcd's v3 API: KV, Watch, Lease, Cluster, Maintenance, Lock and Election. A service
// decodes, checks what does not depend on the state, picks ids, asks the kernel and encodes the answer; it
// holds no state of its own but the calls under way.
//
// Thread safety: the core loop's thread, where the server's connections live too.
// Lifetime:      the kernel must outlive the server's handlers and every call under way.
#ifndef CAIRN_SERVER_API_ETCD_DOOR_H_
#define CAIRN_SERVER_API_ETCD_DOOR_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "common/version.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// A call that took long from its arrival to its answer.
struct SlowRequest {
  std::string_view path;  // "/etcdserverpb.KV/Put"
  std::string_view peer;
  absl::Duration took;
  GrpcCode code = GrpcCode::kOk;
};

class WriteHolds;

struct EtcdDoorOptions {
  // Picks the ids of leases. Must be set and outlive the server's handlers.
  Random* random = nullptr;

  // etcd's limit: the size of the request as its log entry would carry it.
  size_t max_request_bytes = 1536 << 10;

  // TTLs below one and a half of it (in whole seconds, rounded up) are raised to that.
  absl::Duration election_timeout = absl::Seconds(1);

  // What Maintenance.Status reports as `version`.
  std::string api_version = kEtcdApiVersion;

  // Keep-alives of one stream that may wait for the leader at a time; beyond it the stream is not read.
  size_t max_pending_keep_alives = 1024;

  // Snapshots that may be streamed at a time: each keeps its files on disk.
  int max_snapshot_streams = 4;
  // One whose client takes nothing for so long is ended.
  absl::Duration snapshot_stall_timeout = absl::Minutes(1);

  std::function<void()> on_snapshot_sent;  // may be unset
  WriteHolds* holds = nullptr;             // may be unset

  // Called for each unary call that took longer; not at all when unset.
  absl::Duration slow_request_threshold = absl::Milliseconds(300);
  std::function<void(const SlowRequest&)> on_slow_request;
};

struct ApiContext;
EtcdDoorOptions EtcdOptionsOf(const ApiContext& context);

// Ends the calls that would never end by themselves, and refuses new ones: watches, and waits for a lock or
// an election. Their clients go on at another member. Must be destroyed before the kernel.
using EndLongCalls = std::function<void()>;

EndLongCalls RegisterEtcdServices(rpc::Server& server, Kernel& kernel, const EtcdDoorOptions& options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_DOOR_H_
