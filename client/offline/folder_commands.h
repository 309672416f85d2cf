// What `cairn snapshot status` and `cairn snapshot restore` do with the folder of a continuous backup.
//
// Thread safety: none; one command runs at a time.
#ifndef CAIRN_CLIENT_OFFLINE_FOLDER_COMMANDS_H_
#define CAIRN_CLIENT_OFFLINE_FOLDER_COMMANDS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "client/offline/plan.h"
#include "client/terminal/session.h"

namespace cairn::client {

// --until --until-revision
struct PointArguments {
  std::optional<std::string> time;
  std::optional<int64_t> revision;

  void AddTo(CLI::App& command);
  bool given() const { return time.has_value() || revision.has_value(); }
};

bool IsFolder(const std::string& path);

// Both return the exit code.
int ShowBackupFolder(Session& session, const std::string& folder);
int RestoreBackupFolder(Session& session, const std::string& folder, const PointArguments& point,
                        const PlanArguments& arguments, const storage::RestorePlan& plan);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_FOLDER_COMMANDS_H_
