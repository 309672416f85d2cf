// The options that say what a new cluster shall be, shared by all commands that make one.
//
// Thread safety: none; belongs to one command.
#ifndef CAIRN_CLIENT_OFFLINE_PLAN_H_
#define CAIRN_CLIENT_OFFLINE_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "client/terminal/session.h"
#include "storage/recovery/restore.h"

namespace cairn::client {

// --data-dir --name --initial-cluster --initial-cluster-token --restored-at --bump-revision --keep-watches
// --without-auth
struct PlanArguments {
  std::string data_dir;
  std::string name;
  std::string initial_cluster;
  std::string token = "cairn-cluster";
  std::string restored_at;               // RFC 3339; empty = now
  std::optional<int64_t> bump_revision;  // none = past all that can have been written by then
  bool keep_watches = false;
  bool without_auth = false;
  // As in etcdutl, the time has no part in the new cluster's ids and revisions.
  bool timeless = false;

  // `required`: the options must be given; else it is for the command to ask for them.
  void AddTo(CLI::App& command, bool required);
  // INVALID_ARGUMENT, with what is wrong.
  absl::StatusOr<storage::RestorePlan> ToPlan() const;
};

// Prints what was made and how to start it. `source`: what the other members' directories must be made from,
// such as "the same backup".
void PrintRestored(Session& session, const PlanArguments& arguments, const std::string& source,
                   const storage::Restored& restored);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_PLAN_H_
