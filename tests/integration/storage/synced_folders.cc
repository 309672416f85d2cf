#include "tests/integration/storage/synced_folders.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <string>

namespace cairn {
namespace {

namespace fs = std::filesystem;

// ext4 reuses the inode of a removed folder at once, but with another generation.
std::string IdOfFolder(const fs::path& folder) {
  const int file = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  struct stat status = {};
  unsigned long generation = 0;
  if (file >= 0) {
    fstat(file, &status);
    ioctl(file, FS_IOC_GETVERSION, &generation);
    close(file);
  }
  return std::to_string(status.st_ino) + "-" + std::to_string(generation);
}

// Returns false if another thread has removed or renamed an entry meanwhile.
bool LinkEntries(const fs::path& folder, const fs::path& copy) {
  fs::remove_all(copy);
  fs::create_directory(copy);
  for (const fs::directory_entry& entry : fs::directory_iterator(folder)) {
    std::error_code error;
    const fs::path link = copy / entry.path().filename();
    if (entry.is_directory(error)) {
      fs::create_symlink(IdOfFolder(entry.path()), link);
    } else {
      fs::create_hard_link(entry.path(), link, error);
    }
    if (error == std::errc::no_such_file_or_directory) return false;
    if (error) std::abort();
  }
  return true;
}

}  // namespace

void RecordSyncedFolder(int file, const char* records) {
  struct stat own = {};
  struct stat home = {};
  if (fstat(file, &own) != 0 || stat(records, &home) != 0) return;
  if (!S_ISDIR(own.st_mode) || own.st_dev != home.st_dev) return;

  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  const fs::path folder = "/proc/self/fd/" + std::to_string(file);
  const fs::path next = fs::path(records) / "next";
  const fs::path record = fs::path(records) / IdOfFolder(folder);
  while (!LinkEntries(folder, next)) {
  }
  // The exchange leaves a whole record, whenever the power is cut.
  fs::create_directory(record);
  if (renameat2(AT_FDCWD, next.c_str(), AT_FDCWD, record.c_str(), RENAME_EXCHANGE) != 0) std::abort();
}

}  // namespace cairn
