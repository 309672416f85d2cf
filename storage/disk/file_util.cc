#include "storage/disk/file_util.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/held_directory.h"

namespace cairn::storage {

constexpr char kDiskFullPayload[] = "cairn/disk-full";

absl::Status DiskFullError(const std::string& message) {
  absl::Status status = absl::ResourceExhaustedError(message);
  status.SetPayload(kDiskFullPayload, {});
  return status;
}

bool IsDiskFull(const absl::Status& status) { return status.GetPayload(kDiskFullPayload).has_value(); }

absl::Status ErrnoStatus(int error, std::string_view doing, std::string_view path) {
  const std::string message =
      absl::StrCat(std::string(doing), " ", WithRealPaths(std::string(path)), ": ", std::strerror(error));
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(message);
    case EEXIST:
      return absl::AlreadyExistsError(message);
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(message);
    case ENOSPC:
    case EDQUOT:
      return DiskFullError(message);
    default:
      return absl::InternalError(message);
  }
}

absl::Status ErrnoStatus(const StagedFile& file) {
  const int error = errno;
  // In the order of StagedFile::Step.
  constexpr std::string_view kDoing[] = {"creating", "writing", "syncing", "closing",
                                         "renaming", "opening", "syncing"};
  return ErrnoStatus(
      error, kDoing[static_cast<size_t>(file.step())],
      file.renamed() ? std::filesystem::path(file.path()).parent_path().string() : file.name());
}

absl::Status WriteAll(int fd, std::string_view bytes, std::string_view path) {
  return cairn::WriteAll(fd, bytes) ? absl::OkStatus() : ErrnoStatus(errno, "writing", path);
}

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  FileContent file = ReadWholeFile(path);
  if (file.error != 0) return ErrnoStatus(file.error, file.opened ? "reading" : "opening", path);
  return std::move(file.bytes);
}

absl::Status SyncDirectory(const std::string& path) {
  FileDescriptor directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.valid()) return ErrnoStatus(errno, "opening", path);
  if (fsync(directory.get()) != 0) return ErrnoStatus(errno, "syncing", path);
  return absl::OkStatus();
}

absl::Status WriteFileDurably(const std::string& path, std::string_view bytes) {
  StagedFile file(path);
  const bool written = file.Create(path + ".tmp", O_WRONLY | O_TRUNC) && file.Write(bytes) && file.Commit();
  return written ? absl::OkStatus() : ErrnoStatus(file);
}

}  // namespace cairn::storage
