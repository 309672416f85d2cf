#include "client/cli/replace_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "client/durable_file.h"

namespace cairn::client {
namespace {

absl::Status Refused(const std::string& path) {
  return absl::UnavailableError(absl::StrCat("cannot write ", path, ": ", std::strerror(errno)));
}

// Whether all that was written is on the disk: some say only now that they are full.
bool Close(int handle, bool written) {
  // Pipes and terminals cannot be synced.
  written = written && (fsync(handle) == 0 || errno == EINVAL || errno == EROFS);
  const int why = errno;
  if (close(handle) != 0) return false;
  errno = why;
  return written;
}

absl::Status WriteTo(const std::string& path, const std::string& content, bool make) {
  const int handle = open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC | (make ? O_CREAT : 0), 0666);
  if (handle < 0) return Refused(path);
  return Close(handle, WriteAll(handle, content)) ? absl::OkStatus() : Refused(path);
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
  const absl::Status written = WriteTo(path, content, /*make=*/false);
  if (written.ok()) return written;
  return absl::UnavailableError(absl::StrCat(std::string(written.message()), "; it belongs to user ",
                                             there.st_uid, " and group ", there.st_gid,
                                             ": do this as that user, or write to another file"));
}

// A new file beside `path`, under a name that nobody has. Below 0: there can be none.
int MakeBeside(const std::string& path, mode_t mode, std::string* name) {
  for (int attempt = 0;; ++attempt) {
    *name = absl::StrCat(path, ".", getpid(), ".", attempt, ".new");
    const int handle = open(name->c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (handle >= 0 || errno != EEXIST) return handle;
  }
}

}  // namespace

absl::Status ReplaceFile(const std::string& path, const std::string& content) {
  struct stat there{};
  const bool exists = stat(path.c_str(), &there) == 0;
  struct stat entry{};
  const bool leads_nowhere = !exists && lstat(path.c_str(), &entry) == 0;
  if (leads_nowhere || (exists && !S_ISREG(there.st_mode))) {
    return WriteTo(path, content, /*make=*/leads_nowhere);
  }
  const std::string target = FileBehind(path);
  std::string temporary;
  // Until it has its mode nobody else may read what may be secret.
  const int handle = MakeBeside(target, exists ? 0600 : 0666, &temporary);
  if (handle < 0) return Refused(path);
  absl::Cleanup remove_it = [&temporary] { unlink(temporary.c_str()); };
  // Before the mode: a change of owner takes bits away.
  if (exists && !GiveOwner(handle, there)) {
    close(handle);
    return WriteInPlace(path, content, there);
  }
  const bool has_mode = !exists || fchmod(handle, there.st_mode & 07777) == 0;
  if (!Close(handle, has_mode && WriteAll(handle, content))) return Refused(path);
  if (std::rename(temporary.c_str(), target.c_str()) != 0) return Refused(path);
  std::move(remove_it).Cancel();
  return absl::OkStatus();
}

std::string FileBehind(const std::string& path) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  return error ? path : real.string();
}

}  // namespace cairn::client
