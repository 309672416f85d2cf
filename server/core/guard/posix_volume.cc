// The volume of a directory, by statvfs and fallocate.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/held_directory.h"
#include "server/core/guard/volume.h"

namespace cairn::server {
namespace {

absl::Status Failed(const std::string& what, int error) {
  const std::string text = absl::StrCat(WithRealPaths(what), ": ", std::system_category().message(error));
  return error == ENOSPC || error == EDQUOT ? absl::ResourceExhaustedError(text) : absl::UnknownError(text);
}

class PosixVolume final : public Volume {
 public:
  explicit PosixVolume(std::string directory)
      : directory_(std::move(directory)), reserve_(directory_ + "/reserve") {}

  absl::StatusOr<VolumeSpace> Measure() override {
    struct statvfs volume;
    if (statvfs(directory_.c_str(), &volume) != 0) return Failed("statvfs " + directory_, errno);
    VolumeSpace space;
    space.total_bytes = uint64_t{volume.f_blocks} * volume.f_frsize;
    space.free_bytes = uint64_t{volume.f_bavail} * volume.f_frsize;
    struct stat reserve;
    if (stat(reserve_.c_str(), &reserve) == 0) space.reserve_bytes = static_cast<uint64_t>(reserve.st_size);
    return space;
  }

  absl::Status MakeReserve(uint64_t bytes) override {
    const int fd = open(reserve_.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0) return Failed("open " + reserve_, errno);
    // posix_fallocate writes where the file system cannot allocate.
    const int error = posix_fallocate(fd, 0, static_cast<off_t>(bytes));
    close(fd);
    if (error == 0) return absl::OkStatus();
    unlink(reserve_.c_str());  // part of a reserve takes room from what it is for
    return Failed("allocate " + reserve_, error);
  }

  absl::Status DropReserve() override {
    if (unlink(reserve_.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
    return Failed("remove " + reserve_, errno);
  }

 private:
  const std::string directory_;
  const std::string reserve_;
};

}  // namespace

std::unique_ptr<Volume> MakePosixVolume(std::string directory) {
  return std::make_unique<PosixVolume>(std::move(directory));
}

}  // namespace cairn::server
