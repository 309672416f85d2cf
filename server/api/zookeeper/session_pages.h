// Reads the cluster's sessions with their ephemeral nodes, in parts that hold the loop only briefly.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_SESSION_PAGES_H_
#define CAIRN_SERVER_API_ZOOKEEPER_SESSION_PAGES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/core/kernel/kernel.h"

namespace cairn::zookeeper {

struct SessionPage {
  struct Session {
    int64_t id = 0;
    int32_t timeout_ms = 0;
    std::vector<std::string> ephemerals;  // paths
  };

  std::vector<Session> sessions;  // sorted by id
  bool more = false;
};

// The page begins behind the session `after`. It ends early once it has 20,000 ephemeral nodes, or 8 MiB of
// their paths.
absl::StatusOr<SessionPage> ReadSessionPage(server::Kernel& kernel, const Caller& member, int64_t after,
                                            size_t max_sessions);

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_SESSION_PAGES_H_
