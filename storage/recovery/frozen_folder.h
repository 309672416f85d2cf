// A view of a backup folder that does not change, so that another program can copy it.
//
// The running backup joins segments and removes old files at any time. The view is the subfolder "outgoing",
// which has hard links to the files of one moment. It is a backup folder itself.
//
// Thread safety:    none; all calls may block. It may be used beside the running backup.
// Survives a crash: nothing has to. The next Make() removes an old view.
#ifndef CAIRN_STORAGE_RECOVERY_FROZEN_FOLDER_H_
#define CAIRN_STORAGE_RECOVERY_FROZEN_FOLDER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/file.h"
#include "common/held_directory.h"

namespace cairn::storage {

class FrozenFolder {
 public:
  // NOT_FOUND: `folder` holds no continuous backup. FAILED_PRECONDITION: another process has a view of it.
  static absl::StatusOr<std::unique_ptr<FrozenFolder>> Make(const std::string& folder);
  // Removes the view.
  ~FrozenFolder();

  const HeldDirectory& folder() const { return folder_; }
  const std::string& path() const { return path_; }  // of the view, through folder()
  uint64_t backup_id() const { return backup_id_; }

 private:
  FrozenFolder(HeldDirectory folder, uint64_t backup_id, FileDescriptor lock)
      : folder_(std::move(folder)), backup_id_(backup_id), lock_(std::move(lock)) {}

  const HeldDirectory folder_;
  const std::string path_ = folder_.path() + "/outgoing";
  const uint64_t backup_id_;
  const FileDescriptor lock_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_FROZEN_FOLDER_H_
