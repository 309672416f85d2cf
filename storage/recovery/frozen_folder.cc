#include "storage/recovery/frozen_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/disk/file_util.h"
#include "storage/recovery/backup_folder.h"

namespace cairn::storage {
namespace {

constexpr int kMostFreezeAttempts = 8;

// Links `file` into the folder `to`. It makes a copy if the file system has no hard links.
absl::Status LinkInto(const std::string& to, const std::string& file) {
  const std::string target = std::filesystem::path(to) / std::filesystem::path(file).filename();
  if (link(file.c_str(), target.c_str()) == 0) return absl::OkStatus();
  if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS && errno != EXDEV)
    return ErrnoStatus(errno, "linking", file);
  std::error_code error;
  std::filesystem::copy_file(file, target, error);
  return error ? ErrnoStatus(error.value(), "copying", file) : absl::OkStatus();
}

// Returns false if a file has vanished, or if a base lacks a part of its log.
absl::StatusOr<bool> LinkChain(const Chain& chain, const std::string& view) {
  const std::string to = std::filesystem::path(view) / std::filesystem::path(chain.path).filename();
  if (mkdir(to.c_str(), 0700) != 0) return ErrnoStatus(errno, "making", to);
  // The newest segments come first, because the backup will soon join them.
  std::vector<std::string> files;
  for (auto segment = chain.segments.rbegin(); segment != chain.segments.rend(); ++segment)
    files.push_back(segment->path);
  for (const BaseFile& base : chain.bases) files.push_back(base.path);
  if (chain.is_replaced) files.push_back(ReplacedMarkPath(chain.path));

  // A listing can miss files while the backup joins segments.
  bool is_whole = std::ranges::all_of(chain.bases,
                                      [&chain](const BaseFile& base) { return chain.Continues(base.index); });
  for (const std::string& file : files) {
    absl::Status linked = LinkInto(to, file);
    if (!linked.ok() && !absl::IsNotFound(linked)) return linked;
    is_whole = is_whole && linked.ok();
  }
  return is_whole;
}

absl::StatusOr<bool> LinkFolder(const std::string& folder, const std::string& view) {
  std::error_code error;
  std::filesystem::remove_all(view, error);
  if (error) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot remove ", WithRealPaths(view), ": ", error.message(),
                     ". An interrupted copy has left it: delete it as its owner"));
  }
  if (mkdir(view.c_str(), 0700) != 0) return ErrnoStatus(errno, "making", view);
  if (absl::Status linked = LinkInto(view, BackupIdPath(folder)); !linked.ok()) return linked;
  const absl::StatusOr<std::vector<Chain>> chains = ListChains(folder);
  if (!chains.ok()) return chains.status();
  bool is_whole = true;
  for (auto chain = chains->rbegin(); chain != chains->rend(); ++chain) {
    absl::StatusOr<bool> linked = LinkChain(*chain, view);
    if (!linked.ok()) return linked;
    is_whole = is_whole && *linked;
  }
  return is_whole;
}

}  // namespace

absl::StatusOr<std::unique_ptr<FrozenFolder>> FrozenFolder::Make(const std::string& folder) {
  const HeldDirectory held(folder);
  if (!held.valid() && errno != ENOENT) return ErrnoStatus(errno, "opening", folder);
  // A new lock file would belong to root after one copy by hand, and the backup's user could not open it.
  const std::string lock_path = BackupIdPath(held.path());
  // Child processes inherit the lock. If this process is killed, the view then stays until they have read it.
  FileDescriptor lock(open(lock_path.c_str(), O_RDWR));
  if (!lock.valid() && errno == ENOENT) {
    return absl::NotFoundError(
        absl::StrCat(folder, " holds no continuous backup: name the folder of cairn backup run"));
  }
  if (!lock.valid()) return ErrnoStatus(errno, "opening", lock_path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return ErrnoStatus(errno, "locking", lock_path);
    return absl::FailedPreconditionError(
        absl::StrCat("another cairn backup copy is reading ", folder, ": wait until it has ended"));
  }
  const absl::StatusOr<uint64_t> id = ReadBackupId(held.path());
  if (!id.ok()) return id.status();

  std::unique_ptr<FrozenFolder> frozen(new FrozenFolder(held, *id, std::move(lock)));
  // A gap that remains is in the folder itself. The other periods are still worth a copy.
  for (int attempt = 0; attempt < kMostFreezeAttempts; ++attempt) {
    const absl::StatusOr<bool> is_whole = LinkFolder(held.path(), frozen->path());
    if (!is_whole.ok()) return is_whole.status();
    if (*is_whole) break;
  }
  return frozen;
}

FrozenFolder::~FrozenFolder() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
  flock(lock_.get(), LOCK_UN);  // A child may have left a daemon behind, such as ssh's shared connection.
}

}  // namespace cairn::storage
