#include "server/services/audit/audit_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "absl/strings/str_cat.h"

namespace cairn::server {

absl::StatusOr<std::unique_ptr<AuditFile>> AuditFile::Open(Options options) {
  std::unique_ptr<AuditFile> file(new AuditFile(std::move(options)));
  if (file->OpenFile()) return file;
  const std::string why = std::strerror(errno);
  return absl::InvalidArgumentError(
      absl::StrCat("cannot append to the audit log ", file->options_.path, ": ", why,
                   ". Give --audit-log a regular file in a folder that exists, or log, or off"));
}

AuditFile::~AuditFile() {
  writer_.Stop();
  WriteWaiting();
  if (file_ >= 0) close(file_);
}

bool AuditFile::OpenFile() {
  if (file_ >= 0) close(file_);
  // O_NONBLOCK keeps a named pipe from blocking the start.
  file_ = open(options_.path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK, 0600);
  if (file_ < 0) return false;
  // A rotation would rename a device.
  struct stat status{};
  if (fstat(file_, &status) != 0 || !S_ISREG(status.st_mode)) {
    close(std::exchange(file_, -1));
    errno = EINVAL;
    return false;
  }
  (void)fchmod(file_, 0600);
  size_ = status.st_size;
  return true;
}

void AuditFile::Append(std::string_view line) {
  const std::lock_guard lock(mutex_);
  if (waiting_.size() + line.size() >= options_.max_waiting_bytes) {
    ++dropped_;
    return;
  }
  if (waiting_.empty()) writer_.Post([this] { WriteWaiting(); });
  waiting_.append(line).push_back('\n');
}

void AuditFile::WriteWaiting() {
  std::string all;
  {
    const std::lock_guard lock(mutex_);
    all.swap(waiting_);
  }
  // Somebody may have moved or removed the file.
  struct stat named{};
  struct stat opened{};
  if (!all.empty() && (stat(options_.path.c_str(), &named) != 0 || fstat(file_, &opened) != 0 ||
                       named.st_ino != opened.st_ino || static_cast<uint64_t>(opened.st_size) != size_)) {
    OpenFile();
  }
  for (std::string_view rest = all; !rest.empty();) {
    const size_t first_line = rest.find('\n') + 1;
    if (size_ != 0 && size_ + first_line > options_.max_bytes) Rotate();
    const uint64_t room = options_.max_bytes - std::min(size_, options_.max_bytes);
    const size_t fitting = rest.substr(0, std::max<uint64_t>(room, first_line)).rfind('\n') + 1;
    Write(rest.substr(0, fitting));
    rest.remove_prefix(fitting);
  }
}

void AuditFile::Write(std::string_view lines) {
  size_t written = 0;
  while (file_ >= 0 && written < lines.size()) {
    const ssize_t count = write(file_, lines.data() + written, lines.size() - written);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) break;
    written += count;
  }
  const size_t whole = lines.substr(0, written).rfind('\n') + 1;  // 0 if there is no line feed
  dropped_ += std::ranges::count(lines.substr(whole), '\n');
  size_ += whole;
  if (whole != written && ftruncate(file_, static_cast<off_t>(size_)) != 0) OpenFile();
}

void AuditFile::Rotate() {
  const auto name = [this](int age) {
    return age == 0 ? options_.path : absl::StrCat(options_.path, ".", age);
  };
  // If the current file cannot be renamed, it grows on. The older files must then stay.
  const std::string moved = options_.path + ".next";
  if (std::rename(options_.path.c_str(), moved.c_str()) != 0) return;
  for (int age = options_.files - 1; age > 1; --age)
    (void)std::rename(name(age - 1).c_str(), name(age).c_str());
  (void)std::rename(moved.c_str(), name(1).c_str());
  size_ = 0;
  OpenFile();
}

}  // namespace cairn::server
