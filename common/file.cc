#include "common/file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "absl/strings/str_cat.h"

namespace cairn {
namespace {

FileDescriptor OpenDirectoryOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::string directory = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  return FileDescriptor(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

}  // namespace

FileDescriptor& FileDescriptor::operator=(FileDescriptor&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

FileDescriptor::~FileDescriptor() {
  const int error = errno;
  if (valid()) close(fd_);
  errno = error;
}

FileContent ReadWholeFile(const std::string& path) {
  constexpr size_t kSpareBytes = 4096;
  const FileDescriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat info{};
  if (!file.valid() || fstat(file.get(), &info) != 0) return {"", errno, file.valid()};
  std::string bytes(static_cast<size_t>(info.st_size) + kSpareBytes, '\0');
  size_t size = 0;
  while (const ssize_t got = read(file.get(), bytes.data() + size, bytes.size() - size)) {
    if (got < 0 && errno != EINTR) return {"", errno, true};
    if (got > 0) size += static_cast<size_t>(got);
    if (size == bytes.size()) bytes.resize(2 * size);
  }
  bytes.resize(size);
  return {std::move(bytes), 0, true};
}

bool WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

bool SyncDirectoryOf(const std::string& path) {
  const FileDescriptor directory = OpenDirectoryOf(path);
  return directory.valid() && fsync(directory.get()) == 0;
}

StagedFile::StagedFile(StagedFile&& other) noexcept
    : path_(std::move(other.path_)),
      name_(std::move(other.name_)),
      file_(std::move(other.file_)),
      step_(other.step_),
      created_(std::exchange(other.created_, false)) {}

StagedFile::~StagedFile() {
  if (created_ && !renamed()) unlink(name_.c_str());
}

bool StagedFile::Create(std::string name, int flags, mode_t mode) {
  name_ = std::move(name);
  file_ = FileDescriptor(open(name_.c_str(), flags | O_CREAT | O_CLOEXEC, mode));
  created_ = file_.valid();
  return created_;
}

bool StagedFile::CreateUnique(mode_t mode) {
  for (int attempt = 0;; ++attempt) {
    if (Create(absl::StrCat(path_, ".", getpid(), ".", attempt, ".new"), O_WRONLY | O_EXCL, mode))
      return true;
    if (errno != EEXIST) return false;
  }
}

bool StagedFile::Write(std::string_view bytes) {
  step_ = Step::kWrite;
  return WriteAll(fd(), bytes);
}

bool StagedFile::Sync() {
  step_ = Step::kSync;
  return fsync(fd()) == 0;
}

bool StagedFile::Close() {
  step_ = Step::kClose;
  return close(file_.Release()) == 0;
}

bool StagedFile::Commit() {
  if (step_ < Step::kSync && !Sync()) return false;
  if (step_ < Step::kClose && !Close()) return false;
  step_ = Step::kRename;
  if (std::rename(name_.c_str(), path_.c_str()) != 0) return false;
  step_ = Step::kOpenDirectory;
  const FileDescriptor directory = OpenDirectoryOf(path_);
  if (!directory.valid()) return false;
  step_ = Step::kSyncDirectory;
  return fsync(directory.get()) == 0;
}

bool StagedFile::CommitInAnyDirectory() {
  return Commit() || (renamed() && (errno == EACCES || errno == EINVAL || errno == EROFS));
}

}  // namespace cairn
