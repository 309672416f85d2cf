// The options of `etcdutl snapshot`, so that scripts for etcd work with `cairn snapshot`.
//
// Thread safety: none; belongs to one command.
#ifndef CAIRN_CLIENT_OFFLINE_ETCDUTL_OPTIONS_H_
#define CAIRN_CLIENT_OFFLINE_ETCDUTL_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/offline/plan.h"
#include "client/terminal/session.h"
#include "storage/recovery/restore.h"

namespace cairn::client {

// Scripts also put -w before the command, so it is an option of the whole program.
void AddWriteOutOption(CLI::App& app);
// Returns the value of -w, or "". `command` is the program or one of its commands.
std::string WriteOutOf(const CLI::App& command);
// Makes -w json select JSON. Returns INVALID_ARGUMENT for other commands than `snapshot`, because scripts
// would expect the output of etcdctl.
absl::Status ApplyWriteOut(const CLI::App& app, GlobalOptions* options);

// The further options of `snapshot restore`.
struct EtcdutlOptions {
  std::string peer_urls;
  std::string wal_dir;
  std::optional<uint64_t> memory_map_bytes;
  bool skip_hash_check = false;
  bool mark_compacted = false;

  void AddTo(CLI::App& restore);
  // Fills in what `arguments` leaves out, and notes what differs from etcdutl. INVALID_ARGUMENT names the
  // option that is wrong.
  absl::StatusOr<storage::RestorePlan> ToPlan(Session& session, PlanArguments* arguments) const;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_ETCDUTL_OPTIONS_H_
