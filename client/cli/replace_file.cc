#include "client/cli/replace_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "common/file.h"

namespace cairn::client {
namespace {

absl::Status Refused(const std::string& path) {
  return absl::UnavailableError(absl::StrCat("cannot write ", path, ": ", std::strerror(errno)));
}

// Pipes and terminals cannot be synced.
bool IsSyncUnsupported() { return errno == EINVAL || errno == EROFS; }

absl::Status WriteTo(const std::string& path, const std::string& content,
                     std::optional<mode_t> make = std::nullopt) {
  FileDescriptor file(open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC | (make.has_value() ? O_CREAT : 0),
                           make.value_or(0)));
  // Some file systems report a full disk only when the file is closed.
  const bool written = file.valid() && WriteAll(file.get(), content) &&
                       (fsync(file.get()) == 0 || IsSyncUnsupported()) && close(file.Release()) == 0;
  return written ? absl::OkStatus() : Refused(path);
}

// False: this process may not make files of that owner and group.
bool GiveOwner(int handle, const struct stat& there) {
  if (fchown(handle, there.st_uid, there.st_gid) == 0) return true;
  // There are file systems that refuse it always.
  struct stat made{};
  return fstat(handle, &made) == 0 && made.st_uid == there.st_uid && made.st_gid == there.st_gid;
}

// With another owner, whoever reads it by its mode might not be able to any more.
absl::Status WriteInPlace(const std::string& path, const std::string& content, const struct stat& there) {
  const absl::Status written = WriteTo(path, content);
  if (written.ok()) return written;
  return absl::UnavailableError(absl::StrCat(std::string(written.message()), "; it belongs to user ",
                                             there.st_uid, " and group ", there.st_gid,
                                             ": do this as that user, or write to another file"));
}

}  // namespace

absl::Status ReplaceFile(const std::string& path, const std::string& content, FileReaders readers) {
  const bool is_private = readers == FileReaders::kOwner;
  const mode_t new_mode = is_private ? 0600 : 0666;
  struct stat there{};
  const bool exists = stat(path.c_str(), &there) == 0;
  struct stat entry{};
  const bool leads_nowhere = !exists && lstat(path.c_str(), &entry) == 0;
  if (leads_nowhere || (exists && !S_ISREG(there.st_mode))) {
    return WriteTo(path, content, leads_nowhere ? std::optional(new_mode) : std::nullopt);
  }
  StagedFile file(FileBehind(path));
  // Until it has its mode nobody else may read what may be secret.
  if (!file.CreateUnique(exists ? 0600 : new_mode)) return Refused(path);
  // Before the mode: a change of owner takes bits away.
  if (exists && !GiveOwner(file.fd(), there) && !is_private) return WriteInPlace(path, content, there);
  const bool written = (!exists || is_private || fchmod(file.fd(), there.st_mode & 07777) == 0) &&
                       file.Write(content) && (file.Sync() || IsSyncUnsupported()) &&
                       file.CommitInAnyDirectory();
  return written ? absl::OkStatus() : Refused(path);
}

std::string FileBehind(const std::string& path) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  return error ? path : real.string();
}

}  // namespace cairn::client
