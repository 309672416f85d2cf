#include "client/agent/files/file_swap.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::agent {
namespace {

absl::Status ErrnoStatusOf(const std::string& what, const std::string& path) {
  return absl::UnavailableError(absl::StrCat(what, " ", path, ": ", std::strerror(errno)));
}

std::string Beside(const std::string& path, const char* prefix) {
  const std::filesystem::path whole(path);
  return (whole.parent_path() / absl::StrCat(prefix, whole.filename().string())).string();
}

absl::Status SyncDirectoryOf(const std::string& path) {
  return cairn::SyncDirectoryOf(path) ? absl::OkStatus()
                                      : ErrnoStatusOf("cannot sync the directory of", path);
}

}  // namespace

FileSwap::FileSwap(std::string path)
    : path_(std::move(path)),
      new_(path_),
      old_path_(Beside(path_, ".cairn-old.")),
      none_path_(Beside(path_, ".cairn-none.")) {}

absl::StatusOr<FileSwap> FileSwap::Prepare(const std::string& path, const std::string& text,
                                           std::optional<mode_t> mode) {
  FileSwap swap(path);
  struct stat there{};
  swap.replaced_ = lstat(path.c_str(), &there) == 0;
  if (!swap.replaced_ && errno != ENOENT) return ErrnoStatusOf("cannot look at", path);
  if (swap.replaced_ && !S_ISREG(there.st_mode)) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " is no regular file: name the file itself, or move that away"));
  }
  const std::string name = Beside(path, ".cairn-new.");
  unlink(name.c_str());  // of a process that was killed
  if (!swap.new_.Create(name, O_WRONLY | O_EXCL)) return ErrnoStatusOf("cannot make", name);
  const int handle = swap.new_.fd();
  // Before the mode: a change of owner takes bits away.
  if (swap.replaced_ && fchown(handle, there.st_uid, there.st_gid) != 0 && errno != EPERM) {
    return ErrnoStatusOf("cannot give its owner to", name);
  }
  const mode_t wanted = mode.value_or(swap.replaced_ ? there.st_mode & 07777 : 0640);
  if (fchmod(handle, wanted) != 0) return ErrnoStatusOf("cannot give its mode to", name);
  if (!swap.new_.Write(text)) return ErrnoStatusOf("cannot write", name);
  if (!swap.new_.Sync() || !swap.new_.Close()) return ErrnoStatusOf("cannot sync", name);
  return swap;
}

absl::Status FileSwap::Commit() {
  const std::string& mark = replaced_ ? old_path_ : none_path_;
  unlink(mark.c_str());
  if (replaced_) {
    if (link(path_.c_str(), mark.c_str()) != 0) return ErrnoStatusOf("cannot keep the old", path_);
  } else {
    const int handle = open(mark.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (handle < 0) return ErrnoStatusOf("cannot make", mark);
    close(handle);
  }
  if (new_.Commit()) return absl::OkStatus();
  if (new_.renamed()) return ErrnoStatusOf("cannot sync the directory of", path_);
  absl::Status status = ErrnoStatusOf("cannot replace", path_);
  unlink(mark.c_str());
  return status;
}

absl::Status FileSwap::Finish() {
  const std::string& mark = replaced_ ? old_path_ : none_path_;
  if (unlink(mark.c_str()) != 0 && errno != ENOENT) return ErrnoStatusOf("cannot remove", mark);
  return SyncDirectoryOf(path_);  // else the mark might be there again after a power failure
}

absl::Status FileSwap::Restore() {
  if (replaced_) {
    if (std::rename(old_path_.c_str(), path_.c_str()) != 0) return ErrnoStatusOf("cannot restore", path_);
    unlink(old_path_.c_str());  // which is there still when both were one file: rename does nothing then
    return SyncDirectoryOf(path_);
  }
  if (unlink(path_.c_str()) != 0 && errno != ENOENT) return ErrnoStatusOf("cannot remove", path_);
  return Finish();
}

absl::StatusOr<bool> FileSwap::TakeBackInterrupted(const std::string& path) {
  FileSwap swap(path);
  swap.replaced_ = access(swap.old_path_.c_str(), F_OK) == 0;
  if (!swap.replaced_ && access(swap.none_path_.c_str(), F_OK) != 0) return false;
  if (absl::Status restored = swap.Restore(); !restored.ok()) return restored;
  return true;
}

}  // namespace cairn::agent
