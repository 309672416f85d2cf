// Keeps a member from serving an empty store to clients that expect etcd's data.
//
// Thread safety: a free function, which only reads the disk.
#ifndef CAIRN_SERVER_ETCD_DATA_H_
#define CAIRN_SERVER_ETCD_DATA_H_

#include "absl/status/status.h"
#include "server/settings/options.h"

namespace cairn::server {

// Returns FAILED_PRECONDITION, with the commands that bring the data along, in two cases:
// - The data directory is an etcd member's.
// - --data-dir is not set, cairn's default directory is unused, and etcd's default directory has data or is
//   unreadable.
absl::Status CheckForEtcdData(const Options& options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_ETCD_DATA_H_
